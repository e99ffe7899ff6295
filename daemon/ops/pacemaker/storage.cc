// Adds the storage stack below each resource. The CIB names a device or a volume group, but Holdfast must
// reserve the disks.
#include <algorithm>
#include <array>

#include "model/configuration/gap.h"
#include "model/properties/fields.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

using LayerKind = Layer::Kind;

// Returns the partition number in "/dev/sdb1", "/dev/mapper/mpathap2" or "…-part3", or 0.
uint32_t partition_in_name(const std::string& device) {
  const size_t digits = device.find_last_not_of("0123456789") + 1;
  const std::string disk = device.substr(0, digits);
  const bool is_partition = disk.ends_with("-part") || disk.starts_with("/dev/sd") ||
                            (disk.starts_with("/dev/mapper/mpath") && !disk.ends_with("/mpath"));
  return is_partition ? to_number<uint32_t>(device.substr(digits)).value_or(0) : 0;
}

bool is_on_disk(const std::string& device, const std::string& disk) {
  const uint32_t partition = partition_in_name(device);
  return device == disk ||
         (partition != 0 &&
          std::ranges::any_of(core::Names{"", "p", "-part"}, [&](std::string_view separator) {
            return device == fmt::format("{}{}{}", disk, separator, partition) &&
                   (separator != "p" || !disk.starts_with("/dev/sd"));
          }));
}

// Returns the volume group in "/dev/VG/LV", or an empty string.
std::string volume_group_in_path(const std::string& device) {
  const auto parts = split_words(device, "/");
  const core::Names others{"mapper", "disk", "md", "mpath", "cciss", "block", "oracleasm"};
  return parts.size() == 3 && parts[0] == "dev" && !is_in(parts[1], others) ? parts[1] : "";
}

// mdadm names an array after its device, unless --name was given.
std::string usual_array_name(const std::string& device) {
  return device.starts_with("/dev/md") ? base_name(device.substr(std::string_view("/dev/md").size()))
                                       : base_name(device);
}

class StorageBuilder {
 public:
  StorageBuilder(Translation& translation, StorageFinder& finder)
      : t_(translation), finder_(finder), nodes_(t_.node_names(t_.all_nodes())) {}

  void run() {
    for (size_t i = 0; i < t_.resources.size(); ++i) register_provider(i);
    // This loop also reaches the resources that it adds.
    for (size_t i = 0; i < t_.resources.size() && !t_.cib.is_exhausted(); ++i) {
      Resource& resource = t_.resources[i];
      if (!resource.is_imported()) continue;
      if (!resource.storage.device.empty())
        add_device(i);
      else if (resource.storage.needs_disks ||
               (resource.storage.provides && resource.storage.provides->kind != LayerKind::disk))
        add_contents(i);
      if (resource.settings.type() == core::ocf_agent::type_name && !resource.storage_below.empty())
        guard_agent(resource);
    }
    for (Resource& resource : t_.resources) {
      if (resource.agent != "storage-mon" || resource.fate != Resource::Fate::unneeded) continue;
      const auto drives = split_words(value_of(resource.parameters, "drives"));
      if (drives.empty() ||
          !std::ranges::all_of(drives, [&](const auto& drive) { return is_checked(drive); }))
        resource.refuse(
            "The agent needs Pacemaker, and checks a disk that no imported resource is known to use.");
    }
  }

 private:
  using Key = std::pair<LayerKind, std::string>;

  static Key key_of(const Layer& layer) {
    return {layer.kind, layer.kind == LayerKind::disk ? to_lower_ascii(layer.name) : layer.name};
  }

  // True if the drive becomes a physical-disk resource.
  bool is_checked(const std::string& drive) {
    if (!t_.cib.spend(t_.resources.size())) return false;
    if (const auto layer = finder_.layer_of(drive, nodes_); layer && providers_.contains(key_of(*layer)))
      return true;
    return providers_.contains(key_of({LayerKind::disk, drive})) ||
           std::ranges::any_of(t_.resources, [&](const Resource& user) {
             return user.is_imported() && is_on_disk(user.storage.device, drive);
           });
  }

  void register_provider(size_t index) {
    Resource& resource = t_.resources[index];
    if (!resource.is_imported() || !resource.storage.provides) return;
    const Layer& layer = *resource.storage.provides;
    const auto [first, is_new] = providers_.try_emplace(key_of(layer), index);
    if (!is_new) {
      resource.fate = Resource::Fate::unneeded;
      resource.storage_below = {first->second};
      resource.entry->drop(fmt::format("Resource {} manages the same storage, and replaces this one.",
                                       t_.resources[first->second].name));
    } else if (layer.kind == LayerKind::array) {
      // /dev/md/NAME is a link to the kernel's name.
      if (const auto real = finder_.layer_of(layer.name, nodes_))
        providers_.try_emplace(key_of(*real), index);
    }
  }

