// Machine: the hardware and the kernel under one node: its clocks, which stand still while it is paused, its
// addresses, which expire by themselves, the programs of resources, and the writers of its mounted disks; all
// of them go on whatever happens to who manages them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/tests/random.h"
#include "base/time/time.h"
#include "model/state/readiness.h"
#include "simulation/scheduler.h"
#include "simulation/target.h"
#include "simulation/write_gate.h"

namespace holdfast::sim {

// What the checkers want to know about at once.
class Witness {
 public:
  virtual ~Witness() = default;
  // "address …" is answered for by this node, "program …" can do something there; or no more.
  virtual void active_changed(int node, const std::string& what, bool active) = 0;
  // A write passed the gate of this node.
  virtual void write_passed(int node) = 0;
};

class MdKernel;

class Machine {
 public:
  Machine(Scheduler& time, Witness& witness, uint64_t seed, int id);

  const int id;
  Random random;

  // The clock of base/time/clock.h: nobody steers it, but oscillators differ.
  Instant clock() const { return to_local(time_.now()); }
  // That of the kernel's timers: an NTP client lets it run slower or faster for as long as it likes.
  Instant kernel_clock() const;
  void steer(int64_t permille);
  // How far it has been steered since the machine booted.
  Duration steered() const { return kernel_clock() - clock() - kernel_ahead_; }
  Instant when_kernel_shows(Instant kernel) const;  // in the world's time, as things are
  Instant to_world(Instant local) const;            // when the clock will show it, as things are
  uint64_t wall_ms() const { return static_cast<uint64_t>(clock().ns / 1'000'000) + wall_offset_ms; }
  void set_drift(int64_t parts_per_million);
  uint64_t wall_offset_ms = 1'700'000'000'000ULL;
  std::set<std::string> cannot_start;   // resources that lack something on this machine
  std::set<std::string> cannot_stop;    // resources that only a power-off stops
  std::set<std::string> failed_starts;  // of these resources, since a rule last took them
  bool has_uplink = false;              // Uplinks delivers the results of its connectivity checks.
  bool has_preflight = false;           // The readiness checks find `cannot_start`.
  std::vector<core::ReadinessProblem> invented_problems;  // The checks report these too.
  std::map<std::string, int> starts;                      // by resource
  std::map<std::string, std::string> nvme_records;        // survive a power loss
  std::shared_ptr<MdKernel> md;                           // null until a mirror needs it
  bool has_old_module = false;                            // Its write gates count no errors.

  bool powered() const { return powered_; }
  uint64_t boots() const { return power_cycles_; }
  void power_off();
  void power_on() { powered_ = true; }
  // The whole machine stands still, its clock too.
  void pause();
  void resume();
  bool paused() const { return paused_; }
  Instant resumed_at() const { return resumed_at_; }  // of the world
  std::function<void()> on_resume;

  // How long it is until work of that length is done, after all that was given to the processor before.
  Duration compute(Duration work) {
    busy_until_ = std::max(busy_until_, clock()) + work;
    return busy_until_ - clock();
  }

  // Kernel addresses.
  void put_address(const std::string& address, Duration lifetime);
  void delete_address(const std::string& address);
  bool answers_for(const std::string& address) const;  // to the network, now

  // Programs of resources. What is frozen does nothing.
  void start_program(const std::string& name, bool frozen);
  void freeze_program(const std::string& name, bool frozen);
  void end_program(const std::string& name);
  void thaw_programs();
  bool runs(const std::string& resource) const;   // something of it
  bool is_active(const std::string& what) const;  // as the witness is told

  // Kernel disks: one session a LUN, which every process of the machine shares.
  const std::shared_ptr<Session>& disk(Target& target, uint32_t path = 0);
  // A mounted file system writes by itself, as the owner's generation, until it is dismounted. Behind a gate
  // (`grant` is not null) each write waits until that is open, and after a refused one there are no more.
  void mount(Target& target, uint64_t generation, std::shared_ptr<Grant> grant);
  void unmount(Target& target);
  bool mounted(Target& target) const;
  enum class Writes : uint8_t { none, pass, wait, refused };
  Writes writes(Target& target) const;
  // For `time`, file system writes wait in the initiator's queue, below the gate. Reservation commands bypass
  // that queue, as they bypass dm-multipath.
  void stall_writes(Target& target, Duration time) { queues_[&target].stalled_until = time_.now() + time; }
  bool has_queued_writes(Target& target) { return queues_[&target].writes > 0; }

 private:
  struct Queue {
    Instant stalled_until;  // in the world's time
    int writes = 0;
  };
  struct Mount {
    uint64_t generation = 0;
    uint64_t token = 0;
    std::shared_ptr<Grant> gate;
  };
  Instant to_local(Instant world) const;
  void watch_address(const std::string& address);
  void send_to_all(bool active);
  void write_on(Target& target, uint64_t token);
  void send_queued(Target& target, const Request& write, const Session::Done& done);

  Scheduler& time_;
  Witness& witness_;
  const Bytes written_;  // by its file systems
  bool powered_ = true, paused_ = false;
  Instant anchor_world_, anchor_local_;
  int64_t drift_ppm_ = 0;
  Instant resumed_at_;
  Instant busy_until_;                    // local
  Instant steered_since_, steered_from_;  // local, and what the kernel's clock showed then
  int64_t steered_permille_ = 0;
  Duration kernel_ahead_;  // at the boot
  struct Address {
    Instant until;  // of the kernel's clock
    Duration late;  // the kernel looks once a second
  };
  std::map<std::string, Address> addresses_;
  std::map<std::string, bool> programs_;                                    // is it frozen?
  std::map<std::pair<Target*, uint32_t>, std::shared_ptr<Session>> disks_;  // by path
  std::map<Target*, Mount> mounts_;
  std::map<Target*, Queue> queues_;
  uint64_t next_token_ = 1, power_cycles_ = 0;
};

}  // namespace holdfast::sim
