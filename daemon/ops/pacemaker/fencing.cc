// Translates the fence devices and the fencing topology into the fence settings of the cluster.
#include <algorithm>

#include "base/text/saved_text.h"
#include "model/configuration/gap.h"
#include "model/fencing/fence_device.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "ops/pacemaker/cib/rules.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

struct PowerDevice {
  Entry* entry = nullptr;
  std::string agent;
  Values options;
  std::map<std::string, std::string> plugs;  // by node; empty if the agent needs none
};

// The newest releases of Pacemaker have "fencing" for "stonith" in these names.
const std::string& fencing_property(const Translation& t, const std::string& suffix) {
  const std::string& value = value_of(t.properties, "fencing-" + suffix);
  return value.empty() ? value_of(t.properties, "stonith-" + suffix) : value;
}

// Such an agent switches the machine at its address, whatever node it is asked to fence.
bool controls_one_machine(const std::string& agent) {
  return std::ranges::any_of(
             core::Names{"fence_ipmi", "fence_ilo", "fence_idrac", "fence_imm", "fence_redfish", "fence_amt",
                         "fence_rsa", "fence_rsb", "fence_irmc"},
             [&](std::string_view prefix) { return agent.starts_with(prefix); }) &&
         agent != "fence_ilo_moonshot";
}

// Converts the parameters of the Linux-HA plug-in external/ipmi into those of fence_ipmilan.
void convert_ipmi_plugin(Resource& resource) {
  for (const auto& [old_name, name] : {std::pair{"hostname", "pcmk_host_list"},
                                       {"ipaddr", "ip"},
                                       {"userid", "username"},
                                       {"passwd", "password"},
                                       {"priv", "privlvl"}})
    if (auto value = resource.parameters.extract(old_name))
      resource.parameters.try_emplace(name, std::move(value.mapped()));
  if (auto interface = resource.parameters.extract("interface"); interface && interface.mapped() == "lanplus")
    resource.parameters.emplace("lanplus", "1");
  if (auto method = resource.parameters.extract("passwd_method"); method && method.mapped() == "file")
    resource.parameters["password"] = "lrm://";
  resource.agent = "fence_ipmilan";
  resource.entry->differ("fence_ipmilan replaces the plug-in external/ipmi.");
}

void read_plugs(const Translation& t, const Resource& resource, PowerDevice* device) {
  const Values& parameters = resource.parameters;
  std::map<std::string, std::string> mapped;
  for (const auto& item : split_words(value_of(parameters, "pcmk_host_map"), " \t;"))
    if (const size_t colon = item.find_first_of(":="); colon != std::string::npos)
      mapped[item.substr(0, colon)] = item.substr(colon + 1);
  auto nodes = split_words(value_of(parameters, "pcmk_host_list"));
  for (const auto& [node, plug] : mapped) nodes.push_back(node);
  const bool has_plug = parameters.contains("plug") || parameters.contains("port");
  if (nodes.empty() && has_plug)
    nodes = {value_of(parameters, parameters.contains("plug") ? "plug" : "port")};
  if (nodes.empty()) nodes = t.node_names(t.all_nodes());
  const bool is_fixed = has_plug || controls_one_machine(resource.agent) ||
                        value_of(parameters, "pcmk_host_argument") == "none";
  for (const auto& node : nodes) {
    const bool is_node = t.knows_all_nodes ? std::ranges::find(t.nodes, node, &Node::name) != t.nodes.end()
                                           : is_alphanumeric(node, "-._");
    if (is_node) device->plugs[node] = is_fixed ? "" : mapped.try_emplace(node, node).first->second;
  }
  if (is_fixed && device->plugs.size() > 1) device->plugs.clear();
}

bool is_valid_option(const std::string& name, const std::string& value) {
  return core::check_fence_setting({}, core::cluster::FenceSecrets, core::list_value({name + "=" + value}),
                                   false)
             .has_value() &&
         is_alphanumeric(name, "_-") &&
         Settings(core::Scope::cluster).set_list(core::cluster::FenceSecrets, {name + "=" + value});
}

