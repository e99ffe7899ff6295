#include "simulation/service.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "iscsi/scsi/paths_lun.h"
#include "iscsi/scsi/scsi_lun.h"
#include "model/state/nodes.h"
#include "service/runtime/last_words.h"
#include "simulation/quorum_watch.h"
#include "simulation/transport.h"

namespace holdfast::sim {
namespace {

std::set<int> nodes_of(const core::Tree& tree) {
  std::set<int> out;
  for (const auto& node : core::all_nodes(tree)) out.insert(static_cast<int>(node.id.value));
  return out;
}

}  // namespace

Service::Service(Scheduler& time, Machine& machine, Network& network, FindQuorum quorum, Surroundings& around,
                 ServiceObserver& observer, const ResourceFaults& faults, std::set<int> known)
    : time_(time),
      machine_(machine),
      network_(network),
      quorum_(std::move(quorum)),
      observer_(observer),
      configured_(std::move(known)),
      monitors_(time, machine, around, faults,
                [this](bool swept) { observer_.monitor_stands_still(machine_.id, swept); }) {}

Service::~Service() = default;

void Service::after(Duration d, std::function<void()> what) {
  time_.after(d, [this, what = std::move(what), process = process_] {
    if (process == process_ && running_) what();
  });
}

bool Service::asleep() const {
  return stopped_ || machine_.paused() || time_.now() < asleep_until_;
}

bool Service::stopped_from(Instant latest, Duration lately) const {
  return asleep_since_ < latest && (stopped_ || time_.now() - asleep_until_ < lately);
}

Instant Service::prolonged_until() const {
  return std::max(monitors_.prolonged_until(), core_ ? core_->membership().prolonged_until() : Instant());
}

bool Service::responsive() const {
  return running_ && !asleep() && machine_.powered();
}

void Service::start() {
  if (running_ || !machine_.powered() || machine_.paused()) return;
  ++process_;
  running_ = true;
  stopped_ = stop_asked_ = false;
  asleep_until_ = {};
  asleep_since_ = Instant::infinite();
  begin_life();
}

// Nothing of an earlier life may be left: others take a new incarnation for a promise.
void Service::begin_life() {
  if (stop_asked_) return end_process();
  if (machine_.paused() || monitors_.any_ends()) {  // they hold their locks
    after(Duration::milliseconds(100), [this] { begin_life(); });
    return;
  }
  auto left = monitors_.clear_all();
  if (!left) {
    observer_.said(machine_.id, "the service cannot start: " + left.error().text());
    return after(Duration::seconds(1), [this] { begin_life(); });
  }
  if (std::exchange(wants_reset_, false) && !left->empty()) return wait_for_watchdog();
  start_life(std::move(*left));
}

void Service::start_life(LeftByFolder left) {
  ++process_;
  over_ = dead_ = false;
  orders_left_ = wait_orders_ = -1;
  queue_.clear();
  verdict_.reset();
  timer_due_ = false;
  deadline_ = scheduled_ = Instant::infinite();
  strangers_.clear();
  incarnation_ = machine_.random.next() | 1;
  core::CoreConfig c;
  c.cluster_id = "c1";
  c.cluster_name = "sim";
  c.node_name = "n" + std::to_string(machine_.id);
  c.self = NodeId{static_cast<uint64_t>(machine_.id)};
  c.incarnation = Incarnation{incarnation_};
  c.quorum_device = quorum_device_;
  c.bulk_items = bulk_items_;
  c.archive = stored_;
  c.has_watchdog = machine_.id % 2 == 0;
  for (int id : known_nodes())
    if (id != machine_.id) c.peers[NodeId{static_cast<uint64_t>(id)}] = "n" + std::to_string(id);
  for (int network = 0; network < network_.networks(); ++network)
    c.networks.push_back({std::string(1, static_cast<char>('a' + network)),
                          "10." + std::to_string(network) + ".0." + std::to_string(machine_.id)});
  core_ = std::make_unique<core::Core>(std::move(c));
  program_ = std::make_unique<Process>(time_, machine_);
  if (asleep()) program_->stop();
  disk_ = attach(1);
  successor_disk_ = attach(2);
  auto adopted = monitors_.find_survivors();
  if (!adopted.empty())
    grant_ = monitors_.grant_of_survivors();
  else if (gates_)
    grant_ = std::make_shared<GrantDescriptor>([this] { return machine_.kernel_clock(); });
  network_.attach(machine_.id, incarnation_, this);
  network_.know(machine_.id, known_nodes());
  monitors_.serve(program_.get(), grant_);
  MonitorLinkConfig monitor;
  monitor.state_dir = Monitors::shared_folder;
  monitor.hello.set_state_dir(monitor.state_dir);
  monitor.hello.set_node_name("sim");
  monitor.hello.set_unsteered_clock(true);
  pool_ = std::make_unique<MonitorPool>(
      monitors_, std::move(monitor), std::move(left),
      MonitorPool::Handlers{[this](core::Event event) { deliver(std::move(event)); },
                            [this](const std::string& text) { observer_.said(machine_.id, text); },
                            [](const std::string&) {}});
  pool_->start(adopted);
  deliver(core::Started{pool_->left(), std::exchange(stood_still_, false), std::move(adopted)});
}

std::unique_ptr<scsi::Lun> Service::make_lun(const std::string& device, uint32_t session) {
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
    const uint32_t port = session + path.isid_qualifier * Target::ports_of_path;
    return std::make_unique<scsi::ScsiLun>(
        path, make_transport(*program_,
                             kernel_quorum_ ? machine_.disk(target, path.isid_qualifier)
                                            : std::make_shared<Session>(target, machine_.id, port),
                             QuorumWatch::signature(machine_.id, incarnation_), kernel_quorum_));
  };
  return std::make_unique<scsi::PathsLun>(find, make);
}

