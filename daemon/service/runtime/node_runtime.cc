#include "service/runtime/node_runtime.h"
#include "base/disk_identity.h"
#include "base/text/counted.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "iscsi/nvme/keys.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/state/node_maintenance.h"

#include <utility>

namespace holdfast {
namespace {

// A disk keeps the record of an unfinished takeover there.
void add_state_directory(const std::string& directory, monitor::ToMonitor* message) {
  const monitor::Order& order = message->order();
  if (order.action() != monitor::Order::ONLINE || order.type() != core::physical_disk::type_name) return;
  auto* parameter = message->mutable_order()->add_parameters();
  parameter->set_name("StateDirectory");
  parameter->set_value(directory);
}

}  // namespace

NodeRuntime::NodeRuntime(Supervisor& supervisor, Options options)
    : supervisor_(supervisor), config_(supervisor.config()), options_(std::move(options)) {
  core::Tree stored;
  core::CoreConfig c;
  c.archive = std::move(options_.replica);
  if (c.archive &&
      (!stored.load(c.archive->tree()) || stored.get("cluster", core::cluster::Id) != config_.cluster_id)) {
    c.archive.reset();
    stored = {};
  }
  c.was_in_maintenance = core::in_maintenance(stored, config_.node);
  c.cluster_id = config_.cluster_id;
  c.cluster_name = config_.cluster_name;
  c.node_name = config_.node_name;
  c.self = config_.node;
  c.incarnation = options_.incarnation;
  for (const auto& [id, node] : known_nodes(config_, stored)) c.peers[id] = node.name;
  for (const auto& network : config_.networks) c.networks.emplace_back(network.name, network.address);
  c.quorum_kind = config_.quorum.kind;
  c.quorum_device = config_.quorum.device;
  if (is_lun_url(c.quorum_device))  // CHAP secrets stay in the file
    c.quorum_device = "iscsi://" + std::string(without_login(c.quorum_device));
  c.witnesses = config_.quorum.witnesses;
  c.protection = options_.protection;
  c.has_watchdog = !config_.watchdog.device.empty();
  c.bulk_items = options_.bulk_items;
  core_ = std::make_unique<core::Core>(std::move(c));
  peers_.emplace(config_, core_->tree(), std::move(stored));
}

monitor::Hello NodeRuntime::monitor_hello() const {
  const core::Tree& tree = peers_->best_tree();
  monitor::Hello hello;
  hello.set_version_min(protocol_version_min);
  hello.set_version_max(protocol_version_max);
  hello.set_cluster_id(config_.cluster_id);
  hello.set_cluster_name(config_.cluster_name);
  hello.set_node_name(config_.node_name);
  hello.set_node_id(static_cast<uint32_t>(config_.node.value));
  hello.set_silence_ms(static_cast<uint32_t>(core::timing_from(tree).monitor_silence.ms()));
  hello.set_state_dir(config_.monitor_dir());
  hello.set_unsteered_clock(true);
  for (const auto& directory : config_.plugin_dirs) hello.add_plugin_dirs(directory);
  std::set<std::string> types;
  for (const auto& resource : tree.children("resources"))
    types.insert(tree.get(core::resource_path(resource), core::resource::Type));
  for (const auto& type : types) hello.add_expected_types(type);
  return hello;
}

void NodeRuntime::start(Ports ports, FailedStopsByDirectory left, std::vector<monitor::Handover> adopted) {
  MachinePort& machine = ports_.emplace(ports).machine;
  peers_->configure(ports.network);
  MonitorLinkConfig link{.state_dir = config_.monitor_dir(),
                         .hello = monitor_hello(),
                         .gate_descriptor = options_.gate_descriptor,
                         .watchdog = config_.watchdog.device,
                         .watchdog_s = config_.watchdog.timeout_s};
  link.hello.set_gate_token(options_.gate_token);
  MonitorPool::Handlers handlers{
      [this](core::Event event) { deliver(std::move(event)); },
      [&machine](const std::string& text) { machine.log(Priority::warning, text); },
      [&machine](const std::string& why) { machine.report_watchdog_problem(why); }};
  monitors_.emplace(ports.monitors, std::move(link), std::move(left), std::move(handlers));
  for (const auto& [resource, what] : monitors_->left())
    machine.log(Priority::error,
                fmt::format("Resource '{}' failed to stop during the cleanup at startup, and may still be "
                            "running: {}. Stop it by hand, or reboot this node",
                            resource, what));
  for (const auto& monitor : adopted)
    machine.log(Priority::notice,
                fmt::format("Adopted the running resource monitor with PID {} ({}) and its {}", monitor.pid(),
                            monitor.software(), counted(monitor.resources().size(), "resource")));
  watchdog_deferred_ = !monitors_->left().empty();
  monitors_->start(adopted);
  may_step_ = true;
  deliver(core::Started{monitors_->left(), supervisor_.stood_still(), std::move(adopted)});
}

void NodeRuntime::deliver(core::Event event) {
  if (over_) return;
  queue_.push_back(std::move(event));
  if (!std::exchange(may_step_, false)) return;
  for (; !queue_.empty() && !over_; queue_.pop_front()) step(queue_.front());
  may_step_ = true;
}

void NodeRuntime::step(core::Event& event) {
  last_step_ = uptime_now();
  ports_->observer.before_step(event);
  core::Output output = core_->step(event, last_step_, ports_->machine.wall_ms());
  ports_->observer.before_output(event, output);
  execute(output);
  if (watchdog_deferred_ && (core_->takes_part() || monitors_->left().empty())) {
    watchdog_deferred_ = false;
    monitors_->watch();
  }
  if (output.networks) change_networks(*output.networks);
  if (output.roster || output.nodes_changed || output.networks) peers_->configure(ports_->network);
  ports_->observer.after_step(event, output);
}

// The order is part of the core's contract: safety, LUN, messages, monitors, clients, timer, log.
void NodeRuntime::execute(core::Output& o) {
  NetworkPort& network = ports_->network;
  ClientPort& clients = ports_->clients;
  MachinePort& machine = ports_->machine;
  const auto alive = [this] {
    over_ = over_ || !ports_->observer.may_continue();
    return !over_;
  };
  const auto each = [&](auto& items, auto action) {
    for (auto& item : items)
      if (alive()) action(item);
  };
  if (o.gates) machine.set_gates(*o.gates);
  each(o.lun, [&](auto& op) {
    // A witness set proves the functional level to a node whose replica is lost or outdated.
    op.may_mark =
        op.kind == core::LunOp::Kind::preempt &&
        (core_->quorum().witnesses().is_active() ||
         peers_->best_tree().get("cluster", core::cluster::FunctionalLevel) >= nvme::level_of_marked_quorum);
    machine.execute(op);
  });
  if (o.witnesses && alive()) supervisor_.on_witnesses_changed(*o.witnesses);
  if (o.quorum_device && alive()) supervisor_.on_quorum_replaced(*o.quorum_device);
  if (o.roster && alive())
    if (const Status loaded = peers_->learn_roster(*o.roster); !loaded)
      machine.log(Priority::error, fmt::format("Cannot load the node list that another node sent: {}. If "
                                               "this node does not join, run: holdfast status",
                                               loaded.error().text()));
  if (o.new_epoch && alive()) network.set_epoch(*o.new_epoch);
  each(o.datagrams, [&](auto& datagram) { network.send_datagram(datagram.to, datagram.payload); });
  each(o.messages, [&](auto& message) { network.send_message(message.to, message.epoch, message.payload); });
  if (o.monitors && alive()) monitors_->run(*o.monitors);
  each(o.monitor, [&](auto& message) {
    add_state_directory(config_.state_dir, &message);
    monitors_->send(message);
  });
  each(o.files, [&](auto& order) { machine.keep_files(order); });
  for (const auto& order : o.fence)
    if (alive()) machine.fence(order);
  each(o.answers, [&](auto& answer) { clients.answer(answer.client, std::move(answer.response)); });
  if (o.set_aside && alive()) clients.set_aside(std::move(o.set_aside));
  // Questions must see the updates of this step.
  each(o.replica, [&](auto& write) { clients.write_replica(std::move(write)); });
  each(o.events, [&](auto& event) { clients.publish(std::move(event)); });
  each(o.questions, [&](auto& question) { clients.ask(std::move(question)); });
  each(o.plannings, [&](auto& planning) { clients.plan(std::move(planning)); });
  each(o.subscriptions, [&](auto& subscription) { clients.subscribe(std::move(subscription)); });
  if (alive()) machine.set_timer(o.next_deadline);
  each(o.trace, [&](auto& text) { machine.log(Priority::info, text); });
  each(o.monitor_log, [&](auto& line) {
    machine.log(std::clamp(static_cast<Priority>(line.priority()), Priority::error, Priority::info),
                (line.resource().empty() ? "monitor" : line.resource()) + ": " + line.text());
  });
  if (o.incarnation_ended && alive()) leave(*o.incarnation_ended);
}

void NodeRuntime::change_networks(const std::vector<core::NodeAddress>& addresses) {
  const core::Tree& tree = peers_->best_tree();
  const auto port =
      static_cast<uint16_t>(tree.number(core::node_path(config_.node), core::node::Port, default_port));
  std::string text;
  config_.networks.clear();
  for (const auto& [network, address] : addresses) {
    config_.networks.push_back({network, address, port});
    append_item(text, ", ", NetworkAddress{network, address}.text());
  }
  config_.peers.clear();
  for (auto& [id, peer] : known_nodes(config_, tree))
    if (id != config_.node) config_.peers.push_back(std::move(peer));
  ports_->machine.log(Priority::notice, fmt::format("This node now uses the networks {}", text));
  supervisor_.on_networks_changed(config_);
}

void NodeRuntime::leave(const core::IncarnationEnded& end) {
  over_ = true;
  ports_->machine.log(end.stop ? Priority::notice : Priority::warning,
                      fmt::format("This node left the cluster: {}", end.reason));
  if (end.hands_over) return supervisor_.on_ended(end);
  monitors_->shutdown([this, end] { supervisor_.on_ended(end); });
}

void NodeRuntime::on_unknown_peer(const NodeConfig::Peer& peer) {
  if (!ports_ || !peers_->add_unknown_peer(peer)) return;
  ports_->machine.log(Priority::notice,
                      fmt::format("Discovered node {}; requesting the node list from it", peer.name));
  peers_->configure(ports_->network);
}

}  // namespace holdfast
