// Follows the update of the packages that contain a unit and its programs. See docs/guides/updates.md.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/packages/packages.h"
#include "sdk/host.h"

namespace holdfast {

// Returns the unit's file and programs. `program` is the file of its main process, if that is known.
Result<std::vector<std::string>> files_of_unit(const std::string& unit, const std::string& program,
                                               Duration limit);
// Returns the packages of the files whose state is `least` or worse.
Result<std::vector<std::string>> unconfigured_packages(const std::vector<std::string>& files,
                                                       packages::State least);

// While an update lasts, the resource stays online and leaves the unit to the package scripts. It publishes
// the progress (base/published_names.h), and holdfastd restarts or moves it. Only serialized calls may use this.
class PackageUpdate {
 public:
  explicit PackageUpdate(sdk::Host host) : host_(host) {}

  void set_timeout(Duration timeout) { timeout_ = timeout; }
  bool is_waiting() const { return is_waiting_; }  // Any thread may call this.
  // The wall-clock time of the last start.
  Duration started_at() const { return started_at_; }

  void on_start();
  // These return true, and begin to wait, if an update explains the event.
  bool on_stopped_from_outside(const std::string& unit, const std::string& program);
  bool on_failed_start(const std::string& unit, const std::string& program);
  // The unit has started during an update of these packages, and must restart afterwards.
  void on_started_early(std::vector<std::string> packages);
  // A package script or an administrator has started the stopped unit.
  void on_started_from_outside();
  void on_failed() { end(); }
  // Reads the state of the packages, and publishes the result.
  void poll();

 private:
  bool begin_wait(const std::string& unit, const std::string& program, bool accepts_finished);
  void drop_configured();
  void end();

  sdk::Host host_;
  Duration timeout_, started_at_;
  bool is_active_ = false;
  bool has_timed_out_ = false;  // The last wait did, so a failed start does not wait again.
  std::atomic<bool> is_waiting_ = false;
  Instant waits_since_;
  std::vector<std::string> packages_, unconfigured_;
};

}  // namespace holdfast
