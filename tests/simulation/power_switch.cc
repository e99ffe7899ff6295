#include "simulation/power_switch.h"

#include "model/fencing/resets.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"
#include "simulation/world.h"

namespace holdfast::sim {

bool PowerSwitch::act(const std::string& verb, std::istream& words) {
  if (verb == "power-switch") {
    is_healed_ = false;
    words >> mode_;
    constexpr std::string_view modes[] = {"works",       "slow",       "fails",         "hangs",
                                          "ignores-off", "always-off", "wrong-password"};
    return is_in(mode_, modes);
  }
  if (verb != "cannot-stop" && verb != "can-stop") return false;
  int node = 0;
  std::string resource;
  words >> node >> resource;
  if (node < 1 || node > world_.nodes()) return false;
  if (verb == "can-stop")
    world_.machine(node).cannot_stop.clear();
  else
    world_.machine(node).cannot_stop.insert(resource);
  return true;
}

void PowerSwitch::heal() {
  is_healed_ = true;
  mode_ = "fails";
  for (int node = 1; node <= world_.nodes(); ++node) world_.machine(node).cannot_stop.clear();
}

void PowerSwitch::check_start(int node, const std::string& what) {
  constexpr std::string_view prefix = "program ";
  const core::Core* core = world_.service(node).core();
  if (core == nullptr || !what.starts_with(prefix)) return;
  const std::string program = what.substr(prefix.size());
  std::string resource = program;
  if (resource.ends_with(agent_suffix)) resource.resize(resource.size() - agent_suffix.size());
  const std::string group = core->tree().get(core::resource_path(resource), core::resource::Group);
  if (!core->tree().get(core::group_path(group), core::group::AwaitReset)) return;
  for (int other = 1; other <= world_.nodes(); ++other)
    if (other != node && world_.machine(other).runs(program))
      world_.fail(
          fmt::format("fencing: {} of a group with AwaitReset is on nodes {} and {}", what, other, node));
}

bool PowerSwitch::is_running(const Agent& agent) const {
  const core::Core* core = world_.service(agent.node).core();
  return core != nullptr && core->config().incarnation.value == agent.incarnation &&
         newest_order_.at({agent.node, agent.is_test}) == agent.order;
}

void PowerSwitch::on_order(int node, const core::FenceOrder& order) {
  newest_order_[{node, order.is_test}] = order.id;
  if (order.id == 0) return;
  const core::Core& core = *world_.service(node).core();
  const NodeId victim = core::node_named(core.tree(), order.device.node);
  const Agent agent{node,
                    static_cast<int>(victim.value),
                    core.config().incarnation.value,
                    order.id,
                    core.tree().get(core::node_path(victim), core::node::Joins),
                    order.is_test};
  const bool is_off = order.action == core::FenceAction::off;
  if (is_off) check_order(agent);
  if (mode_ == "hangs") return;
  if (mode_ == "wrong-password") count_failed_login();
  const Duration takes = order.is_test ? Duration::milliseconds(mode_ == "slow" ? 8000 : 20)
                                       : up_to(mode_ == "slow" ? 15'000 : 300);
  world_.time().after(takes, [this, agent, is_off] {
    if (!is_running(agent)) return;
    if (mode_ == "fails" || mode_ == "wrong-password" || agent.victim > world_.nodes())
      return finish(agent, core::Power::unknown);
    if (mode_ == "always-off" || (is_off && mode_ == "ignores-off")) return finish(agent, core::Power::off);
    if (is_off) return send_off(agent);
    finish(agent, world_.machine(agent.victim).powered() ? core::Power::on : core::Power::off);
  });
}

// All nodes share one account. The two limits are usual for vCenter and for a directory service.
void PowerSwitch::count_failed_login() {
  const auto now = world_.time().now();
  if (!failed_logins_.empty() && now - failed_logins_.back() > Duration::seconds(1800))
    failed_logins_.clear();
  failed_logins_.push_back(now);
  const auto recent =
      std::ranges::count_if(failed_logins_, [&](auto at) { return now - at < Duration::seconds(180); });
  if (recent >= 5 || failed_logins_.size() >= 10)
    world_.fail("fencing: failed logins have locked the account");
}

void PowerSwitch::check_order(const Agent& agent) {
  const core::Core& core = *world_.service(agent.node).core();
  const core::Tree& tree = core.tree();
  const NodeId victim{static_cast<uint64_t>(agent.victim)};
  const auto require = [&](bool holds, const std::string& otherwise) {
    if (!holds)
      world_.fail(fmt::format("fencing: node {} fences node {} {}", agent.node, agent.victim, otherwise));
  };
  require(agent.node != agent.victim, "itself");
  require(world_.machine(agent.node).clock() < core.membership().lease_until(), "without a lease");
  require(core::fence_state_of(tree, victim) == core::fence_state::requested, "without a committed request");
  require(!core::in_maintenance(tree, victim), "in maintenance");
  const bool is_upgraded = tree.get("cluster", core::cluster::FunctionalLevel) >= 5;
  require(!is_upgraded || seen_on_.contains(agent.victim), "with a device that has never reported \"on\"");
  if (!core.membership().view().set().contains(victim)) return;
  for (const auto& name : tree.children("groups"))
    if (const auto group = core::failover::read_group(tree, name); group.owner == victim && !group.stuck()) {
      require(!group.moving(), fmt::format("while group '{}' is still moving away", name));
      for (const auto& resource : tree.resources_of(name))
        require(!is_upgraded || is_in(core::resource_state(tree, resource),
                                      std::array{core::ResourceState::offline, core::ResourceState::failed}),
                fmt::format("before resource '{}' has stopped", resource));
    }
}

// A stopped holdfastd cannot kill its agent.
void PowerSwitch::check_command(const Agent& agent) {
  const NodeHost& sender = world_.service(agent.node);
  const Duration reaction = Duration::milliseconds(250);
  if (!sender.responsive() || sender.stopped_from(world_.time().now(), reaction)) return;
  const core::Core& core = *sender.core();
  if (world_.machine(agent.node).clock() > core.membership().lease_until() + reaction)
    world_.fail(fmt::format("fencing: the agent of node {} outlives the lease", agent.node));
  if (core.tree().get(core::node_path(NodeId{static_cast<uint64_t>(agent.victim)}), core::node::Joins) !=
      agent.joins)
    world_.fail(
        fmt::format("fencing: node {} powers off a new incarnation of node {}", agent.node, agent.victim));
}

// The switch executes an accepted command even if the agent is killed.
void PowerSwitch::send_off(const Agent& agent) {
  check_command(agent);
  for (const auto& [sender, victim] : in_flight_)
    if (sender == agent.victim && victim == agent.node)
      world_.fail(fmt::format("fencing: nodes {} and {} power each other off", sender, victim));
  const auto command = in_flight_.emplace(agent.node, agent.victim);
  world_.time().after(up_to(mode_ == "slow" ? 4000 : 500), [this, agent, command] {
    in_flight_.erase(command);
    if (is_healed_) return finish(agent, core::Power::unknown);
    (void)world_.act(fmt::format("power-off {}", agent.victim));
    world_.time().after(up_to(1500), [this, agent] { finish(agent, core::Power::off); });
  });
}

void PowerSwitch::finish(const Agent& agent, core::Power power) {
  if (power == core::Power::on) seen_on_.insert(agent.victim);
  if (is_running(agent))
    world_.service(agent.node)
        .deliver(core::FenceAgentFinished{
            agent.order, power, power == core::Power::unknown ? "exits with status 1" : "", agent.is_test});
}

}  // namespace holdfast::sim
