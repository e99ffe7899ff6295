// Target: where a logical unit lives, and the sessions that lead to it. Everything that takes time on the way
// to a disk is here: commands travel, wait in a frozen target, are executed, and their answers travel back or
// get lost. A command whose sender has given up may still be executed, as with real targets.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/tests/random.h"
#include "simulation/logical_unit.h"
#include "simulation/scheduler.h"

namespace holdfast::sim {

struct TargetFaults {
  Duration latency_min = Duration::microseconds(20), latency_max = Duration::microseconds(150);  // one way
  Duration landing_min = Duration::microseconds(20), landing_max = Duration::microseconds(200);  // of a write
  int lost_answer_permille = 0;
  int late_permille = 0;  // a write that the target has accepted and puts down up to `late_max` later
  Duration late_max = Duration::milliseconds(6000);
  // Of the medium: one write that is acknowledged and never there, one that lands elsewhere.
  bool lose_next = false, misdirect_next = false;
  int slow_permille = 0;  // a command or a landing that takes up to `slow_max`
  Duration slow_max = Duration::milliseconds(1500);
  // Answers that say that nothing was done: busy, not ready, a full queue, every unit attention.
  int odd_permille = 0;
  bool lose_reset = false;  // the session breaks before the answer to the next reset
};

class Target {
 public:
  // `name`: of its unit, see LogicalUnit.
  Target(Scheduler& time, uint64_t seed, uint64_t bytes, TargetKind kind, std::string name);

  LogicalUnit lun;
  TargetFaults faults;

  // Like holdfast-witness, the target reports how many sessions were opened.
  bool counts_opens = false;
  uint64_t open_count = 0;

  // Nodes whose way to the target is cut, and single paths of nodes. Each path has initiator ports of its
  // own.
  static constexpr uint32_t ports_of_path = 1000;
  std::set<int> cut;
  std::set<std::pair<int, uint32_t>> cut_paths;
  std::function<bool(int node)> has_route;  // set if the target runs on a node
  bool reaches(int node, uint32_t path) const {
    return !cut.count(node) && !cut_paths.count({node, path}) && (!has_route || has_route(node));
  }

  void freeze() { frozen_ = true; }
  void thaw();
  bool frozen() const { return frozen_; }
  // A node has sent only a part of a write. As on LIO, no reset finishes until the target gives up that write
  // after `timeout`.
  void await_write(Duration timeout) {
    awaits_write_until_ = std::max(awaits_write_until_, time_.now() + timeout);
  }
  bool awaits_write() const { return time_.now() < awaits_write_until_; }
  // A login waits for the pending reset of its own port, and later logins of all ports wait behind it.
  bool logins_wait = false;
  // All sessions break. `memory`: what is left of the reservations. `writes_survive`: what was in flight
  // still lands, unless a reset or an abort stops it.
  enum class Memory : uint8_t { kept, forgotten, stale };
  void restart(Memory memory, bool writes_survive = false);
  // What a restart with a stale memory comes back with.
  void remember(bool for_good = false) {
    if (!remembers_for_good_) stale_ = lun.image();
    remembers_for_good_ = remembers_for_good_ || for_good;
  }
  uint64_t boots() const { return boots_; }

  Scheduler& time() { return time_; }
  Random& random() { return random_; }
  Duration way();
  Duration landing();
  bool land(uint64_t write);
  // What it says instead of executing a command of this nexus; GOOD: nothing.
  Answer odd_answer(Nexus nexus);
  // Flips a bit of what is in use.
  void rot();
  // Runs when the target gets to it: now, or when it thaws.
  template <typename Command>
  void arrive(Command command) {
    if (frozen_)
      waiting_.push_back(std::move(command));
    else
      command();
  }
  // One initiator port of one node, and what it has with this target. What one login sends arrives in the
  // order in which it was sent, and what an earlier one sent is dropped when the next has arrived (RFC 7143,
  // session reinstatement).
  struct Port {
    Nexus nexus = 0;
    uint64_t begun = 0, arrived = 0;  // logins
    Instant last;                     // when the newest command arrives
    bool has_pending_reset = false;
  };
  std::shared_ptr<Port> port(int node, uint32_t qualifier);
  // NVMe: the host id of a node's kernel is the number of the node. This returns one that is unused.
  Nexus new_host() { return first_new_host + next_nexus_++; }
  // Of a login: the same as before where the target knows its initiators again.
  void enter(Port& port);

 private:
  static constexpr Nexus first_new_host = 1000;
  Scheduler& time_;
  Random random_;
  bool frozen_ = false;
  Instant awaits_write_until_;
  std::vector<std::function<void()>> waiting_;
  uint64_t boots_ = 0;
  Nexus next_nexus_ = 1;
  std::map<std::pair<int, uint32_t>, std::shared_ptr<Port>> ports_;
  LogicalUnit::Image stale_;  // of some time ago
  bool remembers_for_good_ = false;
};

// What a command came to. `answered` = false: the session is gone, and nobody knows whether it was executed.
struct Reply {
  bool answered = false;
  Answer answer;
};

// One session of one node. Several commands may be under way.
class Session {
 public:
  // `qualifier`: of its initiator port, among those of the node.
  Session(Target& target, int node, uint32_t qualifier)
      : target_(target),
        node_(node),
        path_(qualifier / Target::ports_of_path),
        port_(target.port(node, qualifier)) {}
  // An NVMe connection of its own, as `host`.
  Session(Target& target, int node, uint32_t path, Nexus host)
      : target_(target),
        node_(node),
        path_(path),
        port_(std::make_shared<Target::Port>(Target::Port{host})) {}
  ~Session() { abandon(); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  bool is_open() const { return life_ != nullptr; }
  // The target restarted since the login, which resets the connection.
  bool is_reset() const { return life_ != nullptr && life_->boot != target_.boots(); }
  // What is under way may still be executed. Callers are told, or with abandon() are no more.
  void close();
  void abandon();
  int node() const { return node_; }
  Target& target() { return target_; }
  Nexus nexus() const { return port_->nexus; }
  uint64_t logins() const { return port_->begun; }
  bool is_idle() const { return life_ != nullptr && life_->waiting.empty(); }

  using Done = std::function<void(Reply)>;
  void login(Duration limit, Done done);
  // A write is done when it has landed.
  void send(Request request, Duration limit, Done done);
  // The session stays open if the reset is not answered within `limit`.
  void reset(Duration limit, Done done);

 private:
  struct Life {  // of one login; those who wait hold a weak reference
    Session* session = nullptr;
    uint64_t boot = 0;
    struct Call {
      Done done;
      Instant until;  // then the session closes
    };
    std::map<uint64_t, Call> waiting;
    Instant look_at = Instant::infinite();  // whether one has waited too long
  };
  // One command of one login; without a life nobody waits for it any more.
  struct Ticket {
    std::weak_ptr<Life> life;
    uint64_t call = 0;
  };
  void transmit(std::function<void(const Ticket&)> at_target, Duration limit, Done done);
  void watch(Instant until);
  static void lose(const Ticket& ticket);
  static void answer(const Ticket& ticket, Answer answer);
  static void wait_at_target(Target& target, std::function<bool()> waits, std::function<void()> then);
  static void execute(Target& target, Nexus nexus, const Request& request, const Ticket& ticket);

  Target& target_;
  const int node_;
  const uint32_t path_;
  const std::shared_ptr<Target::Port> port_;
  std::shared_ptr<Life> life_;
  uint64_t calls_ = 0;
};

}  // namespace holdfast::sim
