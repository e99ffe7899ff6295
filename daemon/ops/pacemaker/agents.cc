// Chooses the Holdfast type for each resource agent, and translates its parameters.
#include <algorithm>
#include <array>

#include "base/pacemaker_agents.h"
#include "base/text/saved_text.h"
#include "base/unit_type.h"
#include "model/configuration/gap.h"
#include "model/properties/address_notation.h"
#include "model/properties/fields.h"
#include "model/properties/ip_text.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

using core::Names;
using Fate = Resource::Fate;

constexpr const char* no_drbd = "Holdfast does not manage DRBD: copy the data to a shared disk instead.";
constexpr const char* no_cluster_storage =
    "Holdfast has no cluster file systems or shared volume groups: a disk has one owner at a time.";

// Returns the value of the first of these parameters that is set.
std::string parameter(const Resource& resource, Names names) {
  for (const auto name : names)
    if (const std::string& value = value_of(resource.parameters, name); !value.empty()) return value;
  return {};
}

bool is_set(const Resource& resource, std::string_view name) {
  return parse_boolean(value_of(resource.parameters, name), false);
}

void choose_type(Resource& resource, const char* type) {
  resource.settings = Settings(core::Scope::resource, type);
  resource.entry->take(fmt::format("Becomes a resource of type {}.", type));
}

// Refuses the resource if Holdfast cannot store the value.
void set_property(Resource& resource, std::string_view property, const std::string& value) {
  if (!resource.settings.set(property, value))
    resource.refuse(fmt::format("The value for {} is missing or invalid.", property));
}

void set_if_given(Resource& resource, std::string_view property, const std::string& value) {
  if (!value.empty()) set_property(resource, property, value);
}

// Reports the parameters that a built-in type does not use.
void report_other_parameters(Resource& resource, Names used, Names unneeded) {
  std::string harmless;
  std::string lost;
  for (const auto& [name, value] : resource.parameters)
    if (!is_in(name, used) && !value.empty())
      append_item(is_in(to_lower_ascii(name), unneeded) ? harmless : lost, ", ", excerpt(name));
  if (!harmless.empty())
    resource.entry->differ(fmt::format("Holdfast does not need these parameters: {}.", harmless));
  if (!lost.empty()) resource.entry->lose(fmt::format("These parameters have no counterpart: {}.", lost));
}

void keep_agent(Resource& resource) {
  std::vector<std::string> items;
  for (const auto& [name, value] : resource.parameters) {
    const bool is_elsewhere = is_omitted_secret(value);
    if (is_elsewhere)
      resource.entry->differ(fmt::format(
          "Fill in the parameter {}, which 'cibsecret get' or the live CIB shows.", excerpt(name)));
    items.push_back(name + "=" + (is_elsewhere ? std::string(core::gap_mark) : value));
  }
  const std::string agent = fmt::format("ocf:{}:{}", resource.provider, resource.agent);
  if (const auto need = pacemaker_need(agent, items)) return resource.refuse(need->problem + ".");
  choose_type(resource, core::ocf_agent::type_name);
  set_property(resource, core::ocf_agent::Agent, agent);
  if (!resource.settings.set_list(core::ocf_agent::Parameters, items))
    resource.refuse("The parameters contain a control character, or exceed 64 KiB.");
  if (resource.provider == "pacemaker")
    resource.entry->differ("The agent is part of Pacemaker, and must stay installed.");
}

// For an agent that works on a block device.
void keep_storage_agent(Resource& resource, const std::string& device) {
  keep_agent(resource);
  resource.storage.device = device;
  resource.storage.needs_disks = device.empty();
}

void translate_address(Resource& resource) {
  namespace ip = core::ip_address;
  const std::string address = parameter(resource, {"ip", "ipv6addr"});
  const std::string mask = parameter(resource, {"cidr_netmask", "netmask"});
  const std::string nic = parameter(resource, {"nic"});
  const auto bytes = core::objects::parse_ip(address);
  core::AddressProperties wanted{{std::string(ip::Address), address}};
  if (!mask.empty()) wanted.emplace(ip::SubnetMask, mask);
  const auto normal = core::normalize_address(wanted);
  if (!bytes || !normal || is_set(resource, "lvs_support") || is_set(resource, "unique_clone_address") ||
      !parameter(resource, {"network_namespace"}).empty()) {
    resource.entry->differ(
        "The type ip-address cannot express these parameters. The agent fails at every short loss of "
        "contact.");
    return keep_agent(resource);
  }
  choose_type(resource, ip::type_name);
  for (const auto& [name, value] : *normal) set_if_given(resource, name, value);
  set_if_given(resource, ip::Network, nic.substr(0, nic.find(':')));
  if (nic.find(':') != std::string::npos) resource.entry->lose("The address gets no interface label.");
  report_other_parameters(
      resource, {"ip", "ipv6addr", "cidr_netmask", "netmask", "nic", "lvs_support", "unique_clone_address"},
      {"arp_interval", "arp_interval_ms", "arp_count", "arp_count_refresh", "arp_repeat", "arp_bg",
       "arp_background", "arp_sender", "send_arp_opts", "run_arping", "flush_routes"});
}

