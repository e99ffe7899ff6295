// Examines a running unit in the background: its replaced files, its packages and its needs. These steps can
// be slow or hang, and must never delay a check or a stop. Only serialized calls may use this class.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "sdk/context.h"
#include "sdk/host.h"

namespace holdfast {

class UnitInspector {
 public:
  explicit UnitInspector(sdk::Host host) : host_(host) {}
  ~UnitInspector() { cancel(); }
  UnitInspector(const UnitInspector&) = delete;
  UnitInspector& operator=(const UnitInspector&) = delete;

  // Forgets the results of the previous start. `started_at` is a wall-clock time.
  void on_start(Duration started_at);
  // Reads the properties. A new needs command cancels the running inspection.
  // Returns true if holdfastd has requested an inspection since the last call.
  bool configure(const sdk::Context& context, const std::string& unit);
  // Makes the next inspection due at once.
  void hurry() { due_ = {}; }
  // Begins an inspection if one is due. Its end requests a check from the monitor.
  void begin_if_due(const std::string& control_group);
  // Publishes the result of a finished inspection. If the unit has started during an update, returns the
  // packages to wait for, which may be none.
  std::optional<std::vector<std::string>> publish_result();

  // The last known file of the main process.
  const std::string& program() const { return program_; }
  // A need that this node lacks, or an empty string.
  const std::string& start_problem() const { return start_problem_; }

 private:
  struct Inspection;
  void cancel();
  void start_over();
  void end_announcement();

  sdk::Host host_;
  std::string resource_, unit_, command_, request_;
  std::string program_, start_problem_, logged_;
  Duration started_at_, packages_changed_at_;
  bool is_first_ = true;
  bool has_new_needs_ = true;  // No inspection of this start has used the current command.
  int failures_ = 0;           // of the command, in a row
  Instant due_;
  std::optional<Instant> announced_until_;  // Is empty unless new needs are awaited.
  std::shared_ptr<Inspection> running_;
};

}  // namespace holdfast
