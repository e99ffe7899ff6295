#include "frontends/cli/import/import_verb.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_import_verbs(CLI::App* root, Registry& registry) {
  CLI::App* noun = registry.noun(root, "import", "Translate the configuration of another cluster manager");
  auto options = std::make_shared<PacemakerOptions>();
  auto* verb = registry.verb(noun, "pacemaker",
                             "Translate a Pacemaker CIB into a file for apply, and report the differences",
                             "  holdfast import pacemaker cib.xml --dry-run      only show the report\n"
                             "  holdfast import pacemaker cib.xml --group web --output web.toml\n"
                             "  holdfast import pacemaker cib.xml --accept mail,mail-with-web\n"
                             "The command needs no running cluster. Run it on the node that has the storage, "
                             "so that it finds the disks. "
                             "A lossy translation fails unless you accept its id.",
                             options, import_pacemaker);
  registry.here(verb);
  const auto list = [&](const char* name, std::vector<std::string>& into, const char* text,
                        const char* help) {
    return one_each_time(verb->add_option(name, into, help))->option_text(text);
  };
  verb->add_option("FILE", options->file,
                   "The output of 'cibadmin --query', a compressed CIB, an archive from pcs or crm_report, "
                   "or - for standard input. Default: -");
  verb->add_option("-o,--output", options->output, "Write this file, with mode 0600")->capture_default_str();
  list("--group", options->import.groups, "NAME", "Import only this group, or the group of this resource")
      ->delimiter(',');
  verb->add_flag("--cluster", options->import.cluster,
                 "Import only the fence devices, and any groups named with --group");
  list("--accept", options->import.accepted, "IDS",
       "Accept the lossy translation of these ids, separated by commas")
      ->delimiter(',');
  list("--disk", options->disks, "ID=DISKS", "Use these disks for a resource, instead of searching for them");
  list("--nodes", options->import.nodes, "NODES", "Add these nodes to those that the CIB lists")
      ->delimiter(',');
  verb->add_flag("--dry-run", options->dry_run, "Show the report, but write no file");
  verb->add_flag("--force", options->force, "Replace an existing output file");
}

}  // namespace holdfast::cli