// The agent takes the options of mount(8), and Holdfast takes the tags of fstab(5).
std::string device_name(const std::string& text) {
  for (const auto& [option, tag] :
       {std::pair{"--uuid", "UUID="}, {"--label", "LABEL="}, {"-U", "UUID="}, {"-L", "LABEL="}})
    if (text.starts_with(option)) return tag + trim(text.substr(std::string_view(option).size()));
  return text;
}

bool is_cluster_storage(const Resource& resource) {
  if (resource.agent == "Filesystem")
    return is_in(parameter(resource, {"fstype"}), Names{"gfs", "gfs2", "ocfs2"});
  return resource.agent == "LVM-activate" && parameter(resource, {"activation_mode"}) == "shared";
}

void translate_filesystem(Resource& resource) {
  namespace fs = core::filesystem;
  const std::string device = device_name(parameter(resource, {"device"}));
  const std::string type = parameter(resource, {"fstype"});
  const auto options = split_words(parameter(resource, {"options"}), ",");
  const bool is_block_device = device.starts_with("/dev/") || device.starts_with("UUID=") ||
                               device.starts_with("LABEL=") || device.starts_with("PARTUUID=") ||
                               device.starts_with("PARTLABEL=");
  if (device.starts_with("/dev/drbd")) return resource.refuse(no_drbd);
  if (!is_block_device || is_in("bind", options)) {
    resource.has_unguarded_data = !device.starts_with('/') || device.starts_with("//");
    if (type == "tmpfs" || is_in("ro", options)) resource.has_unguarded_data = false;
    return keep_agent(resource);
  }
  if (!is_in(type, Names{"", "auto", "ext3", "ext4", "xfs"})) {
    resource.entry->differ("The type filesystem mounts only ext4 and XFS.");
    return keep_storage_agent(resource, device);
  }
  choose_type(resource, fs::type_name);
  resource.storage.device = device;
  set_property(resource, fs::MountPoint, parameter(resource, {"directory"}));
  if (type == "ext3")
    resource.entry->differ("The ext4 driver mounts this ext3 file system.");
  else if (type != "auto")
    set_if_given(resource, fs::FileSystemType, type);
  set_if_given(resource, fs::MountOptions, parameter(resource, {"options"}));
  const std::string check = parameter(resource, {"run_fsck"});
  if (check == "no") resource.settings.set_number(fs::CheckOnMount, 0);
  if (check == "force") resource.entry->differ("Holdfast runs fsck only after a recorded error.");
  if (!parse_boolean(parameter(resource, {"force_unmount"}), true))
    resource.entry->lose("A stop always removes the processes that use the file system.");
  report_other_parameters(
      resource, {"device", "directory", "fstype", "options", "run_fsck", "force_unmount"},
      {"fast_stop", "statusfile_prefix", "force_clones", "term_signals", "kill_signals", "signal_delay"});
}

void translate_volume_group(Resource& resource) {
  const std::string name = parameter(resource, {"vgname", "volgrpname"});
  choose_type(resource, core::volume_group::type_name);
  set_property(resource, core::volume_group::VolumeGroup, name);
  resource.storage.provides = Layer{Layer::Kind::volume_group, name};
  const std::string mode = parameter(resource, {"vg_access_mode"});
  if (mode == "system_id")
    resource.entry->differ("Remove the system ID during the handover, with: vgchange --systemid '' VG");
  else if (mode == "lvmlockd" || mode == "clvmd")
    resource.entry->differ("Remove the lock type during the handover, with: vgchange --lock-type none VG");
  else
    resource.entry->differ(
        "If volume_list is set in lvm.conf, add the volume group to it during the handover.");
  if (resource.parameters.contains("lvname"))
    resource.entry->differ("Holdfast activates all volumes of the volume group.");
  if (is_set(resource, "partial_activation"))
    resource.entry->lose("A volume group with a missing disk does not start.");
  report_other_parameters(resource,
                          {"vgname", "volgrpname", "lvname", "vg_access_mode", "activation_mode", "exclusive",
                           "partial_activation"},
                          {"tag"});
}

