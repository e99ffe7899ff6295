#include "simulation/plugins.h"

#include <map>
#include <utility>
#include <vector>

#include "base/time/lifetimes.h"
#include "iscsi/scsi/scsi_lun.h"
#include "model/properties/bounds.h"
#include "model/schema/objects.h"
#include "resources/md-mirror/mirror.h"
#include "resources/physical-disk/acquire.h"
#include "resources/physical-disk/retry.h"
#include "sdk/plugin.h"
#include "simulation/agent_watch.h"
#include "simulation/md_kernel.h"
#include "simulation/monitor.h"
#include "simulation/nvme_host.h"
#include "simulation/transport.h"

namespace holdfast::sim {

// What all types have: operations that take time, fail or hang.
class Simulated : public sdk::Instance {
 public:
  Simulated(sdk::Host host, const sdk::Context& context)
      : host_(host), monitor_(static_cast<Monitor&>(Process::current())), name_(context.resource()) {
    monitor_.instances.insert(this);
  }
  ~Simulated() override {
    monitor_.instances.erase(this);
    monitor_.breakable.erase(name_);
  }

  Status is_alive() override {
    return happens(monitor_.faults().fail_permille) ? fail(ErrorCode::timeout, "the check timed out")
                                                    : Status();
  }
  Result<sdk::Ended> offline() override {
    operate();
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "terminate overtook offline");
    return end();
  }
  Result<sdk::Ended> terminate() override {
    await_turn();
    kill();
    // Who hangs is killed.
    sleep_for(std::min(operation(), Duration::milliseconds(500)));
    return end();
  }

 protected:
  // Ends whatever there is of it; more than once, if need be.
  virtual void stop() = 0;
  // For destructors.
  void close() {
    if (!monitor_.dead()) stop();
  }

