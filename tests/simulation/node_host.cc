#include "simulation/node_host.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "iscsi/scsi/paths_lun.h"
#include "iscsi/scsi/scsi_lun.h"
#include "model/state/nodes.h"
#include "service/runtime/last_words.h"
#include "simulation/nvme_host.h"
#include "simulation/quorum_watch.h"
#include "simulation/transport.h"

namespace holdfast::sim {

NodeHost::NodeHost(Scheduler& time, Machine& machine, Network& network, FindQuorum quorum,
                   Dependencies& around, ServiceObserver& observer, const ResourceFaults& faults,
                   const std::set<int>& known)
    : time_(time),
      machine_(machine),
      network_(network),
      quorum_(std::move(quorum)),
      observer_(observer),
      monitors_(time, machine, around, faults,
                [this](bool swept) { observer_.monitor_stands_still(machine_.id, swept); }) {
  config_.cluster_id = "c1";
  config_.cluster_name = "sim";
  config_.node_name = "n" + std::to_string(machine.id);
  config_.node = NodeId{static_cast<uint64_t>(machine.id)};
  config_.quorum = {"lun", "/dev/first", ""};
  config_.runtime_dir = "/run";
  if (machine.id % 2 == 0) config_.watchdog = {"/dev/watchdog", 10};
  for (const int id : known)
    if (id != machine.id)
      config_.peers.push_back({"n" + std::to_string(id), NodeId{static_cast<uint64_t>(id)}});
  for (int i = 0; i < network.networks(); ++i)
    config_.networks.push_back({std::string(1, static_cast<char>('a' + i)),
                                "10." + std::to_string(i) + ".0." + std::to_string(machine.id)});
}

NodeHost::~NodeHost() = default;

void NodeHost::after(Duration d, std::function<void()> what) {
  time_.after(d, [this, what = std::move(what), process = process_] {
    if (process == process_ && running_) what();
  });
}

bool NodeHost::asleep() const {
  return stopped_ || machine_.paused() || time_.now() < asleep_until_;
}

bool NodeHost::stopped_from(Instant latest, Duration lately) const {
  return asleep_since_ < latest && (stopped_ || time_.now() - asleep_until_ < lately);
}

Instant NodeHost::prolonged_until() const {
  return std::max(monitors_.prolonged_until(), core() ? core()->membership().prolonged_until() : Instant());
}

bool NodeHost::responsive() const {
  return running_ && !asleep() && machine_.powered();
}

void NodeHost::start() {
  if (running_ || !machine_.powered() || machine_.paused()) return;
  ++process_;
  running_ = true;
  stopped_ = false;
  asleep_until_ = {};
  asleep_since_ = Instant::infinite();
  supervisor_.emplace(static_cast<Supervisor::Host&>(*this), config_).start();
}

// Monitors that are still stopping their resources hold their locks.
void NodeHost::clean_up(std::function<void(Result<FailedStopsByDirectory>)> done) {
  if (machine_.paused() || monitors_.any_ends())
    return after(Duration::milliseconds(100), [this, done] { clean_up(done); });
  auto left = monitors_.clear_all();
  if (left && std::exchange(watchdog_armed_, false) && !left->empty() && !watchdog_) wait_for_watchdog();
  if (asleep()) return after(Duration::milliseconds(100), [this, done] { clean_up(done); });
  done(std::move(left));
}

Status NodeHost::start_incarnation(FailedStopsByDirectory left) {
  ++process_;
  timer_due_ = false;
  orders_left_ = wait_orders_ = -1;
  deadline_ = scheduled_ = Instant::infinite();
  incarnation_ = machine_.random.next() | 1;
  program_ = std::make_unique<Process>(time_, machine_);
  pending_writes_ = std::make_shared<PendingWrites>();
  for (const uint8_t slot : {core::first_slot, core::successor_slot})
    disks_[slot] = attach(slot + 1U, pending_writes_);
  auto adopted = monitors_.find_adoptable_monitors();
  if (!adopted.empty())
    grant_ = monitors_.grant_of_survivors();
  else if (gates_)
    grant_ = std::make_shared<GrantDescriptor>([this] { return machine_.kernel_clock(); });
  network_.attach(machine_.id, incarnation_, this);
  monitors_.serve(program_.get(), grant_);
  runtime_ = std::make_unique<NodeRuntime>(
      *supervisor_,
      NodeRuntime::Options{.incarnation = {incarnation_}, .replica = stored_, .bulk_items = bulk_items_});
  const Process::Turn turn(*program_);
  runtime_->start({*this, *this, *this, monitors_, *this}, std::move(left), std::move(adopted));
  return {};
}

std::unique_ptr<scsi::Lun> NodeHost::make_lun(const std::string& device, uint32_t session) {
  const auto find = [this, device]() -> Result<std::vector<scsi::Attachment>> {
    std::vector<scsi::Attachment> paths(quorum_paths_);
    for (uint32_t path = 0; path < quorum_paths_; ++path) {
      paths[path].kind = scsi::Attachment::Kind::block_device;
      paths[path].device = device + (path == 0 ? "" : " by path " + std::to_string(path));
      paths[path].isid_qualifier = path;
    }
    return paths;
  };
  const auto make = [this, device, session](const scsi::Attachment& path) -> std::unique_ptr<scsi::Lun> {
    Target& target = quorum_(device);
    const std::string signature = QuorumWatch::signature(machine_.id, incarnation_);
    if (target.lun.kind().nvme == TargetKind::Nvme::tcp)
      return make_tcp_nvme_lun(*program_, target, path.isid_qualifier, "", signature);
    if (target.lun.kind().is_nvme())
      return make_kernel_nvme_lun(*program_, target, path.isid_qualifier, signature);
    const uint32_t port = session + path.isid_qualifier * Target::ports_of_path;
    return std::make_unique<scsi::ScsiLun>(
        path, make_transport(*program_,
                             kernel_quorum_ ? machine_.disk(target, path.isid_qualifier)
                                            : std::make_shared<Session>(target, machine_.id, port),
                             signature, kernel_quorum_));
  };
  return std::make_unique<scsi::PathsLun>(find, make);
}

NodeHost::Disk NodeHost::attach(uint32_t session, const std::shared_ptr<PendingWrites>& pending) {
  return {program_->make_executor(),
          std::make_shared<LunExecutor>(
              session == 1 ? make_lun(supervisor_->config().quorum.device, session) : nullptr,
              [this, session](const std::string& device) {
                return Result<std::unique_ptr<scsi::Lun>>(make_lun(device, session));
              },
              [this, first = supervisor_->config().quorum.device](const std::string& device) {
                const std::string& disk = device.empty() ? first : device;
                return make_host_fence(*program_, quorum_(disk), disk, quorum_paths_);
              },
              pending)};
}

void NodeHost::destroy_incarnation() {
  if (runtime_ && runtime_->core().knows_database())
    stored_ = std::make_shared<const disk::Checkpoint>(runtime_->core().updates().snapshot());
  runtime_.reset();
  dead_ = false;
  monitors_.serve(nullptr, nullptr);
  program_.reset();
  disks_.clear();
  grant_.reset();
}

void NodeHost::on_unknown_peer(int peer) {
  if (runtime_ && !runtime_->over() && !revoked_.contains("f" + std::to_string(peer)))
    runtime_->on_unknown_peer({"n" + std::to_string(peer), NodeId{static_cast<uint64_t>(peer)}});
}

void NodeHost::set_peers(const std::vector<NodeConfig::Peer>& peers, const std::set<std::string>& revoked,
                         bool) {
  peers_.clear();
  for (const auto& peer : peers) peers_.insert(static_cast<int>(peer.node.value));
  revoked_ = revoked;
  network_.know(machine_.id, peers_);
}

// No monitor runs, so nobody pets it.
void NodeHost::wait_for_watchdog() {
  time_.after(Duration::seconds(10), [this, process = process_] {
    if (process == process_) reset_machine();
  });
}

void NodeHost::reset_machine() {
  observer_.said(machine_.id, "the watchdog resets the machine");
  power_lost();
  machine_.power_off();
  machine_.power_on();
  time_.after(Duration::seconds(20), [this] { start(); });
}

void NodeHost::use_watchdog_device(bool present) {
  config_.watchdog = {present ? "/dev/watchdog" : "", 10};
  if (present) monitors_.use_watchdog(&watchdog_.emplace(time_, [this] { reset_machine(); }));
}

// A process that does not run reads its events later.
void NodeHost::deliver(core::Event event) {
  if (!runtime_) return;
  program_->run([this, event = std::move(event)]() mutable {
    if (auto* datagram = std::get_if<core::DatagramReceived>(&event)) datagram->received_at = program_->now();
    runtime_->deliver(std::move(event));
  });
}

void NodeHost::before_step(const core::Event& event) {
  stepping_ = true;
  observer_.before_step(machine_.id, event);
}

void NodeHost::before_output(const core::Event& event, const core::Output& output) {
  observer_.stepped(machine_.id, event, output);
}

void NodeHost::after_step(const core::Event&, const core::Output& output) {
  if (!dead_) observer_.after_step(machine_.id);
  stepping_ = false;
  if (dead_) return after({}, [this] { kill(machine_.random.chance(30)); });
  if (!output.incarnation_ended) return;
  watchdog_armed_ = output.incarnation_ended->reset;
  network_.detach(machine_.id);
}

void NodeHost::set_timer(Instant deadline) {
  deadline_ = deadline;
  if (!program_ || deadline >= scheduled_) return;
  scheduled_ = deadline;
  const Instant due = machine_.when_kernel_shows(machine_.kernel_clock() + (deadline - program_->now()));
  time_.at(due, [this, process = process_, deadline] {
    if (process != process_ || !runtime_ || scheduled_ != deadline) return;
    scheduled_ = Instant::infinite();
    if (machine_.paused()) return;  // machine_resumed() sets the timer again
    if (program_->now() < deadline_) return set_timer(deadline_);
    deadline_ = Instant::infinite();
    timer_due_ = true;
    wake();
  });
}

void NodeHost::starve(Duration d) {
  if (!running_) return;
  if (monitors_.has_left()) observer_.monitor_stands_still(machine_.id, false);  // nobody sweeps
  asleep_until_ = time_.now() + d;
  if (program_) program_->stop();
  after(d + Duration{1}, [this] { wake(); });
}

// All of the process goes on, if nothing else keeps it.
void NodeHost::wake() {
  if (asleep() || !runtime_) return;
  // The timer fires before the queued events.
  if (const Process::Turn turn(*program_); std::exchange(timer_due_, false))
    runtime_->deliver(core::TimeReached{});
  program_->resume();
}

void NodeHost::stop() {
  if (!stopped_) asleep_since_ = time_.now();
  if (monitors_.has_left()) observer_.monitor_stands_still(machine_.id, false);
  stopped_ = true;
  if (program_) program_->stop();
}

void NodeHost::resume() {
  if (stopped_) asleep_until_ = time_.now();
  stopped_ = false;
  if (running_) wake();
}

void NodeHost::machine_resumed() {
  monitors_.machine_resumed();
  if (!running_) return;
  scheduled_ = Instant::infinite();
  set_timer(deadline_);
  wake();
}

void NodeHost::exit() {
  observer_.died(machine_.id);
  running_ = stopped_ = false;
  ++process_;
  network_.detach(machine_.id);
  destroy_incarnation();
  sweep_after_end();
}

// As systemd does it (ExecStopPost=): once monitors that still end their resources are gone.
void NodeHost::sweep_after_end() {
  time_.after(Duration::milliseconds(100), [this, process = process_] {
    if (process != process_ || running_ || !machine_.powered()) return;
    if (machine_.paused() || monitors_.any_ends()) return sweep_after_end();
    (void)monitors_.clear_all();  // the next start does it again
  });
}

void NodeHost::kill(bool monitors_too) {
  if (!running_) return;
  if (stepping_) {  // by an order of its own step: at its end
    dead_ = true;
    return;
  }
  if (monitors_too) monitors_.kill_all();
  exit();
}

bool NodeHost::stop_monitor(Duration d) {
  if (!monitors_.any_runs()) return false;
  observer_.monitor_stands_still(machine_.id, false);
  time_.after(d, [this, stopped = monitors_.stop()] {
    if (!monitors_.any_runs(stopped)) return;
    observer_.monitor_goes_on(machine_.id);
    monitors_.resume(stopped);
  });
  return true;
}

void NodeHost::power_lost() {
  observer_.died(machine_.id);
  running_ = stopped_ = false;
  ++process_;
  network_.detach(machine_.id);
  monitors_.power_lost();
  if (watchdog_) watchdog_->on_power_loss();
  destroy_incarnation();
}

void NodeHost::last_gasp() {
  if (!running_) return;
  for (int peer : peers_) {
    const std::string words = last_words(network_.newest_datagram(machine_.id, peer), true);
    if (peer != machine_.id && !words.empty()) network_.send_datagram(machine_.id, peer, words);
  }
}

void NodeHost::ask_to_stop(bool restart) {
  if (running_) supervisor_->stop(restart);
}

void NodeHost::on_datagram(int from, uint64_t incarnation, int network, const std::string& payload) {
  deliver(core::DatagramReceived{NodeId{static_cast<uint64_t>(from)}, Incarnation{incarnation}, network,
                                 payload, program_->now()});
}
void NodeHost::on_connected(int peer, uint64_t incarnation) {
  deliver(core::PeerConnected{NodeId{static_cast<uint64_t>(peer)}, Incarnation{incarnation}, "sim"});
}
void NodeHost::on_disconnected(int peer, const std::string& why) {
  deliver(core::PeerDisconnected{NodeId{static_cast<uint64_t>(peer)}, why});
}
void NodeHost::on_message(int from, uint64_t incarnation, const std::string& payload) {
  deliver(core::MessageReceived{NodeId{static_cast<uint64_t>(from)}, Incarnation{incarnation}, payload});
}

bool NodeHost::may_continue() {
  if (dead_) return false;
  if (wait_orders_ >= 0 && wait_orders_-- == 0) time_.after({}, std::exchange(then_, nullptr));
  if (orders_left_ < 0) return true;
  if (orders_left_-- > 0) return true;
  dead_ = true;
  return false;
}

// No order that a dying process may leave out: its end holds the gates all the same.
void NodeHost::set_gates(const core::GateLease& lease) {
  if (!dead_ && grant_) grant_->renew(lease.open_until, lease.close_at);
}

void NodeHost::execute(const core::LunOp& op) {
  Disk& disk = disks_[op.slot];
  if (!disk.executor) disk = attach(op.slot + 1U, pending_writes_);
  if (op.kind == core::LunOp::Kind::open)
    disk.target = &quorum_(op.device.empty() ? supervisor_->config().quorum.device : op.device);
  disk.lane->post([this, op = op, executor = disk.executor, target = disk.target, process = process_] {
    core::LunResult result = executor->run(op);
    if (result.ok() && target != nullptr && target->counts_opens) {
      if (op.kind == core::LunOp::Kind::open) ++target->open_count;
      result.open_count = target->open_count;
    }
    // Later: what the step does may end the life that this belongs to.
    time_.after(Duration{0}, [this, process, result = std::move(result)]() mutable {
      if (process == process_) deliver(core::LunCompleted{std::move(result)});
    });
  });
}
void NodeHost::send_datagram(NodeId to, const std::string& payload) {
  network_.send_datagram(machine_.id, static_cast<int>(to.value), payload);
}
void NodeHost::send_message(NodeId to, uint64_t epoch, const std::string& payload) {
  network_.send_message(machine_.id, static_cast<int>(to.value), epoch, payload);
}
void NodeHost::ask(core::Output::Question question) {
  answer(question.client, question.answer(core()->tree(), {}));
}
// By what the core knows some time later, or what it knew some time ago.
void NodeHost::plan(core::Output::Planning planning) {
  const auto takes = Duration::microseconds(static_cast<int64_t>(machine_.random.below(2000)));
  if (machine_.random.chance(50))
    after(takes, [this, planned = planning(core()->tree())] { deliver(planned); });
  else
    after(takes, [this, planning = std::move(planning)] {
      if (core()) deliver(planning(core()->tree()));
    });
}
void NodeHost::publish(api::Event event) {
  observer_.said(machine_.id,
                 event.kind() + " " + event.object() + " " + event.new_value() + " (" + event.cause() + ")");
}
// A resource changes its files once after each start.
void NodeHost::keep_files(const core::FileOrder& order) {
  using Kind = core::FileOrder::Kind;
  after(Duration::milliseconds(1), [this, order] {
    const std::string prefix = "files of " + order.resource;
    if (order.kind == Kind::restore) {
      HOLDFAST_ASSERT(order.data.starts_with(prefix));
      deliver(core::FilesRestored{order.resource, order.token});
    } else if (order.kind == Kind::watch || order.kind == Kind::end) {
      const bool last = order.kind == Kind::end;
      deliver(core::FilesCaptured{order.resource, order.token, last,
                                  last ? "" : prefix + std::to_string(order.token), 1, "", order.paths, ""});
    }
  });
}

void NodeHost::set_aside(std::shared_ptr<const disk::Checkpoint> replica) {
  observer_.said(machine_.id, "sets aside replica " + std::to_string(replica->sequence()));
}

void NodeHost::write_replica(core::Output::ReplicaWrite write) {
  observer_.committed(machine_.id, write);
  if (write.news) observer_.said(machine_.id, "UPDATE (" + write.update->cause() + ")");
  check_readiness_soon();
}

// The evidence of a node needs a first result of each connectivity check.
void NodeHost::report_working_addresses() {
  core::ProbeResult result;
  for (const auto& check : core::connectivity_checks(core()->tree(), core()->config().self).addresses)
    result.groups.push_back(check.group);
  if (!result.groups.empty()) deliver(core::ConnectivityProbed{{result}});
}

void NodeHost::check_readiness_soon() {
  if (std::exchange(checked_process_, process_) == process_) return;
  after(Duration::milliseconds(300), [this] {
    checked_process_ = 0;
    if (core() == nullptr || !core()->takes_part()) return;
    const core::Tree& tree = core()->tree();
    core::ReadinessChecked results{.readiness_problems = machine_.invented_problems,
                                   .checked = core::group_versions(tree)};
    results.unchecked_nodes = core::unchecked_nodes(tree, results.checked);
    for (const auto& name : machine_.has_preflight ? machine_.cannot_start : std::set<std::string>())
      if (tree.exists(core::resource_path(name)) && !machine_.runs(name))
        results.readiness_problems.push_back({name, "a file is missing"});
    const core::Tree::Key& own = tree.key(core::node_path(core()->config().self));
    const bool is_unchecked = results.unchecked_nodes.contains(core()->config().self);
    const bool has_news = own.get(core::node::Unreachable) != core::names_of(results.readiness_problems);
    if (is_unchecked || has_news) check_readiness_soon();
    if (is_unchecked && !machine_.has_uplink) report_working_addresses();
    // Other results would change nothing, and only cost time.
    if (std::exchange(unchecked_nodes_, results.unchecked_nodes) != results.unchecked_nodes || is_unchecked ||
        has_news)
      deliver(std::move(results));
  });
}

}  // namespace holdfast::sim