// add_storage() sets ArrayName, or refuses an array that is not a mirror.
void translate_array(Resource& resource) {
  const auto devices = split_words(parameter(resource, {"raiddev", "md_dev"}));
  if (devices.size() != 1 || !devices.front().starts_with("/dev/"))
    return resource.refuse("Holdfast needs one resource for each MD array, with the name of its device.");
  choose_type(resource, core::md_mirror::type_name);
  resource.storage.provides = Layer{Layer::Kind::array, devices.front()};
  report_other_parameters(resource, {"raiddev", "md_dev", "raidconf", "mdadm_conf"},
                          {"homehost", "force_stop", "udev", "wait_for_udev", "force_clones"});
}

void translate_luks(Resource& resource) {
  const std::string name = parameter(resource, {"crypt_dev"});
  const std::string type = parameter(resource, {"crypt_type"});
  std::string device = parameter(resource, {"encrypted_dev"});
  if (!type.empty() && !type.starts_with(core::luks::type_name))
    return resource.refuse("Holdfast opens only LUKS volumes.");
  if (!parameter(resource, {"key_file"}).starts_with('/'))
    return resource.refuse("key_file is not an absolute path.");
  choose_type(resource, core::luks::type_name);
  set_property(resource, core::luks::VolumeName, base_name(name));
  set_property(resource, core::luks::KeyFile, parameter(resource, {"key_file"}));
  resource.storage.provides = Layer{Layer::Kind::luks, base_name(name)};
  resource.storage.device = device.starts_with('/') ? device : "/dev/disk/by-uuid/" + device;
  report_other_parameters(resource, {"crypt_dev", "crypt_type", "encrypted_dev", "key_file"}, {"force_stop"});
}

void translate_probe(Translation& t, Resource& resource) {
  if (resource.is_disabled) resource.entry->lose("Holdfast runs this check although it is disabled.");
  const bool is_ping = resource.agent != "ethmonitor";
  Probe probe;
  if (is_ping) probe.hosts = split_words(parameter(resource, {"host_list"}));
  if (!is_ping) probe.interface = parameter(resource, {"interface"});
  probe.multiplier = std::max(1, parse_score(parameter(resource, {"multiplier"})));
  const auto is_plain = [](const std::string& word) {
    return !word.empty() && !word.starts_with('-') && is_alphanumeric(word, "-._:");
  };
  if (is_ping ? probe.hosts.empty() || !std::ranges::all_of(probe.hosts, is_plain)
              : !is_plain(probe.interface))
    return resource.refuse("The resource names no valid hosts or interface.");
  std::string attribute = parameter(resource, {"name"});
  if (attribute.empty()) attribute = is_ping ? "pingd" : "ethmonitor-" + probe.interface;
  if (!t.probes.try_emplace(attribute, std::move(probe)).second)
    return resource.refuse("Another resource sets the same node attribute.");
  resource.fate = Fate::unneeded;
  resource.entry->differ(
      "Holdfast runs this check itself, for each group whose location rule uses the result.");
}

// Returns false if the agent needs no special treatment.
bool translate_infrastructure(Resource& resource, bool has_cluster_storage) {
  const std::string& agent = resource.agent;
  if (is_in(agent, Names{"controld", "clvm", "clvmd", "lvmlockd", "o2cb", "cmirrord"})) {
    resource.fate = Fate::unneeded;
    resource.entry->differ("A volume group with one owner needs no lock manager.");
    if (has_cluster_storage) resource.refuse(no_cluster_storage);
  } else if (agent == "iscsi") {
    resource.fate = Fate::unneeded;
    resource.entry->lose("Holdfast does not log in to targets. Set node.startup to automatic on every node.");
  } else if (agent == "MailTo") {
    resource.fate = Fate::unneeded;
    resource.entry->lose("No mail is sent until you run: holdfast alert add NAME --mail ADDRESS");
  } else if (is_in(agent, Names{"sfex", "scsi2reservation"})) {
    resource.fate = Fate::unneeded;
    resource.entry->differ("Holdfast reserves the disks of the group itself.");
  } else if (agent == "storage-mon") {  // add_storage() refuses the agent if it checks other disks.
    resource.fate = Fate::unneeded;
    resource.entry->differ("Holdfast checks the same disks itself, and moves the groups that use them.");
  } else if (agent == "remote") {
    resource.refuse("Holdfast has no remote nodes: every node is a full member of the cluster.");
  } else if (agent.starts_with("Health") ||
             is_in(agent, Names{"ClusterMon", "SysInfo", "NodeUtilization", "azure-events", "azure-events-az",
                                "CTDB", "booth-site"})) {
    resource.refuse("The agent works only with Pacemaker's own services or a cluster file system.");
  } else {
    return false;
  }
  return true;
}