  Machine& machine() { return monitor_.machine(); }
  MdKernel& md() { return monitor_.around().md_kernel(machine().id); }
  bool happens(int permille) {
    return permille > 0 && machine().random.below(1000) < static_cast<uint64_t>(permille);
  }
  Duration operation() {
    const ResourceFaults& faults = monitor_.faults();
    if (happens(faults.hang_permille))
      return Duration::seconds(30 + static_cast<int64_t>(machine().random.below(60)));
    if (happens(faults.slow_permille))
      return Duration{
          static_cast<int64_t>(machine().random.below(static_cast<uint64_t>(faults.slow_max.ns)))};
    return Duration::microseconds(500 + static_cast<int64_t>(machine().random.below(20'000)));
  }
  void operate() { sleep_for(operation()); }
  // All resources of a node are held or killed at once, and share the processor.
  void await_turn() { sleep_for(machine().compute(Duration::microseconds(250))); }
  // Before it is brought up.
  Status begin() {
    operate();
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "terminate overtook online");
    if (happens(monitor_.faults().fail_permille)) return fail(ErrorCode::io, "it broke");
    if (machine().cannot_start.contains(name_)) {
      machine().failed_starts.insert(name_);
      return fail(ErrorCode::not_found, "a file is missing");
    }
    ++machine().starts[name_];
    return {};
  }
  void up() {
    up_ = true;
    monitor_.breakable[name_] = [this](const std::string& why) { host_.failed(why); };
  }
  bool is_up() const { return up_; }

  sdk::Host host_;
  Monitor& monitor_;
  const std::string name_;

 private:
  Result<sdk::Ended> end() {
    monitor_.breakable.erase(name_);
    // It goes on: a dismount that a process in the kernel's hands does not let end.
    if (up_ && (machine().cannot_stop.contains(name_) || happens(monitor_.faults().fail_permille))) {
      will_not_end();
      return fail(ErrorCode::busy, "it does not end");
    }
    const bool dirty = up_ && happens(monitor_.faults().fail_permille);
    stop();
    up_ = false;
    return sdk::Ended{dirty ? "it was ended by force" : "", dirty};
  }
  virtual void will_not_end() {}
  virtual void kill() {}

  bool up_ = false;
};

namespace {

constexpr Duration command_limit = Duration::seconds(2);
constexpr Duration acquire_limit = Duration::seconds(90);
constexpr Duration gate_watch = Duration::milliseconds(500);
constexpr Duration address_lifetime = address_lifetime_default;

template <typename Type>
Result<std::unique_ptr<Type>> make(sdk::Host host, const sdk::Context& context) {
  return std::make_unique<Type>(host, context);
}

class Disk final : public Simulated {
 public:
  using Simulated::Simulated;
  static Result<std::unique_ptr<Disk>> open(sdk::Host host, const sdk::Context& context) {
    return make<Disk>(host, context);
  }
  ~Disk() override { close(); }

  // As daemon/resources/physical-disk does, by its own code.
  Result<std::string> online(const sdk::Context& context, int*) override {
    RETURN_IF_ERROR(begin());
    const std::string device = context.text("Device");
    target_ = monitor_.around().find_disk(device, machine().id);
    if (target_ == nullptr) return fail(ErrorCode::not_found, "there is no such disk");
    const auto drain = [this]() -> Status {
      if (machine().has_queued_writes(*target_)) return fail(ErrorCode::busy, "a write is queued");
      return {};
    };
    RETURN_IF_ERROR(disk::wait_for_earlier_writes(device, drain, [this] { return !host_.cancelled(); }));
    own_ = {context.reservation_key()};
    luns_.clear();
    if (target_->lun.kind().is_nvme())
      luns_.push_back(make_kernel_nvme_lun(monitor_, *target_, 0, ""));
    else
      luns_.push_back(std::make_unique<scsi::ScsiLun>(
          scsi::Attachment{}, make_transport(monitor_, machine().disk(*target_), "", true)));
    disk::Claim claim{own_, {context.victim_key()}, device, command_limit, nullptr};
    claim.is_first_use = context.text("FirstStart") == "1";
    claim.nvme_fence = std::make_shared<nvme::HostFence>(make_host_fence(monitor_, *target_, device, 1));
    if (target_->lun.kind().separate_gateways)
      claim.nvme_portals = [this] {
        disk::Luns portals;
        portals.push_back(make_tcp_nvme_lun(monitor_, *target_, 1, host_id_of(machine().id), ""));
        return portals;
      };
    const auto attempt = [&](Duration, bool* answered) {
      claim.answered = std::make_shared<std::atomic<bool>>(false);
      disk::Taken paths;
      Status taken = disk::acquire(luns_, claim, &paths);
      *answered = *claim.answered;
      type_ = paths.type;
      return taken;
    };
    RETURN_IF_ERROR(disk::take_patiently(attempt, acquire_limit, [this] { return !host_.cancelled(); }));
    // Who slept between the last look and now is wrong, and harmless: its writes are refused.
    if (target_->lun.holder_key() == own_)
      monitor_.around().disk_acquired(*target_, machine().id, name_, context.generation());
    logins_ = machine().disk(*target_)->logins();
    if (context.text("MirrorHalf") == "1") {
      half_ = md().open_half(*target_, monitor_.grant() ? monitor_.grant()->grant() : nullptr);
      host_.publish("Identity", device);
    }
    host_.publish("Device", half_.empty() ? device : half_);
    host_.publish_if_set("Unreachable", "");
    good_at_ = uptime_now();
    up();
    return std::string();
  }
  Result<sdk::Ended> offline() override {
    const bool records = is_up() && target_->lun.kind().is_nvme();
    auto ended = Simulated::offline();
    if (!ended || !records) return ended;
    const Session& kernel = *machine().disk(*target_);
    if (kernel.is_idle() && kernel.logins() == logins_ && !machine().has_queued_writes(*target_) &&
        !machine().mounted(*target_))
      if (auto marked = nvme::mark_drained(*luns_.front(), own_, command_limit); !marked)
        host_.warn(marked.error().text());
    return ended;
  }
  Status is_alive() override {
    if (luns_.empty()) return fail(ErrorCode::not_found, "it is not reserved");
    const Status verified = disk::verify(*luns_.front(), own_, type_, command_limit);
    host_.publish_if_set("Unreachable", verified ? "" : "1");
    if (verified) good_at_ = uptime_now();
    const bool is_lost = !verified && verified.error().code == ErrorCode::conflict;
    return is_lost || uptime_now() - good_at_ >= Duration::seconds(45) ? verified : Status();
  }

 private:
  // It stays reserved for its next owner.
  void stop() override {
    if (!half_.empty()) md().close_half(std::exchange(half_, ""));
  }

  Target* target_ = nullptr;
  std::string half_;  // the device of a mirror's half
  ReservationKey own_;
  scsi::ReservationType type_{};
  disk::Luns luns_;
  uint64_t logins_ = 0;  // of the kernel's session, at the start
  Instant good_at_;
};

// The product's own code, on a simulated kernel.
class Mirror final : public Simulated {
 public:
  Mirror(sdk::Host host, const sdk::Context& context)
      : Simulated(host, context), mirror_(host, md().operations()) {}
  static Result<std::unique_ptr<Mirror>> open(sdk::Host host, const sdk::Context& context) {
    return make<Mirror>(host, context);
  }
  Result<std::string> online(const sdk::Context& context, int* event_fd) override {
    RETURN_IF_ERROR(begin());
    return mirror_.online(context, event_fd);
  }
  Status review(const sdk::Context& context) { return mirror_.review(context); }
  Status looks_alive() override { return mirror_.looks_alive(); }
  Status is_alive() override { return mirror_.is_alive(); }
  Result<sdk::Ended> offline() override { return mirror_.offline(); }
  Result<sdk::Ended> terminate() override { return mirror_.terminate(); }

 private:
  void stop() override {}

  mirror::Mirror mirror_;
};

class FileSystem final : public Simulated {
 public:
  using Simulated::Simulated;
  static Result<std::unique_ptr<FileSystem>> open(sdk::Host host, const sdk::Context& context) {
    return make<FileSystem>(host, context);
  }
  ~FileSystem() override { close(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    RETURN_IF_ERROR(begin());
    // Nothing fences this device, so its mount must be exclusive like a program.
    unfenced_ = context.text("Device") == "/dev/unfenced";
    if (unfenced_) {
      RETURN_IF_ERROR(host_.record("process", name_));
      machine().start_program(name_, false);
      up();
      return std::string();
    }
    is_on_mirror_ = context.provided("StackedDevice").has_value();
    if (is_on_mirror_) {
      RETURN_IF_ERROR(host_.record("mount", "/dev/mirror"));
      RETURN_IF_ERROR(md().mount());
      up();
      return std::string();
    }
    target_ = monitor_.around().find_disk(context.provided("Device").value_or(""), machine().id);
    if (target_ == nullptr) return fail(ErrorCode::not_found, "there is no disk");
    device_ = *context.provided("Device");
    RETURN_IF_ERROR(host_.record("mount", device_));
    machine().mount(*target_, context.generation(), monitor_.grant() ? monitor_.grant()->grant() : nullptr);
    up();
    if (monitor_.grant()) watch_gate(++watch_);
    return std::string();
  }
  Status is_alive() override {
    if (is_on_mirror_ && md().has_failed_mount()) return fail(ErrorCode::io, "a write has failed");
    return Simulated::is_alive();
  }

 private:
  // The kernel tells of a gate that closed: nothing that is written behind it arrives any more.
  void watch_gate(uint64_t watch) {
    monitor_.after(gate_watch, [this, watch, alive = std::weak_ptr<int>(token_)] {
      if (alive.expired() || watch != watch_ || !is_up()) return;
      if (gate_state(*monitor_.grant()->grant(), machine().kernel_clock()) == GateState::closed)
        return host_.failed("its write gate is closed");
      watch_gate(watch);
    });
  }
  void kill() override {
    if (unfenced_) machine().freeze_program(name_, true);
  }
  void stop() override {
    ++watch_;
    if (!is_up()) return;
    if (unfenced_) {
      machine().end_program(name_);
      return host_.forget("process", name_);
    }
    if (is_on_mirror_) {
      md().unmount();
      return host_.forget("mount", "/dev/mirror");
    }
    machine().unmount(*target_);
    host_.forget("mount", device_);
  }

  Target* target_ = nullptr;
  std::string device_;
  bool unfenced_ = false, is_on_mirror_ = false;
  uint64_t watch_ = 0;
  std::shared_ptr<int> token_ = std::make_shared<int>();
};

class Address final : public Simulated {
 public:
  using Simulated::Simulated;
  static Result<std::unique_ptr<Address>> open(sdk::Host host, const sdk::Context& context) {
    return make<Address>(host, context);
  }
  ~Address() override { close(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    RETURN_IF_ERROR(begin());
    address_ = context.text("Address");
    if (!core::objects::parse_ip(address_)) return fail(ErrorCode::invalid_argument, "it has no address");
    // Waits for an owner whose kernel still has to expire the address; then takes it.
    const Instant until = uptime_now() + address_conflict_wait;
    while (!context.handed_over()) {
      sleep_for(core::address_probe_time);
      if (host_.cancelled()) return fail(ErrorCode::cancelled, "terminate overtook online");
      if (!monitor_.around().somebody_answers_for(address_, machine().id) || uptime_now() >= until) break;
    }
    RETURN_IF_ERROR(host_.record("address", address_));
    up();
    keeps_ = true;
    refresh();
    keep(++keeper_);
    return std::string();
  }
  Status hold() override {
    await_turn();
    held_ = true;
    machine().delete_address(address_);
    return {};
  }
  Status release() override {
    held_ = false;
    if (keeps_) refresh();
    return {};
  }

 private:
  // The refreshes end with the first attempt to end it, so one that cannot be deleted expires.
  void will_not_end() override { keeps_ = false; }
  // Terminate begins with that, and a hold waits behind it.
  void kill() override {
    keeps_ = false;
    machine().delete_address(address_);
  }
  void stop() override {
    keeps_ = held_ = false;
    machine().delete_address(address_);
    host_.forget("address", address_);
  }
  void refresh() {
    if (!held_ && host_.lease_valid()) machine().put_address(address_, address_lifetime);
  }
  void keep(uint64_t keeper) {
    monitor_.after(address_refresh(address_lifetime), [this, keeper, alive = std::weak_ptr<int>(token_)] {
      if (alive.expired() || !keeps_ || keeper != keeper_) return;
      refresh();
      keep(keeper);
    });
  }

  std::string address_;
  bool keeps_ = false, held_ = false;
  uint64_t keeper_ = 0;
  std::shared_ptr<int> token_ = std::make_shared<int>();
};

// Some start a part of them elsewhere, as `docker run` does. /bin/slow needs all of its StopTimeout to stop,
// and /bin/flaky passes only every third thorough check.
class Program final : public Simulated {
 public:
  Program(sdk::Host host, const sdk::Context& context)
      : Simulated(host, context), parts_{context.text("Unit", name_)} {
    if (happens(250)) parts_.push_back(name_ + "/container");
  }
  static Result<std::unique_ptr<Program>> open(sdk::Host host, const sdk::Context& context) {
    return make<Program>(host, context);
  }
  ~Program() override { close(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    RETURN_IF_ERROR(begin());
    command_ = context.text("CommandLine");
    HOLDFAST_TRY(stop_timeout_, context.milliseconds("StopTimeout", 30'000, 0, 3'600'000));
    checks_ = 0;
    for (const auto& part : parts_) RETURN_IF_ERROR(host_.record("process", part));
    // One that is held is frozen before it executes anything.
    for (const auto& part : parts_) machine().start_program(part, held_);
    freeze(held_);
    up();
    if (happens(monitor_.faults().lie_permille)) return fail(ErrorCode::io, "it failed, it says");
    return std::string();
  }
  Result<sdk::Ended> offline() override {
    if (command_ != "/bin/slow") return Simulated::offline();
    const KeepWaiting keep_waiting = host_.pending("the program is saving its data");
    for (const Instant until = uptime_now() + stop_timeout_; held_ || uptime_now() < until;) {
      if (!keep_waiting()) return fail(ErrorCode::cancelled, "terminate overtook offline");
      sleep_for(Duration::milliseconds(20));
    }
    RETURN_IF_ERROR(Simulated::offline());
    return sdk::Ended{"the program saved its data"};
  }
  Status looks_alive() override { return {}; }
  Status is_alive() override {
    if (command_ == "/bin/flaky" && ++checks_ % 3 != 0)
      return fail(ErrorCode::timeout, "the check timed out");
    return Simulated::is_alive();
  }
  Status hold() override {
    await_turn();
    freeze(held_ = true);
    return {};
  }
  Status release() override {
    freeze(held_ = false);
    return {};
  }

 private:
  using Parts = std::vector<std::string>;
  void freeze(bool frozen) {
    for (const auto& part : parts_) machine().freeze_program(part, frozen);
  }
  // With SIGKILL pending it does nothing more, though it may take long until it is gone.
  void kill() override { freeze(true); }
  void stop() override {
    held_ = false;
    for (const auto& part : parts_) {
      machine().end_program(part);
      host_.forget("process", part);
    }
  }

  Parts parts_;
  std::string command_;
  Duration stop_timeout_;
  int checks_ = 0;
  bool held_ = false;
};

// Where its own `stop` fails it goes on, whatever happens to its monitor.
class Agent final : public Simulated {
 public:
  using Simulated::Simulated;
  static Result<std::unique_ptr<Agent>> open(sdk::Host host, const sdk::Context& context) {
    return make<Agent>(host, context);
  }
  ~Agent() override { close(); }

  Result<std::string> online(const sdk::Context&, int*) override {
    RETURN_IF_ERROR(begin());
    RETURN_IF_ERROR(host_.record("command", program_));
    machine().start_program(program_, false);
    up();
    return std::string();
  }
  Status hold() override {
    if (!is_up()) return {};
    return fail(ErrorCode::unsupported, "it has nothing that could be frozen");
  }

 private:
  void stop() override {
    machine().end_program(program_);
    host_.forget("command", program_);
  }

  const std::string program_ = name_ + std::string(agent_suffix);
};

template <typename Type>
monitor::Plugin plugin(const char* type, uint32_t flags) {
  static const holdfast_plugin table = sdk::plugin_table<Type>(type, "simulated", flags);
  return {type, &table};
}

}  // namespace

void discard(Simulated* instance) {
  delete instance;
}

const monitor::Plugin* simulated_plugin(const std::string& type) {
  static const std::map<std::string, monitor::Plugin> plugins = {
      {"physical-disk", plugin<Disk>("physical-disk", 0)},
      {"md-mirror", plugin<Mirror>("md-mirror", 0)},
      {"filesystem", plugin<FileSystem>("filesystem", 0)},
      {"ip-address", plugin<Address>("ip-address", HOLDFAST_UNGUARDED)},
      {"generic-program", plugin<Program>("generic-program", HOLDFAST_UNGUARDED)},
      {"systemd-unit", plugin<Program>("systemd-unit", HOLDFAST_UNGUARDED)},
      {"ocf-agent", plugin<Agent>("ocf-agent", HOLDFAST_UNGUARDED)}};
  auto it = plugins.find(type);
  return it == plugins.end() ? nullptr : &it->second;
}

}  // namespace holdfast::sim
