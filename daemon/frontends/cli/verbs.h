// The verbs of the holdfast command. Each registrar adds its part of the command line; what was chosen runs
// after the whole line was understood.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "frontends/cli/common/cli.h"

namespace holdfast::cli {

// For an option that may be given several times: it takes one value, and not the words behind it.
inline CLI::Option* one_each_time(CLI::Option* option) {
  return option->take_all()->expected(1)->allow_extra_args(false);
}

struct Registry {
  Context& context;
  std::function<int()> chosen;
  const CLI::App* chosen_verb = nullptr;
  std::set<const CLI::App*> only_here;  // see here()

  // A verb that runs `action` with its own options, which live as long as the registry's parser.
  // `examples`: lines shown below the help; help should teach.
  template <typename Options>
  CLI::App* verb(CLI::App* parent, const char* name, const char* help, const char* examples,
                 std::shared_ptr<Options> options, int (*action)(Context&, const Options&)) {
    CLI::App* app = parent->add_subcommand(name, help);
    app->footer(std::string("Examples:\n") + examples);
    app->callback([this, app, options, action] {
      chosen_verb = app;
      chosen = [this, options, action] { return action(context, *options); };
    });
    return app;
  }
  // Marks a verb that is about this machine: --node is refused.
  void here(const CLI::App* verb) { only_here.insert(verb); }
  // A word with verbs below it.
  CLI::App* noun(CLI::App* parent, const char* name, const char* help) {
    CLI::App* app = parent->add_subcommand(name, help);
    app->require_subcommand(1);
    return app;
  }
};

// All that may stand in a line: what counts for every verb, and the verbs. Nothing runs while it is parsed.
// The registry has to live as long as the parser.
void declare(CLI::App& app, Registry& registry);

void add_host_verbs(CLI::App* root, Registry& registry);
void add_cluster_verbs(CLI::App* root, Registry& registry);
void add_node_verbs(CLI::App* root, Registry& registry);
void add_network_verbs(CLI::App* root, Registry& registry);
void add_witness_verbs(CLI::App* root, Registry& registry);
void add_group_verbs(CLI::App* root, Registry& registry);
void add_resource_verbs(CLI::App* root, Registry& registry);
void add_type_verbs(CLI::App* root, Registry& registry);
void add_alert_verbs(CLI::App* root, Registry& registry);
void add_import_verbs(CLI::App* root, Registry& registry);
void add_database_verbs(CLI::App* root, Registry& registry);  // db, apply, confirm, log, rollback
void add_other_verbs(CLI::App* root, Registry& registry);     // quorum, disk, events, report, version

}  // namespace holdfast::cli