  // Returns the layer of the CIB that the name of a device refers to.
  std::optional<Layer> layer_in_cib(const std::string& device) const {
    std::vector<Layer> candidates{{LayerKind::array, device},
                                  {LayerKind::volume_group, volume_group_in_path(device)}};
    if (device.starts_with("/dev/mapper/")) {
      candidates.push_back({LayerKind::luks, base_name(device)});
      candidates.push_back({LayerKind::volume_group, volume_group_of_mapping(base_name(device))});
    }
    for (const Layer& layer : candidates)
      if (providers_.contains(key_of(layer))) return layer;
    return std::nullopt;
  }

  const std::vector<std::string>* supplied_disks(Resource& resource) const {
    const auto found = t_.options.disks.find(resource.id);
    resource.uses_supplied_disks = found != t_.options.disks.end();
    return resource.uses_supplied_disks ? &found->second : nullptr;
  }

  size_t add_resource(size_t user, const char* type, const char* suffix) {
    constexpr size_t steps_per_resource = 16;
    t_.cib.spend(steps_per_resource);
    Resource& added = t_.resources.emplace_back();
    added.entry = t_.resources[user].entry;
    added.name = t_.resource_names.take(t_.resources[user].name + suffix);
    added.settings = Settings(core::Scope::resource, type);
    added.entry->take(fmt::format("Adds the {} resource {}.", type, added.name));
    return t_.resources.size() - 1;
  }

  static void set_or_gap(Resource& resource, std::string_view property, const std::string& value) {
    if (!resource.settings.set(property, value)) resource.settings.set(property, std::string(core::gap_mark));
  }

  // Makes `user` depend on the resource for `layer`, which is created if necessary.
  void depend_on(size_t user, const Layer& layer) {
    const auto [known, is_new] = providers_.try_emplace(key_of(layer), t_.resources.size());
    if (is_new) create_provider(user, layer);
    auto& below = t_.resources[user].storage_below;
    if (!is_in(known->second, below)) below.push_back(known->second);
  }

  void create_provider(size_t user, const Layer& layer) {
    struct Type {
      const char *name, *suffix;
      std::string_view property;
    };
    // In the order of Layer::Kind.
    static constexpr std::array<Type, 4> types{
        {{core::physical_disk::type_name, "-disk", core::physical_disk::Device.name},
         {core::volume_group::type_name, "-volumes", core::volume_group::VolumeGroup.name},
         {core::md_mirror::type_name, "-mirror", core::md_mirror::ArrayName.name},
         {core::luks::type_name, "-luks", core::luks::VolumeName.name}}};
    const Type& type = types.at(static_cast<size_t>(layer.kind));
    Resource& added = t_.resources[add_resource(user, type.name, type.suffix)];
    added.storage.provides = layer;
    set_or_gap(added, type.property, layer.name);
    if (layer.kind == LayerKind::luks) set_or_gap(added, core::luks::KeyFile, "");
    if (layer.kind != LayerKind::disk)
      added.entry->differ(fmt::format(
          "Pacemaker did not manage the storage of {}. Keep the nodes from activating it at boot.",
          added.name));
  }

  void add_gaps(size_t user, size_t count, const std::string& cause) {
    for (size_t i = 0; i < count; ++i) {
      const size_t disk = add_resource(user, core::physical_disk::type_name, "-disk");
      t_.resources[disk].settings.set(core::physical_disk::Device, std::string(core::gap_mark));
      t_.resources[user].storage_below.push_back(disk);
    }
    t_.resources[user].entry->differ(fmt::format("The disks are unknown: {}.", cause));
  }

  // Without a view of the storage, the order of a Pacemaker group shows which layer is below a resource.
  bool assume_earlier_layer(size_t index) {
    Resource& resource = t_.resources[index];
    const bool is_volume_group = resource.settings.type() == core::volume_group::type_name;
    if (resource.settings.type() == core::md_mirror::type_name ||
        resource.storage.device.starts_with("/dev/sd"))
      return false;
    for (auto i = resource.predecessor; i && t_.cib.spend(1); i = t_.resources[*i].predecessor) {
      const Resource& earlier = t_.resources[*i];
      if (!earlier.storage.provides || !earlier.is_imported()) continue;
      const bool holds_volumes = earlier.storage.provides->kind == LayerKind::volume_group;
      const bool names_a_tag = resource.storage.device.find('=') != std::string::npos;
      if (holds_volumes ? !names_a_tag : (!is_volume_group && !names_a_tag) || !assumed_.insert(*i).second)
        return false;
      resource.storage_below = {*i};
      resource.entry->differ(fmt::format(
          "The storage is assumed to be on {}, which starts earlier in the group.", earlier.name));
      return true;
    }
    return false;
  }

  Layer supplied_disk(const std::string& name) {
    const auto found = finder_.layer_of(name, nodes_);
    return {LayerKind::disk, found && found->kind == LayerKind::disk ? found->name : name};
  }

