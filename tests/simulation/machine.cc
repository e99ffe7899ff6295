#include "simulation/machine.h"

#include <utility>

#include "iscsi/scsi/sense.h"

namespace holdfast::sim {
namespace {
constexpr Duration write_pace = Duration::milliseconds(80);
constexpr Duration held_look = Duration::milliseconds(10);
constexpr Duration write_limit = Duration::seconds(30);
constexpr uint64_t block = 4096;
// Of the kernel's own initiator, which every process of the machine shares.
constexpr uint32_t kernel_port = 100;
constexpr uint64_t kernel_looks_every_ns = 1'000'000'000;
}  // namespace

Machine::Machine(Scheduler& time, Witness& witness, uint64_t seed, int number)
    : id(number),
      random(seed),
      time_(time),
      witness_(witness),
      written_(std::make_shared<const std::string>(block, static_cast<char>('a' + id))),
      anchor_world_(time.now()) {
  // No two machines have booted at the same time.
  anchor_local_ = Instant{1'000'000'000'000 + static_cast<int64_t>(random.below(1'000'000'000'000ULL))};
  // They have been steered apart since the machine booted.
  steered_since_ = anchor_local_;
  kernel_ahead_ = Duration{static_cast<int64_t>(random.below(1'000'000'000'000ULL))};
  steered_from_ = anchor_local_ + kernel_ahead_;
}

Instant Machine::kernel_clock() const {
  const Duration passed = clock() - steered_since_;
  return steered_from_ + passed + Duration{passed.ns / 1000 * steered_permille_};
}

void Machine::steer(int64_t permille) {
  const Instant now = clock(), kernel = kernel_clock();
  steered_since_ = now;
  steered_from_ = kernel;
  steered_permille_ = permille;
}

Instant Machine::when_kernel_shows(Instant kernel) const {
  const Duration left = kernel - steered_from_;
  if (steered_permille_ == 0) return to_world(steered_since_ + left);
  // Never before its time: more than is lost when nanoseconds are rounded.
  constexpr Duration rounding = Duration::microseconds(2);
  return to_world(steered_since_ + Duration{left.ns / (1000 + steered_permille_) * 1000} + rounding);
}

Instant Machine::to_local(Instant world) const {
  if (paused_) return anchor_local_;
  // Never backwards, not by a nanosecond either.
  const int64_t passed = (world - anchor_world_).ns;
  return anchor_local_ +
         Duration{passed + passed / 1'000'000 * drift_ppm_ + passed % 1'000'000 * drift_ppm_ / 1'000'000};
}

Instant Machine::to_world(Instant local) const {
  if (local >= Instant::infinite()) return local;
  const int64_t left = (local - anchor_local_).ns;
  Instant world = anchor_world_ + Duration{left - left / 1'000'000 * drift_ppm_};
  // Never before its time: the clock must show it then.
  while (!paused_ && to_local(world) < local) world = world + (local - to_local(world));
  return world;
}

void Machine::set_drift(int64_t parts_per_million) {
  const Instant local = clock();
  anchor_local_ = local;
  anchor_world_ = time_.now();
  drift_ppm_ = parts_per_million;
}

void Machine::pause() {
  if (paused_) return;
  anchor_local_ = clock();
  anchor_world_ = time_.now();
  paused_ = true;
  send_to_all(false);
}

void Machine::send_to_all(bool active) {
  for (const auto& [address, lease] : addresses_) witness_.active_changed(id, "address " + address, active);
  for (const auto& [name, frozen] : programs_)
    if (!frozen) witness_.active_changed(id, "program " + name, active);
}

void Machine::resume() {
  if (!paused_) return;
  paused_ = false;
  anchor_world_ = resumed_at_ = time_.now();
  send_to_all(true);
  for (const auto& [address, lease] : addresses_) watch_address(address);
  for (const auto& [target, mount] : mounts_) write_on(*target, mount.token);
  if (on_resume) on_resume();
}

void Machine::power_off() {
  if (!paused_) send_to_all(false);
  powered_ = false;
  paused_ = false;
  ++power_cycles_;
  addresses_.clear();
  programs_.clear();
  cannot_stop.clear();
  mounts_.clear();
  queues_.clear();
  disks_.clear();
  md.reset();
}

void Machine::put_address(const std::string& address, Duration lifetime) {
  const bool fresh = !addresses_.count(address);
  addresses_[address] = {kernel_clock() + lifetime,
                         Duration{static_cast<int64_t>(random.below(kernel_looks_every_ns))}};
  if (fresh) witness_.active_changed(id, "address " + address, true);
  watch_address(address);
}

void Machine::watch_address(const std::string& address) {
  const Instant until = addresses_[address].until, goes = until + addresses_[address].late;
  time_.at(when_kernel_shows(goes), [this, address, until, goes, cycles = power_cycles_] {
    auto it = addresses_.find(address);
    if (cycles != power_cycles_ || paused_ || it == addresses_.end() || it->second.until != until) return;
    if (goes > kernel_clock()) return watch_address(address);  // it is steered in another way now
    delete_address(address);
  });
}

void Machine::delete_address(const std::string& address) {
  if (addresses_.erase(address) != 0 && !paused_) witness_.active_changed(id, "address " + address, false);
}

void Machine::start_program(const std::string& name, bool frozen) {
  if (programs_.emplace(name, frozen).second && !frozen) witness_.active_changed(id, "program " + name, true);
}

void Machine::freeze_program(const std::string& name, bool frozen) {
  auto it = programs_.find(name);
  if (it == programs_.end() || it->second == frozen) return;
  it->second = frozen;
  witness_.active_changed(id, "program " + name, !frozen);
}

void Machine::thaw_programs() {
  for (const auto& [name, frozen] : std::map(programs_))
    if (frozen) freeze_program(name, false);
}

void Machine::end_program(const std::string& name) {
  auto it = programs_.find(name);
  if (it == programs_.end()) return;
  const bool was_active = !it->second;
  programs_.erase(it);
  if (was_active) witness_.active_changed(id, "program " + name, false);
}

bool Machine::runs(const std::string& resource) const {
  for (auto it = programs_.lower_bound(resource); it != programs_.end() && it->first.starts_with(resource);
       ++it)
    if (it->first.size() == resource.size() || it->first[resource.size()] == '/') return true;
  return false;
}

bool Machine::is_active(const std::string& what) const {
  if (!powered_ || paused_) return false;
  const std::string name = what.substr(what.find(' ') + 1);
  if (what.starts_with("address ")) return addresses_.count(name) != 0;
  auto it = programs_.find(name);
  return it != programs_.end() && !it->second;
}

bool Machine::answers_for(const std::string& address) const {
  return powered_ && !paused_ && addresses_.count(address);
}

const std::shared_ptr<Session>& Machine::disk(Target& target, uint32_t path) {
  auto& session = disks_[{&target, path}];
  if (!session) session = std::make_shared<Session>(target, id, kernel_port + path * Target::ports_of_path);
  return session;
}

bool Machine::mounted(Target& target) const {
  return mounts_.count(&target) != 0;
}

Machine::Writes Machine::writes(Target& target) const {
  auto it = mounts_.find(&target);
  if (it == mounts_.end()) return Writes::none;
  if (!it->second.gate) return Writes::pass;
  const GateState state = gate_state(*it->second.gate, kernel_clock());
  return state == GateState::open ? Writes::pass : state == GateState::held ? Writes::wait : Writes::refused;
}

void Machine::mount(Target& target, uint64_t generation, std::shared_ptr<Grant> grant) {
  Mount& m = mounts_[&target];
  m.generation = generation;
  m.gate = std::move(grant);
  if (m.gate) m.gate->has_gate = true;
  m.token = next_token_++;
  write_on(target, m.token);
}

void Machine::unmount(Target& target) {
  mounts_.erase(&target);
}

void Machine::write_on(Target& target, uint64_t token) {
  auto it = mounts_.find(&target);
  if (it == mounts_.end() || it->second.token != token || paused_ || !powered_) return;
  Session& session = *disk(target);
  auto again = [this, &target, token, cycles = power_cycles_](Duration d) {
    time_.after(d, [this, &target, token, cycles] {
      if (cycles == power_cycles_) write_on(target, token);
    });
  };
  if (!session.is_open()) {
    // The kernel logs in again by itself, and repeats what it has.
    session.login(write_limit, [again](Reply r) { again(r.answered ? write_pace : Duration::seconds(1)); });
    return;
  }
  if (it->second.gate) {
    const Writes now = writes(target);
    if (now == Writes::refused) return;
    if (now == Writes::wait) return again(held_look);
    witness_.write_passed(id);
  }
  // The kernel repeats what met a unit attention or a target that is busy, whatever that says of
  // reservations.
  const auto done = [again](const Reply& r) {
    const bool repeats = r.answered && r.answer.status != scsi::status_good &&
                         r.answer.status != scsi::status_reservation_conflict;
    again(repeats ? Duration::microseconds(100) : write_pace);
  };
  Request write = write_request(random.below(16) * block, written_,
                                std::to_string(id) + " " + std::to_string(it->second.generation));
  Queue& queue = queues_[&target];
  if (time_.now() >= queue.stalled_until) return session.send(std::move(write), write_limit, done);
  ++queue.writes;
  send_queued(target, write, done);
}

// The session keeps the order of commands, so a later registration cannot overtake a write that left the
// queue.
void Machine::send_queued(Target& target, const Request& write, const Session::Done& done) {
  time_.after(Duration::milliseconds(100), [this, &target, write, done, cycles = power_cycles_] {
    if (cycles != power_cycles_) return;
    Queue& queue = queues_[&target];
    if (paused_ || time_.now() < queue.stalled_until) return send_queued(target, write, done);
    --queue.writes;
    if (!disk(target)->is_open()) return done({});
    disk(target)->send(write, write_limit, done);
  });
}

}  // namespace holdfast::sim
