#include "package_update.h"

#include <sys/stat.h>

#include <set>

#include "base/published_names.h"
#include "base/strings.h"
#include "base/time/clock.h"
#include "processes.h"
#include "resources/common/systemd/needs.h"

namespace holdfast {
namespace {

// A package script may run daemon-reload just after it has stopped the unit.
constexpr Duration systemd_timeout = Duration::seconds(20);
// A short script can finish before the stop of its unit is examined.
constexpr Duration finished_update_age_max = Duration::seconds(5);
// After the timeout, the scheduler gets this long to move the group.
constexpr Duration time_to_move = Duration::seconds(3);

bool has_changed_since(const std::string& path, Duration time) {
  struct stat about {};
  return stat(path.c_str(), &about) == 0 &&
         Duration::seconds(about.st_ctim.tv_sec) + Duration{about.st_ctim.tv_nsec} > time;
}

std::vector<std::string> names_in_state(const std::vector<std::string>& names, const packages::Packages& all,
                                        packages::State least) {
  std::vector<std::string> found;
  for (const auto& name : names)
    if (const auto package = all.find(name); package != all.end() && package->second.state >= least)
      found.push_back(name);
  return found;
}

Result<std::vector<std::string>> packages_of(const std::vector<std::string>& files) {
  HOLDFAST_TRY(const auto owners, packages::owners_of(files));
  std::set<std::string> names;
  for (const auto& [path, name] : owners) names.insert(name);
  return std::vector<std::string>(names.begin(), names.end());
}

bool has_state(const packages::Packages& all, packages::State least) {
  return std::ranges::any_of(all, [&](const auto& package) { return package.second.state >= least; });
}

}  // namespace

Result<std::vector<std::string>> files_of_unit(const std::string& unit, const std::string& program,
                                               Duration limit) {
  HOLDFAST_TRY(units::Needs needs, units::read_needs(unit, limit));
  std::vector<std::string> files = std::move(needs.programs);
  files.insert(files.end(), {needs.unit_file, program});
  std::erase_if(files, [](const std::string& path) { return !is_installed_file(path); });
  return files;
}

Result<std::vector<std::string>> unconfigured_packages(const std::vector<std::string>& files,
                                                       packages::State least) {
  HOLDFAST_TRY(const auto all, packages::installed());
  if (!has_state(all, least)) return std::vector<std::string>();
  HOLDFAST_TRY(const auto names, packages_of(files));
  return names_in_state(names, all, least);
}

void PackageUpdate::on_start() {
  end();
  started_at_ = read_clock(CLOCK_REALTIME);
}

bool PackageUpdate::on_stopped_from_outside(const std::string& unit, const std::string& program) {
  return begin_wait(unit, program, true);
}

bool PackageUpdate::on_failed_start(const std::string& unit, const std::string& program) {
  return !has_timed_out_ && begin_wait(unit, program, false);
}

bool PackageUpdate::begin_wait(const std::string& unit, const std::string& program, bool accepts_finished) {
  const auto is_explained = [&]() -> Result<bool> {
    const Duration age = read_clock(CLOCK_REALTIME) - packages::last_change();
    const bool may_have_finished = accepts_finished && age < finished_update_age_max;
    HOLDFAST_TRY(const auto all, packages::installed());
    if (!may_have_finished && !has_state(all, packages::State::in_script)) return false;
    HOLDFAST_TRY(const auto files, files_of_unit(unit, program, systemd_timeout));
    HOLDFAST_TRY(packages_, packages_of(files));
    unconfigured_ = names_in_state(packages_, all, packages::State::in_script);
    const auto is_new = [&](const std::string& file) { return has_changed_since(file, started_at_); };
    return !unconfigured_.empty() ||
           (may_have_finished && !packages_.empty() && std::ranges::any_of(files, is_new));
  }();
  if (!is_explained)
    host_.warn(fmt::format("Cannot find out whether a package update stopped {}, counting a failure: {}",
                           unit, is_explained.error().text()));
  if (!is_explained.value_or(false)) return false;
  is_waiting_ = is_active_ = true;
  waits_since_ = uptime_now();
  return true;
}

void PackageUpdate::on_started_early(std::vector<std::string> packages) {
  if (is_active_) return;
  is_active_ = true;
  unconfigured_ = packages_ = std::move(packages);
}

void PackageUpdate::on_started_from_outside() {
  if (!is_active_) return;
  is_waiting_ = false;
  drop_configured();
  if (unconfigured_.empty()) end();
}

// After an error the state stays as it was, and the timeout ends the wait.
void PackageUpdate::drop_configured() {
  if (unconfigured_.empty()) return;
  if (const auto all = packages::installed())
    unconfigured_ = names_in_state(packages_, *all, packages::State::in_script);
  else
    host_.warn(all.error().text() + ", trying again");
  if (unconfigured_.empty()) has_timed_out_ = false;
}

void PackageUpdate::poll() {
  if (!is_active_) return;
  drop_configured();
  std::string_view phase = unconfigured_.empty() ? update_phase::restart : update_phase::running;
  std::string text;
  if (is_waiting()) {
    const Duration waited = uptime_now() - waits_since_;
    const bool is_over = unconfigured_.empty() || waited >= timeout_ + time_to_move;
    has_timed_out_ = is_over && !unconfigured_.empty();
    phase = is_over              ? update_phase::restart
            : waited >= timeout_ ? update_phase::overdue
                                 : update_phase::waiting;
    text = unconfigured_.empty()
               ? "the package update has finished"
               : fmt::format("waiting for the update of {} {}",
                             unconfigured_.size() == 1 ? "package" : "packages", join(unconfigured_));
  }
  host_.publish(published_name::update, std::string(phase));
  host_.publish_if_set(published_name::waiting, text);
}

void PackageUpdate::end() {
  is_waiting_ = is_active_ = false;
  host_.publish_if_set(published_name::update, "");
  host_.publish_if_set(published_name::waiting, "");
}

}  // namespace holdfast
