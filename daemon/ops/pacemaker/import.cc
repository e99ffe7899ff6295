#include "ops/pacemaker/import.h"

#include <algorithm>

#include "base/text/saved_text.h"
#include "model/properties/fields.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

std::unexpected<Error> unknown_id(const char* option, const std::string& id, const char* what) {
  return fail(ErrorCode::not_found,
              fmt::format("{} names '{}', but the CIB has no such {}", option, excerpt(id), what), 0,
              "List the ids with: holdfast import pacemaker FILE --dry-run");
}

Status translate(Translation& t, StorageFinder& finder) {
  RETURN_IF_ERROR(read_cluster_options(t));
  const std::vector<std::function<void(Translation&)>> steps{
      read_resources,       translate_fencing,
      translate_agents,     [&](Translation&) { add_storage(t, finder); },
      translate_operations, read_locations,
      read_links,           form_groups,
      find_missing_storage, set_dependencies,
      set_relations,        set_failure_policies,
      compare_failures,     report_properties};
  for (const auto& step : steps) {
    step(t);
    if (t.cib.is_exhausted())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("the references, templates, tags, sets and rules expand to more than {} steps",
                              Cib::steps_max),
                  0, "Remove a part of the resources and constraints from a copy of the file");
  }
  return {};
}

Status check_options(Translation& t) {
  for (const auto& id : t.options.accepted)
    if (t.report.find(id) == nullptr) return unknown_id("--accept", id, "id");
  std::set<std::string> users;
  for (const Resource& resource : t.resources)
    if (resource.uses_supplied_disks) users.insert(resource.id);
  for (const auto& [id, disks] : t.options.disks)
    if (!users.contains(id))
      return fail(ErrorCode::not_found,
                  fmt::format("--disk names '{}', which is not a resource directly on a disk", excerpt(id)),
                  0, "Name the lowest resource of the storage stack, such as the array or the volume group");
  return {};
}

Result<std::set<size_t>> selected_groups(const Translation& t) {
  std::set<size_t> selected;
  for (const auto& name : t.options.groups) {
    if (const auto members = t.members.find(name); members != t.members.end()) {
      for (const size_t i : members->second.resources) selected.insert(t.resources[i].group);
      continue;
    }
    const auto group = std::ranges::find(t.groups, name, &Group::name);
    if (name.empty() || group == t.groups.end()) return unknown_id("--group", name, "group or resource");
    selected.insert(static_cast<size_t>(group - t.groups.begin()));
  }
  for (size_t i = 0; t.options.groups.empty() && !t.options.cluster && i < t.groups.size(); ++i)
    selected.insert(i);
  return selected;
}

bool is_reported(const Translation& t, const Entry& entry, const std::set<size_t>& groups) {
  if (t.options.groups.empty() && !t.options.cluster) return true;
  if (entry.audience() == Report::Audience::cluster) return t.options.cluster;
  // A loss that cannot be assigned to a group may affect any group.
  if (entry.audience() == Report::Audience::all || (entry.resources().empty() && entry.item().lossy))
    return true;
  return std::ranges::any_of(entry.resources(),
                             [&](size_t i) { return groups.contains(t.resources[i].group); });
}

void add_warnings(const Translation& t, const std::set<size_t>& selected, Import* result) {
  bool has_disks = false;
  for (size_t index = 0; index < t.groups.size(); ++index) {
    const Group& group = t.groups[index];
    const bool is_selected = selected.contains(index);
    if (is_selected && group.is_disabled)
      result->warnings.push_back(fmt::format(
          "Group {} is disabled in Pacemaker. To keep it stopped, do not bring it online.", group.name));
    for (const size_t other : group.related) {
      if (is_selected && !selected.contains(other))
        result->warnings.push_back(
            fmt::format("Group {0} is related to {1}, which must already exist in Holdfast. To move both, "
                        "add: --group {1}",
                        group.name, t.groups[other].name));
      if (!is_selected && selected.contains(other))
        result->warnings.push_back(fmt::format(
            "Group {0} is related to {1}. That relation is not enforced while Pacemaker runs {0}.",
            group.name, t.groups[other].name));
    }
    for (const size_t i : group.resources)
      has_disks |= is_selected && t.resources[i].settings.type() == core::physical_disk::type_name;
  }
  if (has_disks)
    result->warnings.emplace_back(
        "Do not apply a group while Pacemaker still manages its disks. They become read-only on idle nodes, "
        "which breaks Pacemaker's next failover.");
}

Result<Import> run_import(Translation& t, StorageFinder& finder) {
  RETURN_IF_ERROR(translate(t, finder));
  RETURN_IF_ERROR(check_options(t));
  HOLDFAST_TRY(const auto selected, selected_groups(t));
  const bool with_cluster = t.options.cluster || t.options.groups.empty();

  Import result;
  std::vector<size_t> groups;
  std::ranges::copy_if(selected, std::back_inserter(groups),
                       [&](size_t i) { return !t.groups[i].resources.empty(); });
  result.file = file_text(t, groups, with_cluster);
  if (with_cluster)
    for (const auto& property : t.cluster.gaps()) result.gaps.push_back("cluster." + property);
  for (const size_t index : groups) {
    result.groups.push_back(t.groups[index].name);
    for (const auto& property : t.groups[index].settings.gaps())
      result.gaps.push_back(fmt::format("groups.{}.{}", t.groups[index].name, property));
    for (const size_t i : t.groups[index].resources)
      for (const auto& property : t.resources[i].settings.gaps())
        result.gaps.push_back(fmt::format("resources.{}.{}", t.resources[i].name, property));
  }
  const std::set<std::string> accepted(t.options.accepted.begin(), t.options.accepted.end());
  for (const Entry* entry : t.report.entries()) {
    if (!is_reported(t, *entry, selected)) continue;
    ReportItem& item = result.items.emplace_back(entry->item());
    item.accepted = item.lossy && accepted.contains(item.id);
    if (item.lossy && !item.accepted) result.unaccepted.push_back(item.id);
  }
  if (!groups.empty()) result.general_differences = general_differences();
  result.warnings = t.warnings;
  add_warnings(t, selected, &result);
  return result;
}

}  // namespace

std::vector<std::string> Translation::node_names(NodeMask mask) const {
  std::vector<std::string> names;
  for (size_t i = 0; i < nodes.size(); ++i)
    if (mask[i]) names.push_back(nodes[i].name);
  return names;
}

Result<Import> import_cib(std::string_view xml, const std::string& file, const ImportOptions& options,
                          StorageFinder& finder) {
  HOLDFAST_TRY(const Element root, parse_xml(xml, file));
  Cib cib(root);
  RETURN_IF_ERROR(cib.check(file));
  Translation translation(cib, options);
  auto result = run_import(translation, finder);
  if (!result) return fail("Cannot import " + file, result.error());
  return result;
}

}  // namespace holdfast::pacemaker
