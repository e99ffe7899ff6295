// One resource of this monitor: executes orders one after the other, polls, holds, terminates, reports.
//
// All members run on the main loop. Plug-in calls run on two lanes: `worker_` (everything that is serialised)
// and `urgent_` (terminate, hold, release).
//
// Invariants:
//   MON1  At most one call is on the worker lane; orders wait for it.
//   MON2  After a terminate the resource counts as ended only when a call that ran beside it has returned, or
//         was given up after a grace; after an online that ran beside it terminate is called once more.
//   MON3  An order that came too late, or from an older generation, changes nothing.
//   MON4  An unguarded resource is never taken online without a valid lease, and is held when the lease
//         lapses, whatever it is doing then. So is a resource that failed to stop.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "monitor/runtime/host_glue.h"
#include "monitor/runtime/plugin.h"
#include "monitor/runtime/threads.h"
#include "monitor/runtime/timer_queue.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {

// What a plug-in says is cut to this: the database, where messages and published values go, takes 64 KiB a
// value.
constexpr size_t text_bytes_max = 4096;
constexpr Duration review_interval = Duration::seconds(20);

struct Identity {  // from Hello
  std::string cluster_id, cluster_name, node_name;
  uint32_t node_id = 0;
  uint64_t gate_token = 0;
};

// What all resources of a monitor share.
struct Dependencies {
  LoopQueue& inbox;
  Lease& lease;
  Ledger& ledger;
  const Identity& identity;
  std::function<std::unique_ptr<SerialExecutor>(const std::string& name, bool urgent)> make_executor;
  std::function<void(const Report&)> report;
  std::function<void(int priority, const std::string& resource, const std::string& text)> log;
  bool ending = false;  // the monitor: nobody will release what is held
  TimerQueue agenda = {};
};

constexpr uint32_t code_of(ErrorCode code) {
  return static_cast<uint32_t>(code);
}

// The life of a resource is one of these, with what belongs to that.
struct ResourceLife {
  struct Verdict {  // what to say when it has ended
    uint64_t order = 0;
    State state = State::OFFLINE;
    uint32_t error = 0;
    std::string message;
    bool silent = false;
  };

  struct Down {
    State as = State::OFFLINE;  // or FAILED
    bool incomplete = false;    // its last terminate left something behind
  };
  struct ComingUp {
    bool was_refreshed = false;
    bool wants_check = false;
  };
  struct Up {
    int event_fd = -1;
    enum class Event : uint8_t { awaited, fired, told } event = Event::awaited;
    Instant event_deadline;  // fired: another call may delay the question for its reason so long
    Instant looks_alive_at, is_alive_at, review_at;
    int thorough_checks = 0;       // since the start, up to `early_checks`
    uint32_t failed_checks = 0;    // tolerated in a row
    bool thorough_failed = false;  // a quick check that passes does not end the row
    std::string said;              // when it came online
    std::map<std::string, std::string> published;
  };
  struct GoingDown {
    std::optional<Verdict> failure;  // set if a failure caused the stop, and not an order
    bool awaits_call = false;        // offline begins when the cancelled call has returned
  };
  struct Ending {  // by force
    State as;      // reported meanwhile
    enum class Stage : uint8_t { called, late, returned } stage = Stage::called;
    Instant deadline;    // of the stage: that terminate returns; that a call beside it does
    bool again = false;  // an online that ran beside terminate succeeded
    bool dirty = false, incomplete = false;
    std::vector<Verdict> verdicts;
  };
  struct Closed {};
};

class Resource : private ResourceLife, public std::enable_shared_from_this<Resource> {
 public:
  Resource(Dependencies& around, std::string name, std::string type, const Plugin& plugin);
  ~Resource();

  // Any action except OPEN of a new resource's plug-in, which the caller has found.
  void order(const Order& order, Instant now);
  // Ends it because the monitor ends; idempotent.
  void end(const std::string& why, Instant now);

  // Those that have not begun, without a word.
  void forget_orders() {
    waiting_.clear();
    successors_orders_.clear();
  }
  // Orders that follow a CLOSE belong to the next instance of this name, which may have another type.
  bool closing() const;
  void keep_for_successor(const Order& order) { successors_orders_.push_back(order); }
  std::vector<Order> take_successors_orders() { return std::exchange(successors_orders_, {}); }
  // For a service that knows nothing of it (Handover). Nothing: it is closed, or about to be.
  std::optional<Report> describe() const;

  // Whenever the agenda says so, on which it puts itself when something happens to it.
  void tick(Instant now);
  Instant next_deadline() const;
  // The lease lapsed or was renewed, or the monitor ends: holds it or lets it go.
  void grip(Instant now);
  void event_fired(Instant now);

  int event_fd() const;  // to watch; -1: none
  const std::string& name() const { return name_; }
  const std::string& type() const { return type_; }
  bool active() const;
  // True when nothing of it is up, as far as the plug-in can tell.
  bool ended() const { return !active() && ending() == nullptr && grip_ != Grip::holding; }
  bool closed() const { return std::holds_alternative<Closed>(life_); }
  // The entry point of its plug-in that has not returned for DeadlockTimeout, if there is one.
  const char* hanging_call(Instant now);
  // Nothing ends it any more: its terminate, or what that waits for, hangs.
  bool hopeless() const { return urgent_calls_ > 0 && urgent_patience_.looked; }
  // True when its last terminate left something behind, as far as the plug-in can tell.
  bool incomplete() const;
  uint64_t online_number() const { return online_number_; }  // order in which resources came up; 0 = never

