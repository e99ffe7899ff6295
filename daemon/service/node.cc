#include "service/node.h"
#include <unistd.h>
#include <filesystem>
#include <utility>
#include "base/io/file_io.h"
#include "base/system/watchdog_driver.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "service/host/own_heap.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

constexpr Duration poll_interval = Duration::seconds(2), quick_pause_min = Duration::milliseconds(25);

const char* name_of_event(const core::Event& event) {
  static constexpr const char* names[] = {"startup",
                                          "a timer",
                                          "a received heartbeat",
                                          "a message from a node",
                                          "a new node connection",
                                          "a lost node connection",
                                          "a network change",
                                          "a quorum I/O result",
                                          "a quorum path change",
                                          "a monitor start",
                                          "a monitor exit",
                                          "a cleanup result",
                                          "a monitor report",
                                          "a client request",
                                          "a client disconnect",
                                          "a load sample",
                                          "a readiness report",
                                          "a database update",
                                          "a stop request",
                                          "a file checkpoint",
                                          "a file restore",
                                          "a planned change",
                                          "a connectivity probe",
                                          "a health program result",
                                          "a fence agent result"};
  static_assert(std::size(names) == std::variant_size_v<core::Event>);
  return names[event.index()];
}

// Lets a later holdfastd notice that the module is gone, for example after a kernel update.
void record_module_use(const NodeConfig& config) {
  if (access(config.module_record_path().c_str(), F_OK) == 0) return;
  if (const Status stored = replace_file(config.module_record_path(), "", 0600); !stored)
    log(Priority::warning, stored.error().text());
}

core::Protection find_protection(const gates::Grant* grant, const NodeConfig& config) {
  namespace code = core::protection;
  core::Protection codes{code::reservations};
  if (grant != nullptr) codes.insert(code::write_gate);
  if (grant != nullptr && grant->module_is_outdated()) codes.insert(code::module_outdated);
  if (grant == nullptr && access(config.module_record_path().c_str(), F_OK) == 0)
    codes.insert(code::module_lost);
  const std::string& watchdog = config.watchdog.device;
  if (watchdog.empty()) return codes;
  const std::string name =
      watchdog == "/dev/watchdog" ? "watchdog0" : watchdog.substr(watchdog.rfind('/') + 1);
  const std::string directory = "/sys/class/watchdog/" + name;
  const bool is_usable =
      access(watchdog.c_str(), F_OK) == 0 && check_watchdog_driver(disk::attribute(directory + "/identity"));
  codes.insert(is_usable ? code::watchdog : code::watchdog_missing);
  if (is_usable && disk::attribute(directory + "/nowayout") == "1") codes.insert(code::watchdog_stays_armed);
  return codes;
}

// The disks of adopted monitors are behind the gates of their grant, or behind no gates.
std::shared_ptr<gates::Grant> open_grant(std::vector<AdoptableMonitor>& adopted) {
  Result<std::unique_ptr<gates::Grant>> grant =
      fail(ErrorCode::not_found, "the adopted resource monitors were started without write gates");
  if (adopted.empty())
    grant = gates::Grant::open();
  else if (adopted.front().gates.get() >= 0)
    grant = gates::Grant::adopt(adopted.front().gates.release());
  if (grant) return std::move(*grant);
  log(Priority::notice,
      fmt::format("Running without the kernel module's write gates, so an isolated node can write until the "
                  "next owner reserves its disks: {}. To use the gates, run 'modprobe holdfast' and restart "
                  "holdfastd outside node maintenance",
                  grant.error().text()));
  return nullptr;
}

NodeRuntime::Options runtime_options(const NodeConfig& config, const gates::Grant* grant) {
  NodeRuntime::Options options{.incarnation = {pki::random_u64() | 1},
                               .protection = find_protection(grant, config)};
  if (grant != nullptr) {
    record_module_use(config);
    options.gate_descriptor = grant->descriptor();
    options.gate_token = grant->token();
  }
  if (auto stored = Replica::load(config.replica_path())) {
    options.replica = std::make_shared<const disk::Checkpoint>(std::move(*stored));
  } else if (stored.error().code == ErrorCode::corrupt) {
    log(Priority::warning,
        fmt::format("{}. Renaming it to {}.damaged; holdfastd rebuilds the replica after joining the cluster",
                    stored.error().message, config.replica_path()));
    std::error_code retried_by_the_replica;
    std::filesystem::rename(config.replica_path(), config.replica_path() + ".damaged",
                            retried_by_the_replica);
  }
  return options;
}

}  // namespace

