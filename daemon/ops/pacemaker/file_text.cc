// Writes the file for `holdfast apply`, with the report as comments.
#include "base/text/utf8.h"
#include "config/toml_text.h"
#include "model/configuration/gap.h"
#include "model/properties/fields.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

constexpr std::string_view file_header =
    R"(# Imported from Pacemaker. This file may contain passwords. All groups start offline.
#
# Do not apply a group while Pacemaker still manages its disks. They become read-only on idle nodes,
# which breaks Pacemaker's next failover. First remove the group from Pacemaker, then run:
#
#     holdfast apply --merge FILE
#
# Without --merge, apply deletes all other groups and resets the settings of the cluster.
)";

std::string comment(const std::string& text) {
  return "# " + in_one_line(text) + "\n";
}

std::string resource_text(const Resource& resource, const Group& group) {
  std::string out = "\n";
  if (resource.id.empty()) {
    out += comment("Added, because Holdfast manages each layer of the storage.");
  } else {
    const std::string provider = resource.provider.empty() ? "" : resource.provider + ":";
    out +=
        comment(fmt::format("From {} ({}:{}{}).", resource.id, resource.standard, provider, resource.agent));
    for (const auto& difference : resource.entry->differences()) out += comment(difference);
  }
  if (resource.settings.type() == core::physical_disk::type_name && !resource.settings.gaps().empty())
    out +=
        comment(fmt::format("Replace {} with a name from /dev/disk/by-id. For more disks, copy this table "
                            "and extend Dependencies.",
                            core::gap_mark));
  return out + fmt::format("[resources.{}]\nGroup = {}\nType = {}\n{}", toml_text::key(resource.name),
                           toml_text::quoted(group.name), toml_text::quoted(resource.settings.type()),
                           resource.settings.toml());
}

}  // namespace

std::string file_text(const Translation& t, const std::vector<size_t>& groups, bool cluster) {
  std::string out = fmt::format("{}\n[cluster]\n{}", file_header, cluster ? t.cluster.toml() : "");
  for (const size_t index : groups) {
    const Group& group = t.groups[index];
    out += fmt::format("\n[groups.{}]\n{}", toml_text::key(group.name), group.settings.toml());
    for (const size_t i : group.resources) out += resource_text(t.resources[i], group);
  }
  return out;
}

}  // namespace holdfast::pacemaker