// NOLINTNEXTLINE(misc-no-recursion): parse_xml() limits the depth
bool uses_ers_attribute(const Element& element) {
  bool found = element.get("attribute").starts_with("runs_ers_") ||
               element.get("score-attribute").starts_with("runs_ers_");
  for (const Element& child : element.children) found = found || uses_ers_attribute(child);
  return found;
}

// IS_ERS only makes the agent set the node attribute runs_ers_SID.
void remove_is_ers(Resource& resource, bool is_used) {
  resource.parameters.erase("IS_ERS");
  if (is_used)
    resource.entry->lose("IS_ERS is removed, so ASCS does not follow ERS. ENSA1 then loses its locks.");
  else
    resource.entry->differ("IS_ERS is removed, because no rule uses its node attribute.");
}

void translate_other_agent(Resource& resource) {
  const std::string& agent = resource.agent;
  if (agent == "ZFS" || agent == "Lustre") {
    keep_storage_agent(resource, agent == "ZFS" ? "" : device_name(parameter(resource, {"target"})));
    if (!resource.storage.device.starts_with("/dev/")) resource.storage = {std::nullopt, "", true};
    resource.entry->lose(fmt::format("Holdfast is not tested with {}.", agent));
  } else if (agent == "iSCSILogicalUnit" && parameter(resource, {"path"}).starts_with("/dev/")) {
    if (parameter(resource, {"path"}).starts_with("/dev/drbd")) return resource.refuse(no_drbd);
    keep_storage_agent(resource, parameter(resource, {"path"}));
  } else {
    keep_agent(resource);
    resource.has_unguarded_data = is_in(agent, Names{"VirtualDomain", "Xen"});
    if (resource.has_unguarded_data)
      resource.entry->differ("The CIB does not name the disks of the machine. Add any that are missing.");
  }
}

void translate_ocf(Translation& t, Resource& resource, bool has_cluster_storage) {
  const std::string& agent = resource.agent;
  if (is_cluster_storage(resource)) return resource.refuse(no_cluster_storage);
  // An agent of another provider may have the same name and other parameters.
  if (!is_in(resource.provider, Names{"heartbeat", "pacemaker", "lvm2", "ocfs2", "lustre", "booth"}))
    return keep_agent(resource);
  if (translate_infrastructure(resource, has_cluster_storage)) return;
  if (is_in(agent, Names{"ping", "pingd", "ethmonitor"})) return translate_probe(t, resource);
  if (is_in(agent, Names{"IPaddr", "IPaddr2", "IPv6addr"})) return translate_address(resource);
  if (agent == "Filesystem") return translate_filesystem(resource);
  if (agent == "LVM" || agent == "LVM-activate") return translate_volume_group(resource);
  if (agent == "Raid1" || agent == "mdraid") return translate_array(resource);
  if (agent == "crypt") return translate_luks(resource);
  translate_other_agent(resource);
}

void translate_service(Resource& resource) {
  const std::string& name = resource.agent;
  if (resource.standard == "lsb") {
    choose_type(resource, core::script::type_name);
    set_property(resource, core::script::Script, name);
  } else {
    if (!unit_can_be_resource(name))
      return resource.refuse("Holdfast manages only systemd services and timers.");
    choose_type(resource, core::systemd_unit::type_name);
    set_property(resource, core::systemd_unit::Unit, name);
  }
  if (!resource.parameters.empty()) resource.entry->differ("The parameters are ignored, as in Pacemaker.");
}

// The CIB does not name the job of a timer. By default, the job has the name of the timer.
void report_jobs_that_are_resources(Translation& t) {
  std::set<std::string> services;
  for (const Resource& resource : t.resources)
    if (resource.standard != "ocf") services.insert(resource.agent);
  for (Resource& timer : t.resources)
    if (const std::string job = timer.agent.substr(0, timer.agent.rfind('.'));
        unit_type(timer.agent) == "timer" && (services.contains(job) || services.contains(job + ".service")))
      timer.entry->lose("The timer cannot start while its job is a resource. Remove one of the two.");
}