Node::Node(asio::io_context& io, Supervisor& supervisor, const pki::Credentials& credentials,
           std::vector<AdoptableMonitor> adopted, HeartbeatGaps& gaps)
    : gaps_(gaps),
      loop_(io),
      grant_(open_grant(adopted)),
      monitors_(io, supervisor.config().monitor_program, std::move(adopted)),
      runtime_(supervisor, runtime_options(supervisor.config(), grant_.get())),
      witness_peers_(std::make_shared<witness::Peers>(runtime_.config().peers)),
      disks_(runtime_.config(), witness_peers_, poster()),
      files_(runtime_.config().state_dir, runtime_.config().tls_dir, poster(), poster()),
      seal_(io, runtime_.config().tls_dir),
      preflight_(io, runtime_.config(), runtime_.monitor_hello()),
      network_(
          io, runtime_, credentials, grant_, *witness_peers_,
          [this](const auto& key) { certificates_.accept_ca_key(key); },
          [this](api::Event event) { api_.publish(std::move(event)); }),
      certificates_(io, runtime_, credentials, network_.transport(), seal_, preflight_, witness_peers_),
      api_(io, runtime_, seal_, preflight_, [this] { return host_status(); }),
      dns_cleanup_(io, runtime_.config().state_dir,
                   [post = poster()](auto change, auto cause, auto done) {
                     post(core::TransactionAsked{std::move(change), std::move(cause), std::move(done)});
                   }),
      prober_(runtime_.config().node_name, poster()),
      fence_runner_(poster()),
      logins_(loop_),
      sampler_("sampler", io),
      timer_(io) {}

// The returned function delivers events from any thread.
std::function<void(core::Event)> Node::poster() {
  return [this, loop = loop_](core::Event event) {
    loop.post([this, event = std::move(event)]() mutable { runtime_.deliver(std::move(event)); });
  };
}

api::Status Node::host_status() {
  auto counters = network_.transport().counters();
  counters["certificate-ends"] = static_cast<uint64_t>(certificates_.expires_unix());
  counters["client-connections"] = network_.tickle_acks().stored_count();
  api::Status status;
  for (const auto& [name, value] : counters) {
    auto* counter = status.add_counters();
    counter->set_name(name);
    counter->set_value(value);
  }
  if (const auto longest = gaps_.longest()) {
    api::HeartbeatGap& gap = *status.mutable_heartbeat_gap();
    gap.set_node_id(static_cast<uint32_t>(longest->from.value));
    gap.set_gap_ms(longest->length.ms());
    gap.set_observed_ms(std::min(gaps_.observed(), HeartbeatGaps::period).ms());
    gap.set_is_full_week(gaps_.observed() >= HeartbeatGaps::period);
    gap.set_timeout_ms(runtime_.core().membership().timing().heartbeat_timeout.ms());
  }
  const std::string& node = runtime_.config().node_name;
  for (const auto& problem : logins_.problems(uptime_now()))
    core::warn(&status, core::warning::login_failed, {.node = node},
               fmt::format("node '{}' {}. holdfastd keeps trying", node, problem),
               "Check the array and its network");
  return status;
}

Status Node::start(FailedStopsByDirectory left) {
  RETURN_IF_ERROR(make_quorum_lun(runtime_.config()));
  RETURN_IF_ERROR(network_.transport().start());
  RETURN_IF_ERROR(api_.start(network_.transport()));
  std::vector<monitor::Handover> adopted;
  for (const auto& monitor : monitors_.adoptable()) adopted.push_back(monitor.handover);
  runtime_.start({network_, api_, *this, monitors_, *this}, std::move(left), std::move(adopted));
  stall_watch_.emplace();
  poll();
  return {};
}

void Node::poll() {
  if (runtime_.over()) return;
  is_sampling_ = true;
  has_changed_groups_ = false;
  const core::Core& core = runtime_.core();
  network_.select_journal_entries(core.tree());
  if (core.takes_part() && core.updates().ready()) {
    keep_large_blocks();
    if (const Sequence newest = core.updates().committed();
        std::exchange(polled_at_, newest) != newest || dns_cleanup_.has_work(core.tree()))
      dns_cleanup_.look(core.tree(), runtime_.config().node, core.membership().view().set());
    certificates_.poll();
  }
  api_.poll();
  api_.with_snapshot([this, sequence = core.updates().committed()](ApiService::Snapshot tree) {
    sample(std::move(tree), sequence);
  });
}

