#include "core/failover/disk_names.h"

#include <algorithm>

#include "model/properties/fields.h"
#include "model/state/disks.h"
#include "model/state/facts.h"

namespace holdfast::core {

void DiskNames::on_committed(const std::vector<ChangeNotice>& notices) {
  look_ = look_ || std::any_of(notices.begin(), notices.end(), [&](const auto& n) {
            if (n.name == resource::Published)
              return host_.database().get(n.key, resource::Type) == physical_disk::type_name;
            return n.name == physical_disk::Device || n.name.empty();  // a whole key
          });
}

void DiskNames::evaluate() {
  if (!look_ || busy_ || !host_.ready()) return;
  look_ = false;
  const Tree& tree = host_.database();
  for (const auto& name : failover::resources_with(tree, resource::Type, physical_disk::type_name))
    if (is_disk_unclear(tree, name) && !disk_of(tree, name).empty() && disk_question(tree, name).empty())
      return replace(name);
}

void DiskNames::replace(const std::string& resource) {
  const Tree& tree = host_.database();
  const std::string path = resource_path(resource),
                    device = tree.get(parameters_path(resource), physical_disk::Device),
                    disk = disk_of(tree, resource);
  Edit edit;
  edit.require_equal(path + "/Parameters", physical_disk::Device, device)
      .require_equal(path, resource::Published, tree.get(path, resource::Published))
      .set(path + "/Parameters", physical_disk::Device, disk)
      .set(path, given_disk, given_disk_value(device, disk));
  busy_ = true;
  host_.propose(edit.done(),
                fmt::format("disk '{}' of resource '{}' is {} on every node", device, resource, disk),
                [this](const Status&) { look_again(); });
}

}  // namespace holdfast::core