// Holdfast can remove a virtual IP before IPsrcaddr has stopped, and the kernel then deletes the node's own
// routes. The agent stays only for an address that the cluster does not manage.
void replace_source_agent(Resource& agent, Resource& address) {
  if (address.settings.type() != core::ip_address::type_name)
    return agent.refuse(
        "Without the type ip-address for its address, the agent can delete the routes of a node.");
  agent.fate = Fate::unneeded;
  if (agent.is_disabled && !address.is_disabled)
    return agent.entry->lose(fmt::format(
        "The resource is disabled. Instead of enabling it, set SourceAddress=1 on {}.", address.name));
  address.settings.set_number(core::ip_address::SourceAddress, 1);
  agent.entry->take(fmt::format("Becomes SourceAddress=1 of {}.", address.name));
  agent.entry->differ(
      "Holdfast adds a copy of every IPv4 route of the interface for as long as the address is online, and "
      "leaves the node's own routes unchanged.");
  if (!is_in(parameter(agent, {"destination"}), Names{"", "0.0.0.0/0"}))
    agent.entry->lose("SourceAddress is not limited to one destination.");
  if (!is_in(parameter(agent, {"table"}), Names{"", "main", "254"}))
    agent.entry->lose("SourceAddress applies only to the main routing table.");
  report_other_parameters(agent, {"ipaddress", "cidr_netmask", "destination", "table"},
                          {"proto", "metric", "pref"});
}

bool is_source_agent(const Resource& resource) {
  return resource.standard == "ocf" && resource.provider == "heartbeat" && resource.agent == "IPsrcaddr";
}

// Runs after all addresses are translated, because the CIB may list the agent first.
void translate_source_agents(Translation& t) {
  std::map<core::objects::IpBytes, Resource*> addresses;
  for (Resource& resource : t.resources)
    if (resource.is_imported() && is_in(resource.agent, Names{"IPaddr", "IPaddr2", "IPv6addr"}))
      if (const auto ip = core::objects::parse_ip(parameter(resource, {"ip", "ipv6addr"})))
        addresses.emplace(*ip, &resource);
  for (Resource& resource : t.resources) {
    if (!resource.is_imported() || !is_source_agent(resource)) continue;
    const auto ip = core::objects::parse_ip(parameter(resource, {"ipaddress"}));
    if (const auto address = ip ? addresses.find(*ip) : addresses.end(); address != addresses.end())
      replace_source_agent(resource, *address->second);
    else
      keep_agent(resource);
  }
  // The stop of Route deletes the first matching route, which is the copy that SourceAddress has added.
  if (std::ranges::none_of(
          addresses, [](const auto& a) { return a.second->settings.has(core::ip_address::SourceAddress); }))
    return;
  for (Resource& route : t.resources)
    if (route.is_imported() && route.agent == "Route" && parameter(route, {"source", "table"}).empty())
      route.entry->differ(
          "On an interface with SourceAddress, the route stays after a stop. In that case, add the virtual "
          "IP as the parameter source.");
}

}  // namespace

void translate_agents(Translation& t) {
  report_jobs_that_are_resources(t);
  const bool has_cluster_storage = std::ranges::any_of(t.resources, is_cluster_storage);
  const bool follows_ers =
      uses_ers_attribute(t.cib.section("constraints")) || uses_ers_attribute(t.cib.section("resources"));
  std::set<core::objects::IpBytes> addresses;
  for (Resource& resource : t.resources) {
    if (is_in(resource.agent, Names{"drbd", "drbddisk", "drbd-attr"})) resource.refuse(no_drbd);
    if (!resource.is_imported() || is_source_agent(resource)) continue;
    if (resource.agent == "SAPInstance" && is_set(resource, "IS_ERS")) remove_is_ers(resource, follows_ers);
    if (resource.standard == "ocf")
      translate_ocf(t, resource, has_cluster_storage);
    else if (is_in(resource.standard, Names{"lsb", "systemd", "service"}))
      translate_service(resource);
    else
      resource.refuse(
          fmt::format("Holdfast has no resources of the class '{}'.", excerpt(resource.standard)));
    if (!resource.is_imported()) continue;

    const bool is_address = resource.settings.type() == core::ip_address::type_name;
    const StorageUse& storage = resource.storage;
    if (resource.clone != nullptr &&
        (is_address || storage.provides || storage.needs_disks || !storage.device.empty()))
      resource.refuse("A parallel group cannot have disks or addresses, because each of them has one owner.");
    else if (is_address &&
             !addresses.insert(*core::objects::parse_ip(parameter(resource, {"ip", "ipv6addr"}))).second)
      resource.refuse("Another resource has the same address.");
  }
  translate_source_agents(t);
}

}  // namespace holdfast::pacemaker
