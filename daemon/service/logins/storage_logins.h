// Repeats the boot's logins while a disk of the cluster is absent. The boot gives up after about two minutes,
// and an array or a switch can take longer to start.
#pragma once
#include <atomic>
#include <map>
#include <memory>
#include "base/threads/loop_queue.h"
#include "base/time/backoff.h"
#include "service/logins/boot_logins.h"

namespace holdfast {

// Call all methods on the event loop. Each login has its own thread and pauses, so that an unreachable
// portal does not delay the others.
class StorageLogins {
 public:
  // `run` is called on other threads, and must end its program once `cancelled` is true.
  using Cancelled = std::shared_ptr<std::atomic<bool>>;
  using Run =
      std::function<Result<ProgramOutcome>(const std::vector<std::string>&, const Cancelled& cancelled)>;
  explicit StorageLogins(LoopQueue loop, Run run = run_login_program) : loop_(loop), run_(std::move(run)) {}
  ~StorageLogins();

  // Call every few seconds. `absent` names a missing disk, or is empty. A running login may still finish
  // after the disk has appeared, because it can add another path.
  void update(const std::string& absent, Instant now);
  // Call instead of update() while logins are not allowed. Kills the running programs.
  void cancel();
  // Describes the logins that have failed or hang, while a disk is absent.
  std::vector<std::string> problems(Instant now) const;

 private:
  // A program that runs repeatedly.
  struct Job {
    // With the interval of update(), a pause lasts at most 30 s.
    Backoff pauses{Duration::seconds(2), Duration::seconds(25)};
    Instant started, due;
    bool runs = false;
    std::string failure;
  };
  struct Source {
    const char* name;
    Result<std::vector<BootLogin>> (*list)(const ProgramRunner&);
    Job job = {};
    std::vector<BootLogin> logins = {};
  };
  static Result<ProgramOutcome> run_login_program(const std::vector<std::string>& command,
                                                  const Cancelled& cancelled);
  template <typename Work, typename Done>
  void start_if_due(Job& job, Instant now, Work work, Done done);

  LoopQueue loop_;
  const Run run_;
  Cancelled cancelled_ = std::make_shared<std::atomic<bool>>(false);
  ThreadPool threads_{"logins", {.grows = true}};
  std::string absent_;
  Source sources_[2] = {{"iSCSI", iscsi_boot_logins}, {"NVMe", nvme_boot_logins}};
  std::map<std::string, Job> attempts_;  // by login
};

}  // namespace holdfast
