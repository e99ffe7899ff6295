#include "simulation/world.h"

#include <algorithm>
#include <charconv>
#include <sstream>
#include <utility>

#include "base/time/lifetimes.h"
#include "iscsi/block/named_disks.h"
#include "iscsi/nvme/keys.h"
#include "model/lun/layout.h"
#include "model/properties/bounds.h"
#include "model/state/disks.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"
#include "simulation/client.h"
#include "simulation/cluster_image.h"

namespace holdfast::sim {
namespace {

constexpr uint64_t data_disk_bytes = 1024 * 1024;
constexpr Duration tick_pace = Duration::milliseconds(100);
constexpr std::string_view address_prefix = "address ";  // of what a machine is active with
// After a resume: one lifetime of an address.
constexpr Duration excuse = address_lifetime_default + address_lifetime_slack;
constexpr int64_t stale_after_ticks = 20;

std::string number(int64_t n) {
  return std::to_string(n);
}

}  // namespace

World::World(const WorldConfig& config)
    : config_(config),
      random_(config.seed),
      checker_(time_, config.nodes),
      agents_([this](int node) { return machine(node).boots(); }),
      conformance_(config.conformance, [this](const std::string& why) { checker_.broken(why); }) {
  make_quorum(quorum_, random_.next());
  make_quorum(second_quorum_, ~config.seed);
  spare_ = std::make_unique<Target>(time_, config.seed, core::quorum_lun_bytes_min, config.kind, "6100");
  spare_->lun.on_landed = [this](const LogicalUnit::Write&) {
    checker_.broken("I3: the quorum was written to a data disk");
  };
  format_cluster(quorum_.target->lun, config.nodes - config.spares, config.networks, config.full_log,
                 config.level);
  if (!config.kind.has_reset) reserve_if_idle(*quorum_.target);  // as 'holdfast cluster create' does
  for (int d = 1; d <= config.disks; ++d) {
    auto disk = std::make_unique<Target>(time_, random_.next(), data_disk_bytes,
                                         config.disk_kind.value_or(config.kind), "600" + number(d));
    disk->lun.on_landed = [this, t = disk.get()](const LogicalUnit::Write& write) {
      int node = 0;  // "node generation"
      uint64_t generation = 0;
      const char* end = write.by.data() + write.by.size();
      const auto first = std::from_chars(write.by.data(), end, node);
      if (first.ptr != end) std::from_chars(first.ptr + 1, end, generation);
      checker_.landed(t, node, generation);
    };
    disks_.push_back(std::move(disk));
  }
  checker_.epoch_on_lun = [this] {
    uint64_t newest = 0;
    for (const auto& [ballot, vote] : votes_) newest = std::max(newest, std::get<0>(vote));
    for (const Quorum* quorum : quorums_) {
      const auto head = core::decode_superblocks(quorum->target->lun.peek(0, core::head_bytes));
      if (head.valid) newest = std::max(newest, head.superblock.epoch());
    }
    return newest;
  };
  network_ = std::make_unique<Network>(time_, random_.next(), config.nodes, config.networks);
  std::set<int> known;
  for (int id = 1; id <= config.nodes; ++id) known.insert(id);
  machines_.resize(1);
  services_.resize(1);
  for (int id = 1; id <= config.nodes; ++id) {
    machines_.push_back(std::make_unique<Machine>(time_, static_cast<Witness&>(*this), random_.next(), id));
    services_.push_back(std::make_unique<NodeHost>(
        time_, *machines_.back(), *network_,
        [this](const std::string& device) -> Target& {
          if (device == "/dev/spare") return *spare_;
          const Quorum* named = quorum_named(device);
          return *(named == nullptr ? quorum_ : *named).target;
        },
        static_cast<Dependencies&>(*this), static_cast<ServiceObserver&>(*this), resource_faults_,
        config.known.count(id) ? config.known.at(id) : known));
    services_.back()->use_gates(config.gates);
    services_.back()->set_bulk_items(config.bulk_items);
    services_.back()->use_kernel_quorum(config.kernel_quorum);
    services_.back()->use_quorum_paths(static_cast<uint32_t>(config.quorum_paths));
    machines_.back()->on_resume = [this, id] { services_[static_cast<size_t>(id)]->machine_resumed(); };
  }
  if (config.watchdogs >= 0) power_switch_.emplace(*this, config.seed);
  for (int id = 1; power_switch_ && id <= config.nodes; ++id) {
    service(id).use_watchdog_device(id <= config.watchdogs);
    service(id).on_fence_order = [this, id](const auto& order) { power_switch_->on_order(id, order); };
  }
  if (config.client_network >= 0)
    uplinks_.emplace(
        time_, *network_, [this](int node) -> NodeHost& { return service(node); }, config.nodes,
        config.client_network, config.seed);
  for (int id = 1; id <= config.nodes; ++id) machine(id).has_uplink = uplinks_.has_value();
  if (config.has_witnesses) make_witnesses();
  tick();
}

World::~World() = default;

void World::make_quorum(Quorum& quorum, uint64_t seed) {
  quorum.target = std::make_unique<Target>(time_, seed, core::quorum_lun_bytes_min, config_.kind, "6000");
  quorum.target->lun.on_landed = [this, &quorum](const LogicalUnit::Write& write) {
    if (damaged_) return;  // what went astray is nobody's
    if (auto why = quorum.watch.landed(write); !why.empty()) checker_.broken(why);
    if (config_.has_witnesses && write.offset_bytes < core::disk_heartbeat_offset_bytes) check_vote(quorum);
  };
  quorums_.push_back(&quorum);
}

bool World::reserve_if_idle(Target& target) {
  if (!target.lun.holder_key().is_none() || !target.lun.flying().empty()) return false;
  const bool quorum = is_quorum(target);
  const bool nvme_disk = !quorum && target.lun.kind().is_nvme();
  const auto idle = ReservationKey::make(cluster_tag("c1"), 0, NodeId{1});
  target.lun.reserve_idle(nvme_disk ? nvme::with_writes(idle, nvme::Writes::none) : idle,
                          quorum || nvme_disk ? scsi::ReservationType::write_exclusive
                                              : scsi::ReservationType::write_exclusive_registrants_only);
  return true;
}

void World::tick() {
  // On storage without a reset, the administrator reserves each LUN that has lost its reservation.
  const bool lacks_reset = !config_.kind.has_reset || !config_.disk_kind.value_or(config_.kind).has_reset;
  if (lacks_reset && (config_.reserves_by_itself || healed_) && random_.below(stale_after_ticks) == 0) {
    for (Quorum* quorum : quorums_)
      if (!config_.kind.has_reset) reserve_if_idle(*quorum->target);
    for (auto& disk : disks_)
      if (disk->boots() > 0 && !disk->lun.kind().has_reset) reserve_if_idle(*disk);
    confirm_stuck_disks();
  }
  network_->tick();
  if (random_.below(stale_after_ticks) == 0) {
    for (Quorum* quorum : quorums_) quorum->target->remember();
    for (auto& disk : disks_) disk->remember();
  }
  time_.after(tick_pace, [this] { tick(); });
}

void World::run(Duration d) {
  time_.run_until(time_.now() + d, checker_.failed());
}

bool World::run_until(const std::function<bool()>& condition, Duration limit) {
  const Instant end = time_.now() + limit;
  while (time_.now() < end && !checker_.failed()) {
    if (condition()) return true;
    run(Duration::milliseconds(20));
  }
  return condition();
}

// --- what the parts tell ---

bool World::slept(int node, Duration lately) const {
  const Machine& m = *machines_[static_cast<size_t>(node)];
  return m.paused() || (!m.resumed_at().is_never() && time_.now() - m.resumed_at() < lately);
}

// It slept in a maintenance, which so lasts longer for it than the others think, unless they have heard of it
// since.
bool World::overdue(int node) const {
  const auto slept = slept_in_maintenance_.find(node);
  return slept != slept_in_maintenance_.end() &&
         machines_[static_cast<size_t>(node)]->clock() < slept->second + excuse;
}

// Its machine slept, and nothing told it since what became of the others: its service had no time to find
// out, or the owner of its view has not reached the quorum LUN.
bool World::unaware(int node) const {
  const Machine& m = *machines_[static_cast<size_t>(node)];
  const NodeHost& own = *services_[static_cast<size_t>(node)];
  if (slept(node, excuse) || overdue(node)) return true;
  if (m.resumed_at().is_never()) return false;
  if (own.stopped_from(m.resumed_at() + excuse, excuse)) return true;
  if (!own.running() || own.core() == nullptr) return false;
  const auto owner = static_cast<size_t>(own.core()->membership().view().owner.value);
  if (owner == 0 || owner >= services_.size() || !services_[owner]->running()) return false;
  const core::Core* holder = services_[owner]->core();
  const Instant woke = machines_[owner]->clock() - (time_.now() - m.resumed_at());
  return holder != nullptr && holder->quorum().proven_at() < woke;
}

void World::active_changed(int node, const std::string& what, bool active) {
  const Machine& m = *machines_[static_cast<size_t>(node)];
  if (on_activity) on_activity();
  if (active && power_switch_) power_switch_->check_start(node, what);
  if (what.ends_with(agent_suffix)) {
    if (!active && !m.paused()) return agents_.ends(what, node);
    const int other = active ? agents_.begins(what, node) : 0;
    if (other != 0)
      checker_.broken("I3: node " + number(node) + " starts " + what + ", which member " + number(other) +
                      " still runs");
    return;
  }
  const bool excused = unaware(node);
  if (what.starts_with(address_prefix)) {
    if (!active)
      taken_unheard_[what].erase(node);
    else if (!excused)
      judge_taking(node, what.substr(address_prefix.size()), taken_unheard_[what]);
  }
  checker_.active(what, node, active, excused);
  if (active && excused) excuse_ends(node, what, m.resumed_at());
}

// Nobody can know of an answer that no network carries. Who took an address that way has it rightly, and
// gives it back to itself after a hold, though the networks may carry again what the kernel of a dead node
// still answers.
void World::judge_taking(int node, const std::string& address, TakenFrom& unheard) {
  for (int other = 1; other <= config_.nodes; ++other) {
    if (other == node || !machine(other).answers_for(address) || slept(other, excuse) || overdue(other))
      continue;
    if (!hears_answer(address, node, other))
      unheard[other].insert(node);
    else if (unheard[other].count(node) == 0)
      checker_.broken("I3: node " + number(node) + " takes address " + address + ", for which node " +
                      number(other) + " still answers");
  }
}

// A machine whose clock stood still learns only from the others or from the quorum LUN that it was removed:
// while its view reaches neither, it may go on. Then its lease has to end, and the lifetime of an address
// that nobody can withdraw.
void World::excuse_ends(int node, const std::string& what, Instant resumed_at) {
  Duration lease = Duration::seconds(10);  // what its monitor was granted when its service died
  if (const core::Core* own = service(node).core())
    lease = std::max(core::takeover_wait(own->membership().timing()),
                     own->membership().lease_until() - machine(node).clock());
  time_.after(lease + excuse, [this, node, what, resumed_at] {
    const Machine& m = machine(node);
    if (!m.is_active(what) || m.resumed_at() != resumed_at) return;
    if (overdue(node)) return excuse_ends(node, what, resumed_at);
    if (const core::Core* own = service(node).core(); own != nullptr && service(node).running()) {
      const int owner = static_cast<int>(own->membership().view().owner.value);
      const core::Core* holder = valid(owner) && service(owner).running() ? service(owner).core() : nullptr;
      if (holder == nullptr || holder->quorum().degraded() || !holder->quorum().reaches() || unaware(owner))
        return excuse_ends(node, what, resumed_at);
    }
    checker_.excuse_ends(what, node);
  });
}

// Gates. What a node's own core knows comes first; then what the others may rely on once their guard is over,
// whatever became of that node's programs. A machine that was paused has a clock that stood still; when
// nobody of its view was awake, only the quorum LUN can tell it that it was removed.
void World::write_passed(int node) {
  const Machine& writer = machine(node);
  if (const core::Core* own = service(node).core();
      own != nullptr && service(node).running() && writer.clock() >= service(node).prolonged_until()) {
    const core::Membership& m = own->membership();
    if (m.phase() != core::Phase::member)
      checker_.broken("gates: a write of node " + number(node) + " passed its gate while it is in phase " +
                      core::to_string(m.phase()));
    else if (m.lease_until() <= writer.clock())
      checker_.broken("gates: a write of node " + number(node) + " passed its gate after its lease");
  }
  bool nobody_awake = false;
  Duration own_lease;  // its timing may be an older one
  if (const core::Core* own = service(node).core()) {
    const core::Membership& m = own->membership();
    own_lease = core::takeover_wait(m.timing());
    nobody_awake = !m.view().members.empty();
    for (NodeId id : m.view().set())
      nobody_awake = nobody_awake && slept(static_cast<int>(id.value), core::forming_wait(m.timing()));
  }
  for (int id = 1; id <= config_.nodes; ++id) {
    const core::Core* other = id == node || !service(id).running() ? nullptr : service(id).core();
    // Before the view has recovered nothing is taken over, and a change of the timing may still come.
    if (other == nullptr || !other->updates().ready() ||
        other->membership().view().epoch.value != checker_.newest_epoch())
      continue;
    const core::Phase phase = other->membership().phase();
    if (phase != core::Phase::member && phase != core::Phase::regroup) continue;
    const core::Membership& m = other->membership();
    const Duration lease = std::max(own_lease, core::takeover_wait(m.timing()));
    if (m.view().set().contains(NodeId{static_cast<uint64_t>(node)}) || slept(node, lease * 2) ||
        nobody_awake || writer.clock() < slept_lease_[node] || overdue(node) ||
        core::in_maintenance(other->tree(), NodeId{static_cast<uint64_t>(node)}))
      continue;
    if (machine(id).clock() >= m.guard_until())
      checker_.broken("gates: a write of node " + number(node) + " passed its gate, while node " +
                      number(id) + " is in view " + m.view().text() + " and its guard is over");
  }
}

// Each node has scanned its disks in another order. Empty: there is no such disk.
std::string World::identity_of(const std::string& device, int node) const {
  if (device.starts_with("naa.")) return device;
  const std::string_view prefix = "/dev/sd";
  if (!device.starts_with(prefix) || device.size() != prefix.size() + 1 || device.back() < 'a') return "";
  const size_t order = static_cast<size_t>(device.back() - 'a') + static_cast<size_t>(node);
  return "naa.600" + std::to_string(order % disks_.size() + 1);
}

Target* World::find_disk(const std::string& device, int node) {
  const std::string identity = identity_of(device, node);
  if (identity == "naa.6100") return spare_.get();
  for (size_t d = 0; d < disks_.size(); ++d)
    if (identity == "naa.600" + std::to_string(d + 1)) return disks_[d].get();
  return nullptr;
}

// The first two disks have an empty array.
MdKernel& World::md_kernel(int node) {
  if (mirror_disks_.images.empty() && disks_.size() >= 2) mirror_disks_.format(*disks_[0], *disks_[1]);
  if (!machine(node).md) machine(node).md = std::make_shared<MdKernel>(time_, machine(node), mirror_disks_);
  return *machine(node).md;
}

bool World::hears_answer(const std::string& address, int asking, int other) const {
  if (other == asking || !machines_[static_cast<size_t>(other)]->answers_for(address)) return false;
  for (int network = 0; network < config_.networks; ++network)
    if (!network_->line(other, asking, network).cut && !network_->line(asking, other, network).cut)
      return true;
  return false;
}

bool World::somebody_answers_for(const std::string& address, int asking) {
  for (int id = 1; id <= config_.nodes; ++id)
    if (hears_answer(address, asking, id)) return true;
  return false;
}

void World::disk_acquired(Target& target, int node, const std::string& resource, uint64_t generation) {
  std::string& before = disk_of_[&target];
  const core::Core* core = service(node).core();
  // The previous resource must be deleted, or have got another disk.
  const auto has_given_up = [&](const core::Tree& tree) {
    const std::string disk = core::disk_of(tree, before);
    return !tree.exists("resources/" + before) || (!disk.empty() && find_disk(disk, node) != &target);
  };
  if (!before.empty() && before != resource && core != nullptr && !has_given_up(core->tree()))
    checker_.broken("I3: node " + number(node) + " acquired the disk of '" + before + "' for '" + resource +
                    "'");
  before = resource;
  if (core != nullptr) {
    const std::string group = core->tree().get(core::resource_path(resource), core::resource::Group);
    // A group that is created again counts its generations from 1, and KeyOffset keeps its keys growing.
    const std::string series =
        group + "/" +
        std::to_string(core->tree().get(core::resource_path(resource), core::resource::KeyOffset));
    const std::string previous = group.empty() ? "" : std::exchange(group_of_disk_[&target], series);
    if (!previous.empty() && previous != series) checker_.changed_group(&target);
  }
  if (target.lun.kind().is_nvme() && target.boots() == 0 && !target.lun.flying().empty())
    checker_.broken("I3: node " + number(node) + " acquired an NVMe disk while a write is in flight");
  // Who is a member beside the new owner has ended it before; only the removed are fenced, and what they
  // bring along when they come back.
  if (const core::Core* owner = service(node).core())
    for (int other = 1; other <= config_.nodes; ++other) {
      const core::Core* core = other == node || !service(other).running() ? nullptr : service(other).core();
      if (core != nullptr && core->membership().phase() == core::Phase::member &&
          core->membership().view().epoch == owner->membership().view().epoch &&
          machine(other).mounted(target) && !service(other).left_mounted(target))
        checker_.broken("I3: node " + number(node) + " acquired a disk that member " + number(other) +
                        " still has mounted");
    }
  checker_.acquired(&target, node, machine(node).boots(), generation);
}

void World::after_step(int node) {
  const core::Core* core = services_[static_cast<size_t>(node)]->core();
  if (core == nullptr) return;
  checker_.after_step(node, *core);
  const core::Membership& m = core->membership();
  if (m.phase() == core::Phase::member && m.view().epoch.value == checker_.newest_epoch())
    agents_.newest_view(m.view().set());
}

void World::before_step(int node, const core::Event& event) {
  conformance_.hears(node, event, *services_[static_cast<size_t>(node)]->core());
}

void World::stepped(int node, const core::Event& event, const core::Output& output) {
  if (output.new_epoch) check_win(node, *service(node).core());
  conformance_.stepped(node, event, output, *services_[static_cast<size_t>(node)]->core());
}

void World::committed(int node, const core::Output::ReplicaWrite& write) {
  if (write.news && write.update) {
    std::multiset<std::string> changes;
    for (const auto& change : write.update->transaction().changes())
      changes.insert(change.SerializeAsString());
    for (const auto& change : changes) add_to_digest(change);
  }
  const core::Core& core = *services_[static_cast<size_t>(node)]->core();
  checker_.committed(node, core, write);
  // The log tells of earlier lives, too.
  if (!write.update || write.update->origin_incarnation() != core.membership().incarnation().value) return;
  for (const auto& change : write.update->transaction().changes())
    if (change.name() == "ReleasedGeneration" && change.kind() == tree::Change::SET_VALUE &&
        core.tree().number(change.key(), "Owner") == static_cast<uint64_t>(node))
      check_released(node, core.tree(), change.key().substr(change.key().find('/') + 1));
}

// R7: who gives a group up has nothing of it left, not even what only waits to be ended.
void World::check_released(int node, const core::Tree& tree, const std::string& group) {
  for (const auto& resource : tree.children("resources")) {
    const std::string path = "resources/" + resource;
    if (tree.text(path, "Group") != group) continue;
    Target* disk = find_disk(core::disk_of(tree, resource), node);
    if (machine(node).runs(resource) || (disk != nullptr && machine(node).mounted(*disk)))
      checker_.broken("R7: node " + number(node) + " releases group '" + group +
                      "', and still has something of '" + resource + "'");
  }
}

void World::answered(uint64_t client, const api::Response& response) {
  api::Response stable = response;
  stable.clear_tree();  // A map has no fixed order.
  if (stable.has_status()) {
    stable.mutable_status()->clear_software();
    for (auto& node : *stable.mutable_status()->mutable_nodes()) node.clear_software();
  }
  add_to_digest(stable.SerializeAsString());
  if (on_answer) on_answer(client, response);
  auto it = asked_.find(client);
  if (it == asked_.end()) return;
  if (it->second.update && response.error() == 0) {
    acked_[it->second.key] = response.sequence();
    ++acknowledged_;
    uint64_t& told = told_[it->second.node];
    told = std::max(told, response.sequence());
  }
  if (response.has_tree() && response.sequence() < it->second.told && !damaged_)
    checker_.broken("I2: node " + number(it->second.node) + " shows its database as of update " +
                    number(static_cast<int64_t>(response.sequence())) +
                    ", after it had acknowledged update " + number(static_cast<int64_t>(it->second.told)));
  say("answer to " + it->second.key + ": " +
      (response.error() == 0 ? "done" : response.message() + " (" + response.hint() + ")"));
  asked_.erase(it);
}

void World::monitor_stands_still(int node, bool swept) {
  // A cleanup that outlasts the lease is a documented limit of I3 (docs/concepts/fencing.md).
  constexpr Duration cleanup_max = Duration::milliseconds(110);
  const core::Core* own = service(node).core();
  const bool is_late =
      own != nullptr && own->membership().lease_until() < machine(node).clock() + cleanup_max;
  checker_.nobody_attends(node, swept && !is_late ? address_prefix : "");
}

// It judges the lease before anything else, and what it holds then is held a moment later.
void World::monitor_goes_on(int node) {
  checker_.somebody_comes(node);
  time_.after(Duration::milliseconds(50), [this, node] {
    if (!service(node).monitor_stands_still()) checker_.somebody_attends(node);
  });
}

void World::said(int node, const std::string& text) {
  if (!damaged_ && text.find("the replica of this node is unusable") != std::string::npos)
    checker_.broken("I2: node " + number(node) + ", though no medium lost anything: " + text);
  say("n" + std::to_string(node) + " " + text);
}

void World::add_to_digest(std::string_view bytes) {
  digest_ = (digest_ ^ std::hash<std::string_view>()(bytes)) * 1099511628211ULL;
}

void World::say(const std::string& text) {
  const int64_t at = (time_.now() - Instant{1'000'000'000'000}).us();
  add_to_digest(text);
  add_to_digest({reinterpret_cast<const char*>(&at), sizeof at});
  if (on_trace) on_trace(text);
  if (config_.keep_log) log_.push_back(number(at) + " " + text);
  if (config_.live) fprintf(stderr, "%s %s\n", number(at).c_str(), text.c_str());
}

// --- what fate and administrators do ---

bool World::act(const std::string& line) {
  std::istringstream words(line);
  std::string verb;
  words >> verb;
  say("> " + line);
  if (config_.has_witnesses && act_on_witnesses(line)) return true;
  return act_on_node(verb, words) || act_on_network(verb, words) || act_on_disk(verb, words) ||
         (uplinks_ && uplinks_->act(verb, words)) || (power_switch_ && power_switch_->act(verb, words)) ||
         act_as_administrator(verb, words);
}

bool World::act_on_node(const std::string& verb, std::istream& words) {
  static const std::set<std::string> verbs = {
      "start",    "kill",         "kill-all",  "kill-monitor", "power-off", "power-on", "stop",
      "starve",   "pause",        "die-after", "forget",       "drift",     "wall",     "break",
      "shutdown", "stop-monitor", "panic",     "pause-after",  "steer",     "reload",   "restart"};
  if (!verbs.count(verb)) return false;
  int node = 0;
  int64_t amount = 0;
  words >> node;
  words >> amount;
  if (!valid(node)) return false;
  NodeHost& s = service(node);
  Machine& m = machine(node);
  const Duration time = Duration::milliseconds(amount);
  const auto pause = [this, &m, &s](Duration asleep) {
    if (!m.powered() || m.paused()) return false;
    if (s.core() != nullptr) slept_lease_[m.id] = s.core()->membership().lease_until();
    if (s.prolonged_until() > m.clock()) slept_in_maintenance_[m.id] = s.prolonged_until();
    m.pause();
    time_.after(asleep, [&m] { m.resume(); });
    return true;
  };
  if (verb == "start") {
    s.start();
  } else if (verb == "kill") {
    s.kill(false);
  } else if (verb == "kill-all") {
    s.kill(true);
  } else if (verb == "kill-monitor") {
    s.kill_monitor();
  } else if (verb == "power-off" || verb == "panic") {
    if (verb == "panic") s.last_gasp();
    s.power_lost();
    m.power_off();
    if (Quorum* witness = quorum_named("node:n" + number(node)))
      witness->target->restart(Target::Memory::kept);
  } else if (verb == "power-on") {
    m.power_on();
  } else if (verb == "stop") {
    s.stop();
    time_.after(time, [&s] { s.resume(); });
  } else if (verb == "stop-monitor") {
    return s.stop_monitor(time);
  } else if (verb == "starve") {
    s.starve(time);
  } else if (verb == "pause") {
    return pause(time);
  } else if (verb == "pause-after") {
    int64_t asleep_ms = 0;
    words >> asleep_ms;
    s.after_orders(static_cast<int>(amount),
                   [pause, asleep_ms] { pause(Duration::milliseconds(asleep_ms)); });
  } else if (verb == "die-after") {
    s.die_after(static_cast<int>(amount));
  } else if (verb == "forget") {
    s.forget_replica();
  } else if (verb == "drift") {
    if (!m.paused()) m.set_drift(amount);
  } else if (verb == "reload") {  // of all units, as logrotate does
    // A reload must leave suspended programs suspended, so nothing changes.
  } else if (verb == "steer") {  // its kernel's clock, by so many thousandths
    if (!m.paused()) m.steer(amount);
  } else if (verb == "wall") {
    m.wall_offset_ms = static_cast<uint64_t>(static_cast<int64_t>(m.wall_offset_ms) + amount);
  } else if (verb == "break") {
    return s.break_one(static_cast<uint64_t>(amount));
  } else {
    s.ask_to_stop(verb == "restart");
  }
  return true;
}

bool World::act_on_network(const std::string& verb, std::istream& words) {
  auto lines = [&](auto change) {
    for (int a = 1; a <= config_.nodes; ++a)
      for (int b = 1; b <= config_.nodes; ++b)
        for (int network = 0; a != b && network < config_.networks; ++network)
          change(a, b, network, network_->line(a, b, network));
  };
  if (verb == "partition") {  // 1,2|3: parts that do not hear each other
    std::string text;
    words >> text;
    std::map<int, int> part;
    int at = 0;
    std::istringstream parts(text);
    for (std::string p; std::getline(parts, p, '|'); ++at) {
      std::istringstream ids(p);
      for (std::string id; std::getline(ids, id, ',');) part[atoi(id.c_str())] = at;
    }
    lines([&](int a, int b, int, Line& l) { l.cut = part[a] != part[b]; });
  } else if (verb == "cut" || verb == "mend") {  // FROM TO NETWORK|all: one direction
    int from = 0, to = 0;
    std::string which;
    words >> from >> to >> which;
    lines([&](int a, int b, int network, Line& l) {
      if (a == from && b == to && (which == "all" || which == std::to_string(network))) l.cut = verb == "cut";
    });
  } else if (verb == "heal-network") {
    lines([&](int, int, int, Line& l) { l = Line{}; });
  } else if (verb == "loss") {  // PERCENT LATE DUPLICATE, everywhere
    int loss = 0, late = 0, twice = 0;
    words >> loss >> late >> twice;
    lines([&](int, int, int, Line& l) {
      l.loss_percent = loss;
      l.late_percent = late;
      l.duplicate_percent = twice;
    });
  } else if (verb == "delay") {  // FROM TO MAX_US [MIN_US]
    int from = 0, to = 0;
    int64_t max_us = 0, min_us = 0;
    words >> from >> to >> max_us >> min_us;
    lines([&](int a, int b, int, Line& l) {
      if (a != from || b != to) return;
      l.delay_min = std::max(Line().delay_min, Duration::microseconds(min_us));
      l.delay_max = std::max(l.delay_min, Duration::microseconds(max_us));
    });
  } else if (verb == "clog") {  // FROM TO MS
    int from = 0, to = 0;
    int64_t ms = 0;
    words >> from >> to >> ms;
    lines([&](int a, int b, int, Line& l) {
      if (a == from && b == to) l.clogged_until = time_.now() + Duration::milliseconds(ms);
    });
  } else if (verb == "replay") {  // FROM TO: what was recorded is sent again
    int from = 0, to = 0;
    words >> from >> to;
    if (!valid(from) || !valid(to) || from == to) return false;
    network_->replay(from, to);
  } else if (verb == "reset-session") {
    int a = 0, b = 0;
    words >> a >> b;
    if (!valid(a) || !valid(b) || a == b) return false;
    network_->break_session(a, b);
  } else {
    return false;
  }
  return true;
}

Target* World::target(const std::string& name) {
  if (name == "quorum") {  // wherever it lies
    const auto head = [](const auto& lun) {
      return core::decode_superblocks(lun.target->lun.peek(0, core::head_bytes)).superblock;
    };
    const disk::Superblock first = head(quorum_);
    const bool counts = first.created_wall_ms() >= head(second_quorum_).created_wall_ms() &&
                        first.moved_to().empty() &&
                        (first.copy_of().empty() || !head(second_quorum_).moved_to().empty());
    return (counts ? quorum_ : second_quorum_).target.get();
  }
  if (Quorum* named = quorum_named(name)) return named->target.get();
  if (name == "quorum-1") return quorum_.target.get();
  if (name == "quorum-2") return second_quorum_.target.get();
  const int d = atoi(name.c_str());
  return d >= 1 && d <= config_.disks ? disks_[static_cast<size_t>(d - 1)].get() : nullptr;
}

bool World::act_on_disk(const std::string& verb, std::istream& words) {
  if (verb == "resources") {  // FAIL SLOW HANG LIE, in thousandths
    words >> resource_faults_.fail_permille >> resource_faults_.slow_permille >>
        resource_faults_.hang_permille >> resource_faults_.lie_permille;
    return true;
  }
  static const std::set<std::string> verbs = {
      "freeze",     "remember", "restart-target", "lun-cut",      "lun-mend", "path-cut",    "path-mend",
      "lun-faults", "damage",   "lose-reset",     "stall-writes", "reserve",  "slow-writes", "cut-write"};
  if (!verbs.count(verb)) return false;
  std::string name;
  words >> name;
  Target* t = target(name);
  if (t == nullptr) return false;
  if (verb == "freeze") {  // TARGET MS
    int64_t ms = 0;
    words >> ms;
    if (t->frozen()) return false;
    t->freeze();
    time_.after(Duration::milliseconds(ms), [t] { t->thaw(); });
  } else if (verb == "reserve") {  // TARGET: the administrator runs 'holdfast disk reserve'
    return reserve_if_idle(*t) || confirm_if_idle(*t);
  } else if (verb == "slow-writes") {  // TARGET MS: each write stays in flight for that time
    int64_t ms = 0;
    words >> ms;
    t->faults.landing_min = t->faults.landing_max = Duration::milliseconds(ms);
  } else if (verb == "remember") {  // TARGET: with this memory it comes back from a stale restart
    t->remember(true);
  } else if (verb == "restart-target") {  // TARGET kept|forgotten|stale [writes]: what is in flight survives
    std::string memory, writes;
    words >> memory >> writes;
    if (memory != "kept") {
      checker_.nobody_guards(t);
      excuse_checked_writes(*t);
    }
    t->restart(memory == "kept"    ? Target::Memory::kept
               : memory == "stale" ? Target::Memory::stale
                                   : Target::Memory::forgotten,
               writes == "writes");
  } else if (verb == "lun-cut" || verb == "lun-mend") {  // TARGET NODE
    int node = 0;
    words >> node;
    if (!valid(node)) return false;
    if (verb == "lun-cut")
      t->cut.insert(node);
    else
      t->cut.erase(node);
  } else if (verb == "path-cut" || verb == "path-mend") {  // TARGET PATH NODE|all
    uint32_t path = 0;
    std::string who;
    words >> path >> who;
    for (int node = 1; node <= config_.nodes; ++node) {
      if (who != "all" && who != std::to_string(node)) continue;
      if (verb == "path-cut")
        t->cut_paths.emplace(node, path);
      else
        t->cut_paths.erase({node, path});
    }
  } else if (verb == "stall-writes") {  // TARGET NODE MS
    int node = 0, stall_ms = 0;
    words >> node >> stall_ms;
    if (!valid(node)) return false;
    machine(node).stall_writes(*t, Duration::milliseconds(stall_ms));
  } else if (verb == "cut-write") {  // TARGET MS: the target waits that long for the rest of a write
    int64_t ms = 0;
    words >> ms;
    t->await_write(Duration::milliseconds(ms));
  } else if (verb == "lose-reset") {  // TARGET: the answer to the next one
    t->faults.lose_reset = true;
  } else if (verb == "damage") {  // TARGET rot|lose|misdirect: once, and to one write
    std::string what;
    words >> what;
    if (t == quorum_.target.get() || t == second_quorum_.target.get()) accept_data_loss();
    if (what == "rot")
      t->rot();
    else
      (what == "lose" ? t->faults.lose_next : t->faults.misdirect_next) = true;
  } else {                       // TARGET LOST SLOW LATE ODD, in thousandths
    t->faults.odd_permille = 0;  // may be left out
    words >> t->faults.lost_answer_permille >> t->faults.slow_permille >> t->faults.late_permille >>
        t->faults.odd_permille;
  }
  return true;
}

void World::ask(int node, api::Command command) {
  core::ApiRequested r;
  r.client = next_client_++;
  asked_[r.client] = {"command"};
  r.asker.administrator = true;
  r.who = "administrator";
  r.request.set_id(1);
  r.request.set_version_min(1);
  r.request.set_version_max(9);
  *r.request.mutable_command() = std::move(command);
  // As the service does for clients of its machine.
  disk::visit_named_disks(&r.request, [&](api::Property* named) {
    if (auto identity = identity_of(named->value(), node); !identity.empty())
      named->set_disk(std::move(identity));
    else
      named->set_no_disk("there is no such disk");
  });
  service(node).deliver(r);
}

uint64_t World::request(int node, api::Request request) {
  core::ApiRequested r;
  r.client = next_client_++;
  r.asker.administrator = true;
  r.request = std::move(request);
  r.request.set_id(1);
  r.request.set_version_min(1);
  r.request.set_version_max(9);
  service(node).deliver(r);
  return r.client;
}

void World::transact(int node, const std::string& answer_key, bool counts, core::Transaction transaction) {
  asked_[next_client_] = {answer_key, counts, node};
  api::Request request;
  *request.mutable_transact()->mutable_transaction() = std::move(transaction);
  this->request(node, std::move(request));
}

void World::ask_update(int node) {
  const std::string key = "u/" + number(static_cast<int64_t>(next_update_++));
  transact(node, key, true, core::Edit().set(key, "v", "x").done());
}

void World::try_something(int node, Random& random) {
  const core::Core* core = service(node).core();
  if (core == nullptr || service(node).stopped()) return;
  core::ApiRequested r;
  r.client = next_client_++;
  asked_[r.client] = {"somebody", false, node, told_[node]};
  r.asker.administrator = random.chance(97);
  r.who = "somebody";
  r.request = random_request(random, core->tree());
  const uint64_t client = r.client;
  service(node).deliver(r);
  if (random.chance(15)) service(node).deliver(core::ApiClosed{client});
  if (random.chance(10))
    service(node).deliver(core::LoadSampled{static_cast<uint32_t>(random.below(101)),
                                            static_cast<uint32_t>(random.below(101))});
  // Twice, or it is taken for a flicker.
  if (random.chance(5) && service(node).core()) {
    core::ReadinessChecked seen;
    for (const auto& name : service(node).core()->tree().children("resources"))
      if (random.chance(20)) seen.readiness_problems.push_back({name, "lacks it"});
    machine(node).invented_problems = seen.readiness_problems;
    service(node).deliver(seen);
    service(node).deliver(seen);
  }
  if (random.chance(5) && service(node).core())
    service(node).deliver(core::TransactionAsked{core::Edit().set("odd/asked", "by", number(node)).done(),
                                                 "an adapter asks", [](const Status&) {}});
  if (random.chance(5))
    service(node).deliver(core::NetworkChanged{static_cast<int>(random.below(3)), random.chance(50)});
}

// Nodes have the ids in the order in which they were added, and ours are numbered.
bool World::enroll(int by, int node) {
  if (!valid(node) || service(by).core()->tree().number("cluster", "NextNode") != static_cast<uint64_t>(node))
    return false;
  api::Command command;
  command.set_verb(api::Command::NODE_ADD);
  command.set_object("n" + number(node));
  std::string addresses;
  for (int network = 0; network < config_.networks; ++network)
    addresses += (network == 0 ? "" : ",") + std::string(1, static_cast<char>('a' + network)) + "=10." +
                 number(network) + ".0." + number(node);
  const uint64_t hour_ms = 3'600'000;
  const std::pair<const char*, std::string> properties[] = {
      {"Addresses", addresses},
      {"Port", "7417"},
      {"Fingerprint", std::string(62, 'a') + number(10 + node)},
      {"EnrollmentHash", std::string(64, 'b')},
      {"EnrollmentExpires", std::to_string(machine(by).wall_ms() + hour_ms)}};
  for (const auto& [name, value] : properties) {
    auto* p = command.add_properties();
    p->set_name(name);
    p->set_value(value);
  }
  ask(by, std::move(command));
  return true;
}

// COMMAND NODE VERB OBJECT TARGET NAME=VALUE… [force]; "-" = nothing.
bool World::act_as_administrator(const std::string& verb, std::istream& words) {
  int node = 0;
  words >> node;
  if (!valid(node) || !service(node).core() || service(node).stopped()) return false;
  if (verb == "update") {
    ask_update(node);
    return true;
  }
  if (verb == "flood") {  // NODE COUNT BYTES: large updates, so that the log wraps
    int64_t count = 0;
    size_t bytes = 0;
    words >> count >> bytes;
    for (int64_t i = 0; i < count; ++i)
      time_.after(Duration::milliseconds(4 * i), [this, node, i, bytes] {
        if (service(node).core() && !service(node).stopped())
          transact(
              node, "flood", false,
              core::Edit()
                  .set("flood/" + number(i % 8), "v", std::string(bytes, static_cast<char>('a' + i % 26)))
                  .done());
      });
    return true;
  }
  if (verb == "ask") {  // NODE COUNT SEED: requests of somebody who tries everything
    uint64_t count = 0, seed = 0;
    words >> count >> seed;
    for (Random random(seed); count > 0; --count) try_something(node, random);
    return true;
  }
  if (verb == "enroll") {
    int whom = 0;
    words >> whom;
    return enroll(node, whom);
  }
  if (verb != "command") return false;
  auto command = parse_command(words);
  // The model has one LUN.
  if (!command || (command->verb() == api::Command::QUORUM_REPLACE && config_.conformance.on)) return false;
  ask(node, std::move(*command));
  return true;
}

std::optional<api::Command> parse_command(std::istream& words) {
  std::string what, object, target;
  words >> what >> object >> target;
  api::Command::Verb known;
  if (!api::Command::Verb_Parse(what, &known)) return std::nullopt;
  api::Command command;
  command.set_verb(known);
  if (object != "-") command.set_object(object);
  if (target != "-") command.set_target(target);
  for (std::string pair; words >> pair;) {
    // Without `hold`, the next event of a history can fall into the time in which a move goes back.
    if (pair == "wait" || pair == "hold") {
      command.set_no_hold(pair == "wait" && (command.wait_ms() == 0 || command.no_hold()));
      command.set_wait_ms(90'000);
      continue;
    }
    if (pair == "force") {
      command.set_force(true);
      continue;
    }
    auto* p = command.add_properties();
    const size_t equals = pair.find('=');
    p->set_name(pair.substr(0, equals));
    p->set_value(equals == std::string::npos ? "" : pair.substr(equals + 1));
  }
  return command;
}

// --- the end of a history ---

void World::heal() {
  if (uplinks_) uplinks_->heal();
  if (power_switch_) power_switch_->heal();
  act("heal-network");
  healed_ = true;
  std::vector<std::string> names{"quorum-1", "quorum-2", "1", "2", "3", "4"};
  for (const auto& [device, quorum] : witnesses_) names.push_back(device);
  for (const std::string& name : names)
    if (Target* t = target(name)) {
      t->thaw();
      t->cut.clear();
      t->cut_paths.clear();
      t->faults = TargetFaults{};
    }
  resource_faults_ = ResourceFaults{};
  for (int id = 1; id <= config_.nodes; ++id) {
    machine(id).resume();
    machine(id).power_on();
    machine(id).steer(0);
    service(id).die_after(-1);
    service(id).starve({});
    service(id).resume();
    service(id).start();
  }
}

const core::Core* World::wisest() const {
  const core::Core* best = nullptr;
  for (int id = 1; id <= config_.nodes; ++id) {
    const core::Core* core = service(id).core();
    if (core == nullptr || core->membership().phase() != core::Phase::member || !core->updates().ready())
      continue;
    if (best == nullptr || core->updates().committed().value > best->updates().committed().value) best = core;
  }
  return best;
}

int World::any_member() const {
  const core::Core* best = wisest();
  for (int id = 1; id <= config_.nodes; ++id)
    if (best != nullptr && service(id).core() == best) return id;
  return 0;
}

// Whoever tries everything also adds nodes. Where there is no machine for one, nobody comes.
std::set<int> World::population() const {
  std::set<int> out;
  if (const core::Core* core = wisest())
    for (const auto& node : core::all_nodes(core->tree())) {
      if (valid(static_cast<int>(node.id.value))) out.insert(static_cast<int>(node.id.value));
    }
  else
    for (int id = 1; id <= config_.nodes - config_.spares; ++id) out.insert(id);
  return out;
}

bool World::together() const {
  NodeSet all;
  const std::set<int> population = this->population();
  for (int id : population) all.add(NodeId{static_cast<uint64_t>(id)});
  Epoch epoch;
  for (int id : population) {
    const core::Core* core = service(id).core();
    if (core == nullptr || core->membership().phase() != core::Phase::member || !core->updates().ready())
      return false;
    const core::View& view = core->membership().view();
    if (!(view.set() == all) || (!epoch.is_none() && view.epoch != epoch)) return false;
    epoch = view.epoch;
  }
  return true;
}

std::set<std::string> World::groups() const {
  std::set<std::string> out;
  if (const core::Core* core = wisest())
    for (const auto& resource : core->tree().children("resources"))
      if (const std::string group = core->tree().text("resources/" + resource, "Group"); !is_odd(group))
        out.insert(group);
  return out;
}

bool World::is_online(const std::string& group) const {
  const core::Core* core = wisest();
  return core != nullptr && core::derive_group_state(core->tree(), group, core->membership().view().set()) ==
                                core::GroupState::online;
}

bool World::serves(const std::string& address) const {
  for (int id = 1; id <= config_.nodes; ++id)
    if (machines_[static_cast<size_t>(id)]->answers_for(address) &&
        (!uplinks_ || uplinks_->reaches_clients(id)))
      return true;
  return false;
}

bool World::groups_online() const {
  const core::Core* core = wisest();
  if (core == nullptr) return false;
  for (const auto& group : groups())
    if (core->tree().number("groups/" + group, "PersistentState") == 1 && !is_online(group)) return false;
  return true;
}

std::string World::missing_updates(bool members_only) const {
  for (int id : population()) {
    const core::Core* core = service(id).core();
    const bool member =
        core != nullptr && core->membership().phase() == core::Phase::member && core->updates().ready();
    if (members_only && !member) continue;
    for (const auto& key : discarded_)
      if (member && core->tree().exists(key))
        return "I2: update " + key + " is back after a rebuild without it";
    for (const auto& [key, sequence] : acked_) {
      const auto* found = core ? core->tree().find(key) : nullptr;
      if (found == nullptr) return "I2: acknowledged update " + key + " is not on node " + std::to_string(id);
      if (found->changed_at != sequence)
        return "I2: update " + key + " was acknowledged as " + std::to_string(sequence) + " and is " +
               std::to_string(found->changed_at);
    }
  }
  return "";
}

std::string World::describe() const {
  std::string out;
  for (int id = 1; id <= config_.nodes; ++id) {
    const NodeHost& s = service(id);
    out += "n" + std::to_string(id) + ": ";
    if (!s.running())
      out += "no process";
    else if (!s.core())
      out += "between two lives";
    else
      out += std::string(core::to_string(s.core()->membership().phase())) + ", " +
             s.core()->membership().view().text() + ", " + s.core()->membership().phase_reason() +
             (s.core()->updates().ready() ? "" : ", not recovered");
    out += "\n";
  }
  const core::Core* core = wisest();
  if (core == nullptr) return out;
  const core::Tree& tree = core->tree();
  auto values = [&](const std::string& path) {
    for (const auto& [name, value] : tree.key(path).values)
      out += ", " + name + " " + core::display(value).substr(0, 100);
    out += "\n";
  };
  for (const auto& group : tree.children("groups")) {
    out += group;
    values("groups/" + group);
    for (const auto& resource : tree.children("resources"))
      if (tree.text("resources/" + resource, "Group") == group) {
        out += "  " + resource;
        values("resources/" + resource);
      }
  }
  return out;
}

}  // namespace holdfast::sim