void read_options(const Resource& resource, PowerDevice* device) {
  std::string ignored;
  for (const auto& [name, value] : resource.parameters) {
    if (is_in(name, core::Names{"pcmk_host_map", "pcmk_host_list", "pcmk_host_check", "pcmk_host_argument"}))
      continue;
    if (name.starts_with("pcmk_") ||
        is_in(name, core::Names{"action", "option", "delay", "priority", "stonith-timeout"}))
      append_item(ignored, ", ", excerpt(name));
    else if (!is_valid_option(name, value))
      resource.entry->lose(fmt::format("Holdfast does not allow the option {}.", excerpt(name)));
    else
      device->options[name] = is_omitted_secret(value) ? core::gap_mark : value;
  }
  if (!ignored.empty())
    resource.entry->differ(fmt::format("Holdfast does not need these parameters: {}.", ignored));
}

// Returns nothing for a device that does not switch the power of a known node.
std::optional<PowerDevice> read_device(const Translation& t, Resource& resource) {
  Entry& entry = *resource.entry;
  if (resource.agent == "external/ipmi") convert_ipmi_plugin(resource);
  const std::string& agent = resource.agent;
  if (is_in(agent, core::Names{"fence_scsi", "fence_mpath"})) {
    entry.differ(
        "Holdfast reserves the disks itself. Take each disk out of this device during the handover.");
  } else if (is_in(agent, core::Names{"fence_sbd", "external/sbd", "fence_watchdog"})) {
    entry.differ("The quorum and the watchdog replace SBD. Arm the watchdog after you have stopped sbd.");
  } else if (!agent.starts_with("fence_") || !is_alphanumeric(agent, "_-") || !core::switches_power(agent)) {
    entry.lose("Holdfast runs only fence_* agents that switch the power.");
  } else if (std::ranges::any_of(resource.parameters, [](const auto& item) {
               return item.first.starts_with("network") && core::fakes_power_off(item.first);
             })) {
    entry.lose("With network fencing, the agent reports 'off' while the node keeps running.");
  } else {
    PowerDevice device{&entry, agent, {}, {}};
    read_plugs(t, resource, &device);
    read_options(resource, &device);
    if (!device.plugs.empty()) return device;
    entry.lose("The CIB does not show which node the device switches. Set pcmk_host_list or pcmk_host_map.");
  }
  return std::nullopt;
}

bool level_applies(Translation& t, const Element& level, const std::string& node) {
  if (const std::string& pattern = level.get("target-pattern"); !pattern.empty()) {
    const auto matches = ids_matching(t.cib, pattern, {node});
    return !matches || !matches->empty();
  }
  const std::string& attribute = level.get("target-attribute");
  if (attribute.empty()) return level.get("target") == node;
  const auto known = std::ranges::find(t.nodes, node, &Node::name);
  return known != t.nodes.end() && value_of(known->attributes, attribute) == level.get("target-value");
}

class FenceSettings {
 public:
  explicit FenceSettings(Translation& translation) : t_(translation) {}

  void add_device(const std::string& id, PowerDevice device) {
    for (const auto& [node, plug] : device.plugs) candidates_[node].push_back(id);
    devices_.emplace(id, std::move(device));
  }

  void write() {
    for (const auto& [node, candidates] : candidates_) {
      const std::string chosen = choose(node, candidates);
      for (const auto& id : candidates)
        if (id == chosen)
          use(devices_.at(id), node);
        else
          devices_.at(id).entry->lose(fmt::format(
              "The device does not fence {}, because Holdfast runs one agent for each node.", node));
    }
    Settings settings(core::Scope::cluster);
    if (!settings.set_list(core::cluster::FenceAgents, agents_) ||
        !settings.set_list(core::cluster::FenceOptions, options_) ||
        !settings.set_list(core::cluster::FenceSecrets, secrets_)) {
      for (auto& [id, device] : devices_) device.entry->refuse("The fence settings exceed 64 KiB.");
      return;
    }
    if (const auto timeout = parse_time_ms(fencing_property(t_, "timeout")); timeout && !agents_.empty())
      settings.set_time(core::cluster::FenceTimeout, *timeout);
    t_.cluster = std::move(settings);
  }