Service::Disk Service::attach(uint32_t session) {
  return {
      program_->make_executor(),
      std::make_shared<LunExecutor>(session == 1 ? make_lun(quorum_device_, session) : nullptr,
                                    [this, session](const std::string& device) {
                                      return Result<std::unique_ptr<scsi::Lun>>(make_lun(device, session));
                                    })};
}

void Service::end_life() {
  if (core_ && core_->knows_database())
    stored_ = std::make_shared<const disk::Checkpoint>(core_->updates().snapshot());
  core_.reset();
  pool_.reset();
  monitors_.serve(nullptr, nullptr);
  program_.reset();
  disk_ = {};
  successor_disk_ = {};
  grant_.reset();
}

std::set<int> Service::known_nodes() const {
  if (core_ && core_->tree().exists("nodes")) return nodes_of(core_->tree());
  std::set<int> known = replica_ && !replica_->empty() ? *replica_ : configured_;
  known.insert(strangers_.begin(), strangers_.end());
  return known;
}

void Service::on_stranger(int peer) {
  if (over_ || !core_ || core_->tree().exists("nodes") || revoked_.count("f" + std::to_string(peer))) return;
  if (!strangers_.insert(peer).second) return;
  network_.know(machine_.id, known_nodes());
}

// No monitor runs, so nobody pets it.
void Service::wait_for_watchdog() {
  time_.after(Duration::seconds(10), [this, process = process_] {
    if (process != process_) return;
    observer_.said(machine_.id, "the watchdog resets the machine");
    power_lost();
    machine_.power_off();
    machine_.power_on();
    time_.after(Duration::seconds(20), [this] { start(); });
  });
}

void Service::run_monitors(const std::set<std::string>& names) {
  if (still_alive()) pool_->run(names);
}

// Steps are never nested, and a process that does not run reads its events later.
void Service::deliver(core::Event event) {
  if (!running_ || over_ || !core_) return;
  queue_.push_back(std::move(event));
  drain();
}

void Service::drain() {
  if (stepping_ || asleep() || !core_) return;
  stepping_ = true;
  while ((timer_due_ || !queue_.empty()) && !over_ && !dead_) {
    // The timer fires first, as in an event loop that was away.
    const bool timer = std::exchange(timer_due_, false);
    core::Event next = timer ? core::TimeReached{} : std::move(queue_.front());
    if (!timer) queue_.pop_front();
    const Instant now = program_->now();
    if (auto* datagram = std::get_if<core::DatagramReceived>(&next)) datagram->received_at = now;
    {
      const Process::Turn turn(*program_);
      observer_.before_step(machine_.id, next);
      auto output = core_->step(next, now, machine_.wall_ms());
      observer_.stepped(machine_.id, next, output);
      run_output(output, *this);
    }
    if (dead_) break;
    if (peers_stale_) {
      peers_stale_ = false;
      network_.know(machine_.id, known_nodes());
    }
    observer_.after_step(machine_.id);
  }
  stepping_ = false;
  if (dead_) {
    dead_ = false;
    kill(machine_.random.chance(30));
    return;
  }
  if (verdict_) {
    auto end = *std::exchange(verdict_, std::nullopt);
    if (end.stop) stop_asked_ = true;
    network_.detach(machine_.id);
    if (end.hands_over) return after({}, [this] { end_process(); });
    pool_->shutdown([this, end] {
      after({}, [this, end] {
        end_life();
        stood_still_ = end.stood_still;
        wants_reset_ = end.reset;
        after(Duration::milliseconds(500), [this] { begin_life(); });
      });
    });
    return;
  }
  schedule_timer();
}

