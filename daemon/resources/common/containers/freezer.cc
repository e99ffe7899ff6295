#include "resources/common/containers/freezer.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "base/assert.h"
#include "resources/common/containers/starting.h"

namespace holdfast::units {
namespace {

// How long somebody whom systemd starts in a frozen unit may run. Longer when many are frozen: their threads
// would fill the processors.
constexpr int look_every_ms = 5, looks_a_millisecond = 4;
constexpr int passes_max = 20;  // until nobody is left who came while others were moved

std::atomic<int> watches = 0;

bool is_started_now(pid_t pid) {
  const auto process = read_process(pid);
  return process && is_being_started(*process);
}

bool starts_somebody(const ControlGroup& group) {
  const auto members = group.members();
  return std::any_of(members.begin(), members.end(), is_started_now);
}

}  // namespace

Freezer::Freezer(const std::string& name)
    : group_(name),
      room_(ControlGroup::at(group_.path() + "/holdfast-held")),
      stopped_(eventfd(0, EFD_CLOEXEC)) {
  HOLDFAST_ASSERT(stopped_ >= 0);
}

Freezer::~Freezer() {
  stop_watching();
  close(stopped_);
}

Status Freezer::freeze() {
  if (watch_.joinable()) return {};
  // For a moment the whole group, so that nobody runs until his turn has come.
  RETURN_IF_ERROR(group_.freeze(true));
  freeze_below();
  if (move(group_)) (void)group_.freeze(false);
  freeze_new_processes();
  return {};
}

void Freezer::freeze_new_processes() {
  if (!watch_.joinable()) watch_ = std::thread([this] { watch(); });
}

void Freezer::thaw() {
  stop_watching();
  for (const auto& path : frozen_) (void)ControlGroup::at(path).freeze(false);
  frozen_.clear();
  (void)room_.freeze(false);
  (void)group_.freeze(false);
  for (int pass = 0; pass < passes_max && !room_.remove(); ++pass)
    for (pid_t pid : room_.members()) (void)group_.add(pid);
}

void Freezer::stop_watching() {
  if (!watch_.joinable()) return;
  eventfd_write(stopped_, 1);
  watch_.join();
  eventfd_t ignored;
  eventfd_read(stopped_, &ignored);
}

void Freezer::watch() {
  // Commands of a unit that has groups of its own are started in this one.
  const ControlGroup control = ControlGroup::at(group_.path() + "/.control");
  pollfd stopped = {stopped_, POLLIN, 0};
  ++watches;
  while (poll(&stopped, 1, std::max(look_every_ms, watches / looks_a_millisecond)) == 0) {
    if (const bool moved = move(group_); moved == group_.frozen()) (void)group_.freeze(!moved);
    (void)move(control);
    freeze_below();
  }
  --watches;
}

void Freezer::freeze_below() {
  for (const auto& path : group_.below()) {
    if (path == room_.path() || path.ends_with("/.control")) continue;
    const ControlGroup group = ControlGroup::at(path);
    if (starts_somebody(group)) {
      if (frozen_.erase(path) > 0) (void)group.freeze(false);
    } else if (!group.frozen() && group.freeze(true)) {
      frozen_.insert(path);
    }
  }
}

// False when the kernel does not let them go there.
bool Freezer::move(const ControlGroup& from) {
  for (int pass = 0; pass < passes_max; ++pass) {
    auto members = from.members();
    std::erase_if(members, is_started_now);
    if (members.empty()) return true;
    if (!room_.make() || !room_.freeze(true)) return false;
    for (pid_t pid : members) (void)room_.add(pid);
  }
  return false;
}

}  // namespace holdfast::units
