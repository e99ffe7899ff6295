// What a resource runs outside of its own control group: containers, virtual machines and units that it has
// others start, and processes that left the group. Without a control group, this includes every process
// that has lost the mark in its environment.
//
// Only what is certainly the resource's counts: descendants of its processes, whoever was in its group before
// or carries its mark, and what one of its processes asked an engine for (request.h), when the engine names
// it or nothing else that was started since then fits. For the rest there is a warning.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/process/process_table.h"
#include "base/threads/periodic_task.h"
#include "base/time/time.h"
#include "resources/common/containers/clients/request.h"
#include "resources/common/containers/containers.h"
#include "resources/common/containers/execs.h"
#include "resources/common/containers/freezer.h"
#include "resources/common/containers/hold.h"

namespace holdfast::units {

class Outside {
 public:
  struct Owner {
    std::string group;                  // directory of its control group; may be empty
    std::function<std::string()> mark;  // environment entry of all its processes; "" = has none now
    // Notes for the sweep: record() and forget() of the resource's host.
    std::function<void(const std::string& kind, const std::string& key, const std::string& detail)> record;
    std::function<void(const std::string& kind, const std::string& key)> forget;
  };
  // Looks by itself from here on: who asks for something may live for a moment only.
  explicit Outside(Owner owner);
  // Does not end anything.
  ~Outside();
  Outside(const Outside&) = delete;
  Outside& operator=(const Outside&) = delete;

  // Looks thoroughly, now.
  void look();
  // Records the facts that vanish when the resource's processes exit: their requests and their children.
  void prepare_stop();
  // Waits until it is known what came of all that was asked for, or so long.
  void settle(Duration limit, const KeepWaiting& keep_waiting);
  // For people; empty: nothing runs.
  std::string running() const;
  // True for a process that only this object can identify as the resource's.
  bool tracks(pid_t pid) const;
  // Returns the tracked scope units, such as those of containers.
  std::vector<std::string> scopes() const;
  void freeze();
  void thaw();
  // To be called when nobody of the resource's own group is left who could ask for more, and after a last
  // look() before that. An error has only the cause, so the caller adds the action.
  Status kill(Duration limit);
  // For the sweep: of a request that is on record, since nobody had seen yet what came of it. Whatever may be
  // it is held from here on. corrupt: the note cannot be read.
  static Result<std::unique_ptr<Outside>> of_request(const std::string& note);
  // What may run on when the rest is held or ended, and the way that works; empty: nothing.
  std::string warning() const;
  // Returns a note for the status, with its hint in parentheses, if the resource has started a workload whose
  // tracking is unreliable. Otherwise returns an empty string.
  std::string recommendation() const;

 private:
  struct Group {  // all that is in it is the resource's
    std::string what;
    std::vector<std::string> end_command;  // of a container
    std::string warning;
    bool is_transient_service = false;
    Status stop_request;               // the last one, to systemd or the engine
    bool maker_knows = true;           // systemd or the engine, that it has ended
    std::unique_ptr<Freezer> freezer;  // of a service, while it is held
    std::unique_ptr<Hold> hold;        // of anything else
  };
  struct Service {  // see transient.h
    ino_t identity = 0;
    std::string group;
  };
  struct Asked {
    Request request;
    std::vector<std::string> command_line;
    std::string client;  // its program
    ProcessInfo process;
    Instant since;
    Duration earliest_creation;  // computed at once, because the wall clock may be set
    Instant ended = {};          // its process; never: it still runs
    size_t answered = 0;         // how much of it is known
    bool unclear = false;        // for good: several fit
    bool unknown = false;        // of some that were started since the engine has not told yet what they are
    bool missed = false;         // none of them fits
    bool noted = false;          // for the sweep
  };

  Outside(Owner owner, std::vector<Asked> asked);
  void note(Asked& asked);
  void drop_note(Asked& asked);

  // After work that was begun then. The monitor outranks the engine that it waits for: on a slow machine a
  // fixed pause would leave that no processor.
  static Duration pause_after(Instant begun, Duration at_least);

  Instant tend();  // listens, and looks when that is due
  Instant next_look();
  void on_exec(const ProcessInfo& process);
  // `age`: so old may be what is known of the processes of this machine.
  std::vector<pid_t> members(Duration age, const std::set<pid_t>& executed) const;
  void listen(Duration age = {});
  void look(Duration age);
  void listen_meanwhile();
  void follow(const ProcessTable& table);
  std::vector<pid_t> unmarked_roots(const ProcessTable& table) const;
  bool lacks_group() const { return owner_.group.empty() && !mark_.empty(); }  // needs `looking_`
  void answer(const ProcessTable& table);
  void answer_containers();
  bool ask_engine();
  void answer_machine(Asked& asked, const ProcessTable& table);
  void answer_unit(Asked& asked);
  void answer_units();
  static bool exists(const std::string& name, const Service& service);
  std::vector<pid_t> service_members() const;
  bool is_in_service(const std::string& group) const;
  static bool is_open(const Asked& asked);
  static bool waits(const Asked& asked);
  bool expects();  // something may still come of what was asked for
  bool waits();    // and that is worth waiting for
  bool may_start_unseen();
  bool is_inside(const std::string& group) const;
  bool asked_by_others(const Asked& asked) const;
  void add(const std::string& group, Group found);
  void add(const ProcessInfo& process);
  bool may_answer(const Container& container, const Asked& asked) const;
  void hold_unknown();
  void drop_ended();
  static void freeze(const std::string& path, Group& group, bool frozen);
  void freeze_all(bool frozen);
  bool has_processes() const;
  void kill_known(std::set<std::string>& killed);
  void tell_makers();
  Status explain_failed_kill(const std::string& left) const;
  void remove_services();
  void forget_all();
  void look_for_talkers(Duration age);
  void say_unclear();

  const Owner owner_;
  const std::string home_;  // its group, or that of this process

  std::mutex looking_;  // guards what follows
  std::string mark_;    // the last one that it had
  std::map<pid_t, uint64_t> seen_;
  std::set<pid_t> sessions_;  // without a control group: the sessions of its processes at the last look
  Instant listened_;
  std::map<pid_t, Instant> heard_;  // members of its group, and when each was heard of first
  std::vector<Asked> asked_;
  std::map<std::string, Service> services_;     // by name
  std::map<std::string, std::string> talkers_;  // programs that have an engine do something, and which
  // What an engine (its client) told of a container; nothing: it is not one of its.
  std::map<std::pair<std::string, std::string>, std::optional<Container>> told_;
  bool starting_ = false;  // somebody is there who has not executed his program yet

  mutable std::mutex mutex_;  // guards what follows; taken after `looking_`
  std::map<std::string, Group> groups_;
  // Held as long as it is not known whether they are the resource's: an engine tells only when they run.
  std::map<std::string, std::unique_ptr<Hold>> suspects_;
  std::map<pid_t, uint64_t> processes_;
  std::string warning_;
  std::atomic<bool> frozen_ = false;
  std::atomic<bool> used_systemd_run_ = false, guessed_container_ = false;

  const Instant young_until_;
  std::mutex executed_mutex_;
  std::set<pid_t> executed_;  // since it has listened

  std::atomic<bool> stopping_ = false;
  // These four are tend()'s.
  Instant ask_at_;  // an engine that does not answer is not asked all the time
  Instant looked_;
  Duration patience_, again_;  // between two looks: when nothing is expected, and when something is
  PeriodicTask tending_;
  ExecWatch execs_;
};

}  // namespace holdfast::units