  Result<Layer> find_layer(Resource& resource) {
    const std::string& device = resource.storage.device;
    if (auto layer = layer_in_cib(device)) return *layer;
    if (const std::string name = volume_group_in_path(device); !name.empty())
      return Layer{LayerKind::volume_group, name};
    const auto* supplied = supplied_disks(resource);
    if (supplied == nullptr) return finder_.layer_of(device, nodes_);
    if (supplied->size() != 1)
      return fail(ErrorCode::invalid_argument, "--disk names several disks for one device");
    Layer disk = supplied_disk(supplied->front());
    disk.partition = partition_in_name(device);
    return disk;
  }

  // Handles a resource that names its device.
  void add_device(size_t index) {
    Resource& resource = t_.resources[index];
    std::string device = resource.storage.device;
    if (const auto layer = find_layer(resource)) {
      const size_t first_added = t_.resources.size();
      depend_on(index, *layer);
      if (first_added < t_.resources.size()) supplied_for_[first_added] = supplied_disks(resource);
      // A name such as /dev/sdb or /dev/md0 may differ on the next node.
      if (layer->partition != 0 && layer->name.starts_with("naa."))
        device = fmt::format("/dev/disk/by-id/wwn-0x{}-part{}", layer->name.substr(4), layer->partition);
      else if (layer->partition == 0 && layer->kind != LayerKind::volume_group)
        device.clear();
    } else if (!assume_earlier_layer(index)) {
      add_gaps(index, 1, layer.error().message);
    }
    if (!device.empty() && resource.settings.type() != core::ocf_agent::type_name)
      set_or_gap(resource, core::filesystem::Device, device);
  }

  // Handles a volume group, an array or a pool.
  void add_contents(size_t index) {
    Resource& resource = t_.resources[index];
    const bool is_array = resource.settings.type() == core::md_mirror::type_name;
    if (is_array)
      set_or_gap(resource, core::md_mirror::ArrayName, usual_array_name(resource.storage.provides->name));
    if (const auto* supplied = resource.id.empty() ? supplied_for_[index] : supplied_disks(resource)) {
      for (const auto& name : *supplied) depend_on(index, supplied_disk(name));
    } else if (const Status found = add_found_contents(index); found) {
      return check_mirror(resource);
    } else if (!assume_earlier_layer(index)) {
      add_gaps(index, is_array ? 2 : 1, found.error().message);
    }
    if (is_array)
      resource.entry->differ(
          "Check ArrayName with 'mdadm --detail'. The array must be RAID 1 with metadata 1.2.");
    check_mirror(resource);
  }

  Status add_found_contents(size_t index) {
    Resource& resource = t_.resources[index];
    if (!resource.storage.provides) return fail(ErrorCode::unsupported, "the CIB does not name them");
    HOLDFAST_TRY(const LayerContents contents, finder_.contents_of(*resource.storage.provides, nodes_));
    std::vector<Layer> layers;
    for (const auto& device : contents.devices) {
      HOLDFAST_TRY(layers.emplace_back(), finder_.layer_of(device, nodes_));
    }
    const LayerKind kind = resource.storage.provides->kind;
    const bool has_partitions =
        std::ranges::any_of(layers, [](const Layer& layer) { return layer.partition != 0; });
    if (kind == LayerKind::array && (!contents.is_mirror || has_partitions)) return {};
    if (kind == LayerKind::array) set_or_gap(resource, core::md_mirror::ArrayName, contents.array_name);
    for (const Layer& layer : layers) depend_on(index, layer);
    return {};
  }

  void check_mirror(Resource& resource) const {
    if (resource.settings.type() != core::md_mirror::type_name) return;
    const auto is_disk = [&](size_t i) {
      return t_.resources[i].settings.type() == core::physical_disk::type_name;
    };
    if (resource.storage_below.size() == 2 && std::ranges::all_of(resource.storage_below, is_disk)) return;
    const char* reason = "Holdfast assembles only RAID 1 arrays of two whole disks, with metadata 1.2.";
    resource.fate = Resource::Fate::refused;
    if (resource.id.empty())
      resource.entry->lose(reason);
    else
      resource.entry->refuse(reason);
  }

  void guard_agent(Resource& resource) const {
    // The reservation protects the data, so a short loss of contact need not stop the resource.
    if (resource.agent != "iSCSILogicalUnit") resource.settings.set(core::ocf_agent::OnLeaseLapse, "keep");
    if (t_.resources[resource.storage_below.front()].settings.type() == core::physical_disk::type_name)
      resource.entry->lose(
          "The agent bypasses the write gates of its disks, so only the reservation protects them.");
  }

  Translation& t_;
  StorageFinder& finder_;
  const std::vector<std::string> nodes_;
  std::map<Key, size_t> providers_;
  std::map<size_t, const std::vector<std::string>*> supplied_for_;  // by added resource
  std::set<size_t> assumed_;  // Arrays and LUKS volumes that are assumed to have a user.
};

}  // namespace

std::string volume_group_of_mapping(const std::string& name) {
  std::string group;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] == '-' && (++i == name.size() || name[i] != '-')) return group;
    group += name[i];
  }
  return {};
}

void add_storage(Translation& t, StorageFinder& finder) {
  StorageBuilder(t, finder).run();
}

}  // namespace holdfast::pacemaker