void Service::schedule_timer() {
  if (!program_) return;  // between two lives
  if (deadline_ >= scheduled_ || deadline_ >= Instant::infinite()) return;
  scheduled_ = deadline_;
  time_.at(machine_.when_kernel_shows(machine_.kernel_clock() + (deadline_ - program_->now())),
           [this, process = process_, at = deadline_] {
             if (process != process_ || !running_ || over_ || scheduled_ != at) return;
             scheduled_ = Instant::infinite();
             if (machine_.paused()) return;  // armed again when it resumes
             if (program_->now() < deadline_) return schedule_timer();
             timer_due_ = true;
             deadline_ = Instant::infinite();
             drain();
           });
}

void Service::starve(Duration d) {
  if (!running_) return;
  if (monitors_.has_left()) observer_.monitor_stands_still(machine_.id, false);  // nobody sweeps
  asleep_until_ = time_.now() + d;
  if (program_) program_->stop();
  after(d + Duration{1}, [this] { wake(); });
}

// All of the process goes on, if nothing else keeps it.
void Service::wake() {
  if (asleep()) return;
  if (program_) program_->go_on();
  drain();
}

void Service::stop() {
  if (!stopped_) asleep_since_ = time_.now();
  if (monitors_.has_left()) observer_.monitor_stands_still(machine_.id, false);
  stopped_ = true;
  if (program_) program_->stop();
}

void Service::go_on() {
  if (stopped_) asleep_until_ = time_.now();
  stopped_ = false;
  if (running_) wake();
}

void Service::machine_resumed() {
  monitors_.machine_resumed();
  if (!running_) return;
  scheduled_ = Instant::infinite();
  schedule_timer();
  wake();
}

void Service::end_process() {
  observer_.died(machine_.id);
  running_ = stopped_ = false;
  ++process_;
  network_.detach(machine_.id);
  end_life();
  queue_.clear();
  sweep_after_end();
}

// As systemd does it (ExecStopPost=): once monitors that still end their resources are gone.
void Service::sweep_after_end() {
  time_.after(Duration::milliseconds(100), [this, process = process_] {
    if (process != process_ || running_ || !machine_.powered()) return;
    if (machine_.paused() || monitors_.any_ends()) return sweep_after_end();
    (void)monitors_.clear_all();  // the next start does it again
  });
}

void Service::kill(bool monitors_too) {
  if (!running_) return;
  if (stepping_) {  // by an order of its own step: at its end
    dead_ = true;
    return;
  }
  if (monitors_too) monitors_.kill_all();
  end_process();
}

bool Service::stop_monitor(Duration d) {
  if (!monitors_.any_runs()) return false;
  observer_.monitor_stands_still(machine_.id, false);
  time_.after(d, [this, stopped = monitors_.stop()] {
    if (!monitors_.any_runs(stopped)) return;
    observer_.monitor_goes_on(machine_.id);
    monitors_.go_on(stopped);
  });
  return true;
}

void Service::power_lost() {
  observer_.died(machine_.id);
  running_ = stopped_ = false;
  ++process_;
  network_.detach(machine_.id);
  monitors_.power_lost();
  end_life();
  queue_.clear();
}

void Service::last_gasp() {
  if (!running_) return;
  for (int peer : known_nodes()) {
    const std::string words = last_words(network_.newest_datagram(machine_.id, peer), true);
    if (peer != machine_.id && !words.empty()) network_.send_datagram(machine_.id, peer, words);
  }
}

void Service::ask_to_stop(bool restart) {
  if (!running_) return;
  stop_asked_ = true;
  deliver(core::StopRequested{"asked to", restart});
}

void Service::on_datagram(int from, uint64_t incarnation, int network, const std::string& payload) {
  deliver(core::DatagramReceived{NodeId{static_cast<uint64_t>(from)}, Incarnation{incarnation}, network,
                                 payload, program_->now()});
}
void Service::on_connected(int peer, uint64_t incarnation) {
  deliver(core::PeerConnected{NodeId{static_cast<uint64_t>(peer)}, Incarnation{incarnation}, "sim"});
}
void Service::on_disconnected(int peer, const std::string& why) {
  deliver(core::PeerDisconnected{NodeId{static_cast<uint64_t>(peer)}, why});
}
void Service::on_message(int from, uint64_t incarnation, const std::string& payload) {
  deliver(core::MessageReceived{NodeId{static_cast<uint64_t>(from)}, Incarnation{incarnation}, payload});
}

