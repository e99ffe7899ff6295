// Implements `holdfast group create --template` and `holdfast group templates`.
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/io/read_file.h"
#include "base/text/pasted.h"
#include "base/text/shell_word.h"
#include "check/cluster/disk_argument.h"
#include "check/cluster/new_addresses.h"
#include "check/cluster/new_disks.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "frontends/cli/prepare/steps.h"
#include "model/properties/fields.h"
#include "ops/input/template.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

Json to_json(const Template& one) {
  Json parameters = Json::array();
  for (const auto& p : one.parameters)
    parameters.push_back(
        {{"name", p.name}, {"help", p.help}, {"default", p.standard ? Json(*p.standard) : Json()}});
  return {{"name", one.name}, {"file", one.file}, {"about", one.about}, {"parameters", parameters}};
}

void print(std::ostream& out, const Template& one) {
  out << in_one_line(one.name) << ": " << in_one_line(one.about) << "\n";
  Table table({"PARAMETER", "DEFAULT", "MEANING"});
  for (const auto& p : one.parameters)
    table.row({in_one_line(p.name), p.standard ? in_one_line(*p.standard) : "required", in_one_line(p.help)});
  table.print(out, "  ");
}

std::string value_in(const std::string& assignment) {
  return trim_pasted(assignment.substr(assignment.find('=') + 1));
}

// A suffix in the template's own text stays, and is refused like a suffix in any other file.
int expand_typed_suffixes(Context& c, const ChangeOptions& o, core::Configuration* group) {
  for (auto& [name, settings] : group->resources) {
    const auto device = settings.find("Device"), type = settings.find("Type");
    if (device == settings.end() || type == settings.end() ||
        type->second.text() != core::physical_disk::type_name)
      continue;
    const auto names_device = [&](const auto& word) { return value_in(word) == device->second.text(); };
    if (std::ranges::any_of(o.properties, names_device))
      if (const int no = expand_disk_suffix(c, DiskAccess::write, device->second.mutable_text())) return no;
  }
  return exit_ok;
}

void warn_of_unknown_choices(Context& c, const Template& from, const ChangeOptions& o) {
  for (const auto& parameter : from.parameters) {
    const auto choices = names_in(parameter.choices_in);
    for (const auto& word : o.properties)
      if (!choices.empty() && word.starts_with(parameter.name + "=") && !is_in(value_in(word), choices))
        print_warning(c, fmt::format("{} is not installed on this node: {} has only {}", word,
                                     parameter.choices_in, join(choices)));
  }
}

}  // namespace

int group_from_template(Context& c, const ChangeOptions& o) {
  if (!o.from_file.empty())
    return report(c,
                  {ErrorCode::invalid_argument, 0, "Cannot combine --from-file with --template",
                   "Set the property after you have created the group"},
                  exit_usage);
  const auto from = find_template(o.from_template);
  if (!from) return report(c, from.error(), exit_usage);
  auto fresh = fill_in(*from, o.object, o.properties, o.force);
  if (!fresh) return report(c, fresh.error(), exit_usage);
  if (const int no = expand_typed_suffixes(c, o, &*fresh)) return no;
  warn_of_unknown_choices(c, *from, o);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto plan = [&](const core::Tree& present, core::Effects*) -> Result<api::Apply> {
    HOLDFAST_TRY(auto changes, plan_additions(present, *fresh));
    if (!o.force) {
      const std::vector<api::Command> commands(changes.commands().begin(), changes.commands().end());
      RETURN_IF_ERROR(refuse_unsafe_disks(c, commands));
      RETURN_IF_ERROR(refuse_used_addresses(c, commands));
    }
    for (auto& command : *changes.mutable_commands())
      if (o.force && command.verb() == api::Command::RESOURCE_CREATE) command.set_force(true);
    return changes;
  };
  const int exit_code = confirm_and_apply(c, *client, plan, false, "created group '" + o.object + "'");
  const bool has_disk = std::ranges::any_of(fresh->resources, [](const auto& entry) {
    return entry.second.contains(std::string(core::filesystem::MountPoint.name));
  });
  if (exit_code == exit_ok && !c.json && prepare::has_steps(*from)) {
    c.out << fmt::format(
        "  next: On the node that has the data, run: holdfast group prepare {} --move-data{}\n",
        shell_word(in_one_line(o.object)), prepare::admits_clients(*from) ? " Clients=SUBNET" : "");
    return exit_ok;
  }
  if (exit_code == exit_ok && !c.json && has_disk)
    c.out << fmt::format("  If the disk is empty, first run: holdfast group prepare {}\n",
                         in_one_line(o.object));
  if (exit_code == exit_ok && !c.json)
    c.out << fmt::format(
        "  next: Check the nodes with 'holdfast group drill {}', then run: holdfast group online {}\n",
        in_one_line(o.object), shell_word(in_one_line(o.object)));
  return exit_code;
}

int group_templates(Context& c, const ShowOptions& o) {
  std::vector<Template> chosen;
  if (o.object.empty()) {
    chosen = all_templates();
  } else {
    auto one = find_template(o.object);
    if (!one) return report(c, one.error());
    chosen.push_back(std::move(*one));
  }
  if (c.json) {
    Json out = Json::array();
    for (const auto& one : chosen) out.push_back(to_json(one));
    print_json(c.out, out);
    return exit_ok;
  }
  for (const auto& one : chosen) print(c.out, one);
  if (chosen.empty()) c.out << "No templates are installed\n";
  return exit_ok;
}

}  // namespace holdfast::cli
