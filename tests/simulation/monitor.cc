#include "simulation/monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/time/lifetimes.h"
#include "simulation/plugins.h"

namespace holdfast::sim {
namespace {

// A machine that is slow has little room, and here two starts at once are many.
monitor::StartQueue start_queue(Machine& machine, const ResourceFaults& faults) {
  return monitor::StartQueue([&] { return faults.slow_permille == 0 || machine.random.chance(20); }, 1);
}

}  // namespace

template <typename What>
void Monitor::turn(What what) {
  run([this, what = std::move(what)]() mutable {
    if (!ended_) return;
    const Instant now = this->now();
    what(now);
    monitor_.check_time(now);
    monitor_.begin_starts();
    if (!monitor_.result()) return arm();
    // Out of its own stack: whoever hears it removes this process.
    time().after(Duration{0}, std::exchange(ended_, nullptr));
  });
}

Monitor::Monitor(Scheduler& time, Machine& machine, Dependencies& around, const ResourceFaults& faults,
                 std::shared_ptr<GrantDescriptor> grant, std::shared_ptr<LedgerFile> file,
                 const MonitorLinkConfig& config, Watchdog* watchdog,
                 std::function<void(monitor::FromMonitor)> say, std::function<void()> ended)
    : Process(time, machine),
      around_(around),
      faults_(faults),
      watchdog_(watchdog),
      grant_(std::move(grant)),
      say_(std::move(say)),
      ended_(std::move(ended)),
      ledger_({},
              [file = std::move(file)](const LedgerFile& entries, monitor::LedgerChange) -> Status {
                *file = entries;
                return {};
              }),
      monitor_(static_cast<monitor::MonitorPorts&>(*this), inbox_, ledger_, start_queue(machine, faults),
               config.hello, machine.clock(),
               {watchdog, Duration::seconds(config.watchdog_s), config.watchdog_later}) {
  turn([](Instant) {});
}

Monitor::~Monitor() {
  dead_ = true;
  if (watchdog_ != nullptr) watchdog_->on_monitor_exit();
  unwind();
  while (!instances.empty()) discard(*instances.begin());
}

void Monitor::arm() {
  const Instant now = this->now(), next = monitor_.next_deadline(now);
  if (armed_ <= next && armed_ > now) return;
  armed_ = next;
  after(std::max(next - now, Duration{1}), [this, next] {
    if (armed_ != next) return;
    armed_ = Instant::infinite();
    turn([](Instant) {});
  });
}

void Monitor::hear(monitor::ToMonitor message, std::weak_ptr<const void> service) {
  turn([this, message = std::move(message), service = std::move(service),
        waits = asleep()](Instant now) mutable {
    if (!waits || !service.expired()) monitor_.receive(std::move(message), now);
  });
}

void Monitor::service_gone() {
  connected_ = false;
  turn([this](Instant now) { monitor_.service_gone("The service is gone.", now); });
}

monitor::Handover Monitor::hand_over() {
  monitor::Handover out;
  turn([&](Instant now) { out = monitor_.hand_over(now).value(); });
  connected_ = true;
  return out;
}

void Monitor::send(const monitor::FromMonitor& message) {
  if (connected_) say_(message);
}

void Monitor::post(std::function<void()> work) {
  after(Duration::microseconds(5), [this, work = std::move(work)] { turn([&](Instant) { work(); }); });
}

// Loading takes no time, unless it is going to fail.
const monitor::Plugin* Monitor::loaded_plugin(const std::string& type) {
  if (!loaded_.contains(type) && faults_.fail_permille > 0 &&
      machine().random.below(1000) < static_cast<uint64_t>(faults_.fail_permille))
    return nullptr;
  loaded_.insert(type);
  return simulated_plugin(type);
}

Result<const monitor::Plugin*> Monitor::find_plugin(const std::string& type) {
  return fail(ErrorCode::timeout, "the plug-in for resource type '" + type + "' cannot be loaded");
}

bool Monitor::break_one(uint64_t which) {
  if (breakable.empty() || asleep()) return false;
  auto one = breakable.begin();
  std::advance(one, static_cast<long>(which % breakable.size()));
  const auto fail = one->second;
  turn([&](Instant) { fail("it broke"); });
  return true;
}

}  // namespace holdfast::sim
