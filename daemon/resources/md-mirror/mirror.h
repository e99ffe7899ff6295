// One md-mirror resource. It observes its array, and does what halves.h and running.h decide.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "resources/md-mirror/array.h"
#include "resources/md-mirror/running.h"
#include "sdk/plugin.h"

namespace holdfast::mirror {

struct Settings {
  std::string name;
  Duration timeout;

  static Result<Settings> read(const sdk::Context& context);
};

class Mirror : public sdk::Instance {
 public:
  Mirror(sdk::Host host, std::unique_ptr<Array> array) : host_(host), array_(std::move(array)) {}

  Result<std::string> online(const sdk::Context& context, int* event_fd) override;
  // holdfastd calls this when a disk goes offline or online, and when the record has been committed.
  Status review(const sdk::Context& context);
  Status looks_alive() override;
  Status is_alive() override { return looks_alive(); }
  Result<sdk::Ended> offline() override;
  Result<sdk::Ended> terminate() override;

 private:
  // A disk that is or was in the array.
  struct Joined {
    Half half;
    std::optional<gates::Errors> accepted;  // The errors that do not count. Nothing, if none are counted.
  };
  // The state of one start. terminate() uses none of it.
  struct Run {
    Settings settings;
    std::string device;                    // of the array
    std::map<std::string, Joined> joined;  // by device
    MirrorRecord record;                   // as last published
    std::string committed;                 // the last known text of the committed record
    std::vector<Half> reserved;
    std::set<std::string> watched;                                 // identities
    std::optional<gates::Watch> kernel_watch;                      // as last sent
    std::map<std::string, std::set<std::string>> witness_systems;  // by device; empty if unknown
    std::map<std::string, std::set<std::string>> half_systems;     // by resource
    std::string without_gate;                                      // Why the array has no mirror gate.
    std::string without_guarantee;  // Why the cluster does not allow the guarantee.
    std::optional<Joined> returning;
    Instant add_at;
    std::string problem;  // Why the mirror stays degraded.
    std::optional<Error> failure;
  };

  void read_context(const sdk::Context& context);
  Result<std::vector<Half>> examine_halves(const sdk::Context& context, const Limits& limits);
  Status check_not_a_clone(const Half& half, const MirrorRecord& record);
  Status commit(const Limits& limits);
  Status assemble(const std::vector<Half>& halves, const Limits& limits);
  Result<std::string> make_gate();
  std::string guarantee_problem(const ArrayState& state) const;
  Running observe(const ArrayState& state);
  Result<Plan> evaluate();
  Result<Plan> update();
  Status set_watch(const std::set<std::string>& identities);
  void change_record(MirrorRecord record);
  void publish_state(const ArrayState& state);
  Status examine_returning_half(const Limits& limits);
  Status act(const Plan& plan, const Limits& limits);
  const Joined& joined(const std::string& identity) const;

  Status remember(const std::string& uuid);
  void forget();
  std::string current_uuid();

  sdk::Host host_;
  const std::unique_ptr<Array> array_;
  uint64_t generation_ = 0;
  Run run_;

  std::mutex mutex_;
  std::string uuid_;  // empty while offline
};

}  // namespace holdfast::mirror