 private:
  // Returns the device of the first level that has exactly one power device. With two power supplies, one
  // device would confirm a power-off while the node still runs.
  std::string choose(const std::string& node, const std::vector<std::string>& candidates) {
    std::multimap<int, const Element*> levels;
    for (const Element& level : t_.cib.section("fencing-topology").children) {
      if (!t_.cib.spend(1, level.get("devices").size() + candidates.size())) return {};
      if (level_applies(t_, level, node)) levels.emplace(parse_score(level.get("index")), &level);
    }
    if (levels.empty()) return candidates.front();
    for (const auto& [index, level] : levels) {
      auto ids = split_words(level->get("devices"));
      std::erase_if(ids, [&](const auto& id) { return !is_power_device(id); });
      Entry& entry = *t_.report.find(level->id());
      if (ids.size() > 1)
        entry.lose("Holdfast cannot switch several devices together. Write an agent that does so.");
      if (ids.size() != 1 || !is_in(ids.front(), candidates)) continue;
      entry.take(fmt::format("Chooses the fence agent of {}.", node));
      return ids.front();
    }
    return {};
  }

  // A device that could not be translated may still be needed to cut the power.
  bool is_power_device(const std::string& id) const {
    const auto members = t_.members.find(id);
    if (members == t_.members.end() || members->second.resources.empty()) return true;
    const std::string& agent = t_.resources[members->second.resources.front()].agent;
    return agent == "fence_sbd" || core::switches_power(agent);
  }

  void use(const PowerDevice& device, const std::string& node) {
    Values options = device.options;
    if (const std::string& plug = device.plugs.at(node); !plug.empty()) options["plug"] = plug;
    agents_.push_back(node + ":" + device.agent);
    for (const auto& [name, value] : options) {
      if (!t_.cib.spend(1, name.size() + value.size())) return;
      (core::is_fence_credential(name, value) ? secrets_ : options_)
          .push_back(fmt::format("{}:{}={}", node, name, value));
    }
    device.entry->take(fmt::format("Becomes the fence agent of {}.", node));
    device.entry->differ(
        "Holdfast switches a node off only for a group with AwaitReset or a failed stop, and leaves it off.");
  }

  Translation& t_;
  std::map<std::string, PowerDevice> devices_;
  std::map<std::string, std::vector<std::string>> candidates_;  // the ids of the devices for each node
  std::vector<std::string> agents_, options_, secrets_;
};

}  // namespace

void translate_fencing(Translation& t) {
  const bool enabled = parse_boolean(fencing_property(t, "enabled"), true);
  const std::string watchdog = fencing_property(t, "watchdog-timeout");
  t.has_fencing = enabled && !watchdog.empty() && parse_time_ms(watchdog) != 0;
  for (const Element& level : t.cib.section("fencing-topology").children)
    t.report.add(level.id(), "fence-level", Report::Audience::cluster);
  FenceSettings settings(t);
  for (Resource& resource : t.resources) {
    if (resource.standard != "stonith" || !resource.is_imported()) continue;
    resource.fate = Resource::Fate::unneeded;
    resource.entry->set_audience(Report::Audience::cluster);
    if (!enabled || resource.is_disabled) {
      resource.entry->differ("The device is not in use, because it or all fencing is disabled.");
      continue;
    }
    t.has_fencing = true;
    if (!t.cib.spend(t.nodes.size())) return;
    if (auto device = read_device(t, resource)) settings.add_device(resource.id, std::move(*device));
  }
  settings.write();
}

}  // namespace holdfast::pacemaker