bool Service::still_alive() {
  if (dead_) return false;
  if (wait_orders_ >= 0 && wait_orders_-- == 0) time_.after({}, std::exchange(then_, nullptr));
  if (orders_left_ < 0) return true;
  if (orders_left_-- > 0) return true;
  dead_ = true;
  return false;
}

// No order that a dying process may leave out: its end holds the gates all the same.
void Service::set_gates(const core::GateLease& lease) {
  if (!dead_ && grant_) grant_->renew(lease.open_until, lease.close_at);
}

void Service::life_ended(const core::LifeEnded& end) {
  if (!still_alive()) return;
  observer_.said(machine_.id, "life ended: " + end.reason);
  over_ = true;
  verdict_ = end;
}
void Service::execute(const core::LunOp& op) {
  if (!still_alive()) return;
  const Disk& disk = op.successor ? successor_disk_ : disk_;
  disk.lane->post([this, op = op, executor = disk.executor, process = process_] {
    core::LunResult result = executor->run(op);
    // Later: what the step does may end the life that this belongs to.
    time_.after(Duration{0}, [this, process, result = std::move(result)]() mutable {
      if (process == process_) deliver(core::LunCompleted{std::move(result)});
    });
  });
}
void Service::set_epoch(uint64_t epoch) {
  if (still_alive()) network_.set_epoch(machine_.id, epoch);
}
void Service::send_datagram(NodeId to, const std::string& payload) {
  if (still_alive()) network_.send_datagram(machine_.id, static_cast<int>(to.value), payload);
}
void Service::send_message(NodeId to, uint64_t epoch, const std::string& payload) {
  if (still_alive()) network_.send_message(machine_.id, static_cast<int>(to.value), epoch, payload);
}
void Service::tell_monitor(const monitor::ToMonitor& message) {
  if (still_alive()) pool_->send(message);
}
void Service::answer(uint64_t client, api::Response response) {
  if (still_alive()) observer_.answered(client, response);
}
void Service::ask(core::Output::Question question) {
  answer(question.client, question.answer(core_->tree(), {}));
}
// By what the core knows some time later, or what it knew some time ago.
void Service::plan(core::Output::Planning planning) {
  const auto takes = Duration::microseconds(static_cast<int64_t>(machine_.random.below(2000)));
  if (machine_.random.chance(50))
    after(takes, [this, planned = planning(core_->tree())] { deliver(planned); });
  else
    after(takes, [this, planning = std::move(planning)] {
      if (core_) deliver(planning(core_->tree()));
    });
}
void Service::publish(api::Event event) {
  if (still_alive())
    observer_.said(machine_.id, event.kind() + " " + event.object() + " " + event.new_value() + " (" +
                                    event.cause() + ")");
}
// A resource changes its files once after each start.
void Service::keep_files(const core::FileOrder& order) {
  using Kind = core::FileOrder::Kind;
  if (!still_alive()) return;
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

void Service::set_aside(std::shared_ptr<const disk::Checkpoint> replica) {
  if (still_alive()) observer_.said(machine_.id, "sets aside replica " + std::to_string(replica->sequence()));
}

void Service::write_replica(core::Output::ReplicaWrite write) {
  if (!still_alive()) return;
  observer_.committed(machine_.id, write);
  if (write.news) observer_.said(machine_.id, "UPDATE (" + write.update->cause() + ")");
}
void Service::know_nodes_of(const core::Tree& tree) {
  replica_ = nodes_of(tree);
  revoked_.clear();
  for (const auto& certificate : tree.children("revoked")) revoked_.insert(certificate);
}
void Service::learn_quorum_device(const std::string& device) {
  if (still_alive()) quorum_device_ = device;
}
void Service::learn_roster(const tree::Tree& roster) {
  if (!still_alive()) return;
  core::Tree tree;
  if (tree.load(roster)) {
    know_nodes_of(tree);
    strangers_.clear();
    peers_stale_ = true;
  }
}
void Service::nodes_changed() {
  if (!still_alive()) return;
  know_nodes_of(core_->tree());
  peers_stale_ = true;
}
void Service::arm(Instant deadline) {
  if (still_alive()) deadline_ = deadline;
}
void Service::trace(const std::string& text) {
  if (still_alive()) observer_.said(machine_.id, text);
}

}  // namespace holdfast::sim