 private:
  enum class Step { open, online, offline, looks_alive, is_alive, event, review, control, close };
  struct Outcome {
    int code = 0;
    std::string text;
    bool dirty = false;
    int event_fd = -1;
    void* instance = nullptr;
  };
  using Work = std::function<Outcome()>;
  // With a call that does not return. It is over only at a second look, since this process may itself have
  // been stopped for long.
  struct Patience {
    Instant until = Instant::infinite();
    bool looked = false;
    void begin(Instant limit) { *this = {limit, false}; }
    bool over(Instant now);
  };
  struct Call {  // on the worker lane
    Step step;
    uint64_t number;
    Instant deadline;  // PendingTimeout
    Patience time_limit;
    bool given_up = false;  // it belongs to an operation that was terminated
  };
  std::variant<Down, ComingUp, Up, GoingDown, Ending, Closed> life_;

  // What the plug-in was told last; between two of them `hold` or `release` runs.
  enum class Grip : uint8_t { free, holding, held, releasing };

  void touch() { around_.agenda.touch(name_); }
  State state() const;
  Ending* ending() { return std::get_if<Ending>(&life_); }
  const Ending* ending() const { return std::get_if<Ending>(&life_); }
  static const char* name_of(Step step);  // of the entry point
  static bool takes_long(Step step) { return step == Step::online || step == Step::offline; }
  bool due(const Order& order, Instant now);  // MON3, MON4
  void next(Instant now);
  void start(const Order& order, Instant now);
  void open(const Order& order, Instant now);
  void make_lanes();
  void online(const Order& order, Instant now);
  void offline(const Order& order, Instant now);
  void control(const Order& order, Instant now);
  void close(const Order& order, Instant now);
  void call(Step step, Instant now, Work work);
  void finished(uint64_t number, Outcome outcome);
  void finished_late(Step step, Instant now);
  void finished_online(Outcome outcome, Instant now);
  void finished_offline(const Outcome& outcome, Instant now);
  void finished_check(Step step, const Outcome& outcome, Instant now);
  void refresh(const Order& order, Instant now);
  void review(Instant now);
  void finished_review(const Outcome& outcome);
  void set_finding(std::string_view name, const std::string& text);
  void report_published();
  void call_offline(Instant now);
  void extend_blocked_check(Instant now);
  bool tolerates(Step step, const std::string& why);
  void failed(const std::string& why, Instant now, uint32_t error = HOLDFAST_IO, bool is_stopping = false);
  bool stops_after_failure() const;
  // The verdict for a terminate that interrupts the current state for the reason `why`.
  Verdict interrupted(uint32_t error, const std::string& why) const;
  void terminate(Verdict verdict, Instant now);
  void call_terminate(Instant now);
  void terminated(const Outcome& outcome, Instant now);
  void settle(Instant now);
  void give_up_call(Instant now);
  static Instant next_check(Instant now, Duration every);
  bool follows_update() const;
  Instant next_is_alive(Instant now) const;
  void check(Instant now);
  void ask_for_reason(Instant now);
  bool must_be_held(Instant now) const;
  void gripped(bool holding, const Outcome& outcome, Instant now);
  void cancel_waiting(const std::string& why);
  Report make_report(uint64_t order, State state, uint32_t error, const std::string& message,
                     bool dirty) const;
  void report(uint64_t order, State state, uint32_t error, const std::string& message, bool dirty = false);
  Work entry(int (*function)(void*, holdfast_answer*)) const;
  // Beside the worker lane; `done` runs on the main loop.
  void call_urgently(const char* name, int (*function)(void*, holdfast_answer*), Instant now,
                     std::function<void(const Outcome&)> done);

  Dependencies& around_;
  const std::string name_;
  const std::string type_;
  const Plugin& plugin_;
  std::shared_ptr<HostGlue> glue_;  // shared with a lane that may hang in the plug-in
  void* instance_ = nullptr;
  std::unique_ptr<SerialExecutor> worker_;
  std::unique_ptr<SerialExecutor> urgent_;

  uint64_t generation_ = 0;
  uint64_t online_number_ = 0;
  uint32_t progress_ = 0;
  std::string failure_;  // the last one that was reported

  std::list<Order> waiting_;
  std::vector<Order> successors_orders_;
  bool stop_with_lease_ = false;
  Order current_;
  Order configured_;  // the last ONLINE or REFRESH
  std::optional<Call> call_;
  uint64_t calls_ = 0;
  Duration pending_timeout_, looks_alive_every_, is_alive_every_;
  Duration deadlock_timeout_;
  Patience urgent_patience_;
  int urgent_calls_ = 0;
  const char* urgent_call_ = "";
  Grip grip_ = Grip::free;
};

}  // namespace holdfast::monitor