void Node::sample(ApiService::Snapshot tree, Sequence sequence) {
  auto measure = [host = host_, config = runtime_.config(), tree = std::move(tree), sequence]() mutable {
    auto sample = host->sample(*tree, sequence, config);
    return std::pair(std::move(sample), std::move(tree));
  };
  sampler_.run(std::move(measure), [this](auto measured) {
    HostSampler::Sample& sample = measured.first;
    runtime_.deliver(core::LoadSampled{sample.load});
    if (sample.may_log_in && !runtime_.core().leaving())
      logins_.update(sample.absent_disk, uptime_now());
    else
      logins_.cancel();
    if (sample.probes) prober_.set_plan(std::move(*sample.probes));
    const bool takes_part = runtime_.core().takes_part();
    if (takes_part) {
      auto checked = preflight_.checked_among(std::move(sample.versions));
      runtime_.deliver(core::ReadinessChecked{
          preflight_.with(std::move(sample.unreachable), measured.second, sample.fingerprint, uptime_now()),
          preflight_.take_devices_to_test(), preflight_.notes(), std::move(checked), sample.unchecked_nodes});
    }
    // A sample reads all groups, so a large cluster samples less often.
    quick_pause_ = std::clamp(Duration::milliseconds(4) * static_cast<int64_t>(sample.groups),
                              quick_pause_min, poll_interval);
    const bool awaits_results =
        takes_part && (sample.unchecked_nodes.contains(runtime_.config().node) || preflight_.has_news());
    pause_ = has_changed_groups_ ? quick_pause_
             : awaits_results    ? std::clamp(pause_ * 5 / 4, quick_pause_, poll_interval)
                                 : Duration();
    is_sampling_ = false;
    next_poll_ = monitors_.after(pause_.ns == 0 ? poll_interval : pause_, [this] { poll(); });
    sampler_.run([freed_there = std::move(measured.second)] {});  // freeing a large tree takes long
  });
}

// A service is not protected until this node has checked it, so a change must not wait for the next poll.
void Node::poll_soon_after(const std::vector<core::ChangeNotice>& notices) {
  const auto concerns_checks = [](const core::ChangeNotice& notice) {
    return notice.key.starts_with("groups/") || notice.key.starts_with("resources/") ||
           notice.name == core::node::Joins || notice.name == core::cluster::FunctionalLevel;
  };
  if (has_changed_groups_ || std::ranges::none_of(notices, concerns_checks)) return;
  has_changed_groups_ = true;
  pause_ = quick_pause_;
  if (!is_sampling_ && quick_pause_ < poll_interval)
    next_poll_ = monitors_.after(quick_pause_, [this] { poll(); });
}

void Node::before_output(const core::Event&, const core::Output& output) {
  if (output.log_level == core::own_log_level)
    set_log_level(runtime_.config().log_level);
  else if (output.log_level)
    set_log_level(*output.log_level);
  if (output.witnesses) disks_.on_witnesses_changed(*output.witnesses);
  const core::Core& core = runtime_.core();
  for (const auto& write : output.replica) {
    // Before the node takes part, the updates are history from the log.
    if (core.takes_part())
      dns_cleanup_.follow(write.notices, core.tree(), runtime_.config().node, core.membership().view().set());
    if (core.takes_part()) certificates_.follow(write.notices);
    if (core.takes_part()) poll_soon_after(write.notices);
    network_.tickle_acks().follow(write, core.tree());
    if (write.news && write.update) compare_clocks(write.update->wall_time_ms());
  }
}

void Node::after_step(const core::Event& event, const core::Output& output) {
  if (output.incarnation_ended) stall_watch_.reset();
  if (const auto* heard = std::get_if<core::DatagramReceived>(&event)) {
    const core::Core& core = runtime_.core();
    // A node that was paused beyond its lease may not know yet that it was removed.
    gaps_.on_heartbeat(heard->from, heard->incarnation,
                       core.takes_part() && uptime_now() < core.membership().lease_until() &&
                           core.membership().view().contains(heard->from, heard->incarnation),
                       heard->received_at);
  }
  prober_.set_quick(runtime_.core().wants_quick_probes());
  network_.tickle_acks().after_step(runtime_.core());
  StallWatch::done(name_of_event(event));
}

void Node::compare_clocks(uint64_t owner_ms) {
  const uint64_t now = wall_ms();
  if (std::max(now, owner_ms) - std::min(now, owner_ms) <= 60'000) return preflight_.notice("clock", "");
  const std::string owner = runtime_.peers().name_of(runtime_.core().membership().view().owner);
  preflight_.notice("clock", fmt::format("the clocks of this node and node '{}' are more than a minute "
                                         "apart. Check time synchronization on both nodes with: timedatectl",
                                         owner));
}

uint64_t Node::wall_ms() {
  return wall_clock_ms();
}

void Node::set_timer(Instant deadline) {
  if (std::exchange(deadline_, deadline) == deadline) return;  // saves a system call in most steps
  timer_.expires_after(
      std::chrono::nanoseconds(std::clamp<int64_t>((deadline - uptime_now()).ns, 0, 1'000'000'000)));
  timer_.async_wait([this, loop = loop_](asio::error_code cancelled) {
    if (cancelled || loop.closed()) return;
    deadline_.reset();
    runtime_.deliver(core::TimeReached{});
  });
}

// If the gates have already closed, the core notices by its own clock and leaves the cluster.
void Node::set_gates(const core::GateLease& lease) {
  if (!grant_) return;
  if (const auto renewed = grant_->renew(lease.open_until, lease.close_at); !renewed)
    log(Priority::error, renewed.error().text());
}

void Node::report_watchdog_problem(const std::string& why) {
  log(Priority::warning, why);
  // A missing device has its own warning.
  if (access(runtime_.config().watchdog.device.c_str(), F_OK) == 0) preflight_.notice("watchdog", why);
}

}  // namespace holdfast
