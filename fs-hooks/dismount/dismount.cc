#include "fs-hooks/dismount/dismount.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/swap.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdio>
#include <set>

#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "fs-hooks/dismount/above.h"
#include "fs-hooks/dismount/hidden.h"
#include "fs-hooks/dismount/take.h"
#include "fs-hooks/mounts/mount_calls.h"
#include "fs-hooks/mounts/place.h"
#include "fs-hooks/nfs/exports.h"

namespace holdfast::fs {
namespace {

// What has just been let go of ends by itself within this.
constexpr Duration last_moments = Duration::milliseconds(200);

// Adds the holders that `list` does not have yet.
void add_holders(std::vector<Holder>& list, const std::vector<Holder>& holders) {
  std::set<pid_t> known;
  for (const auto& holder : list) known.insert(holder.process.pid);
  for (const auto& holder : holders)
    if (!holder.untouchable && known.insert(holder.process.pid).second) list.push_back(holder);
}

// Returns false after a timeout. Other errors are only reported, because the dismount must continue.
bool flush_in_time(dev_t device, const DismountSettings& settings) {
  const Status flushed = thaw_and_flush(device, settings.flush, settings.keep_waiting);
  if (flushed || flushed.error().code == ErrorCode::not_found) return true;
  settings.progress(flushed.error().text());
  return flushed.error().code != ErrorCode::timeout;
}

std::string device_node(dev_t device) {
  for (auto& line : read_lines("/sys/dev/block/" + device_number_text(device) + "/uevent"))
    if (line.starts_with("DEVNAME=")) return "/dev/" + line.substr(8);
  return "";
}

// Unmounted everywhere, and nobody is left who uses it without a mount: a mapping through an overlay, a mount
// that a container had just begun. `busy` otherwise.
Status take_off(dev_t device, const DismountSettings& settings) {
  RETURN_IF_ERROR(unmount_all(device, 0, settings.flush, settings.keep_waiting));
  if (wait_until_gone(device, last_moments)) return {};
  return fail(ErrorCode::busy,
              fmt::format("device {} is unmounted, but still in use", device_number_text(device)), 0,
              "List its users with: holdfast disk dismount --explain DEVICE");
}

std::vector<Holder> who_holds(dev_t device) {
  auto holders = find_holders(device);
  return holders.empty() ? find_hidden_holders(device) : holders;
}

// Does something about the holders, then tries to unmount, until it works or the time is up.
using Action = std::function<void(const std::vector<Holder>&, bool first)>;
Status insist(dev_t device, const char* doing, const Action& action, Duration time,
              const DismountSettings& settings, std::string* names) {
  Instant until = uptime_now() + time;
  Status last;
  bool first = true;
  while (true) {
    auto holders = who_holds(device);
    if (!holders.empty()) *names = describe(holders);
    action(holders, first);
    if (first && !holders.empty()) settings.progress(doing + *names);
    first = false;
    last = take_off(device, settings);
    if (last || last.error().code != ErrorCode::busy) return last;
    if (uptime_now() >= until) return last;
    if (settings.cancelled()) return fail(ErrorCode::cancelled, "the dismount was cancelled");
    usleep(10000);
  }
}

// Until nobody has anything left that can be taken, or the time is up. Those who lost something are in
// `taken`.
Status take_all(dev_t device, const DismountSettings& settings, std::vector<Holder>* taken) {
  const Instant until = uptime_now() + settings.take;
  while (true) {
    bool took = false;
    for (const auto& holder : who_holds(device)) {
      if (holder.untouchable || !runs(holder.process.pid, holder.process.start_ticks)) continue;
      const Duration left = until - uptime_now();
      if (left.ns <= 0) break;
      auto done = take_files(holder.process.pid, device, left);
      if (!done || done->descriptors + done->mappings + done->directories == 0) continue;
      took = true;
      add_holders(*taken, {holder});
    }
    Status unmounted = take_off(device, settings);
    if (unmounted || unmounted.error().code != ErrorCode::busy || !took) return unmounted;
  }
}

void add_sentence(std::string& text, const std::string& more) {
  append_item(text, " ", more);
}

// These two run in a helper process and return an errno. They do nothing if the name now leads elsewhere.
int stop_swap(const std::string& file, const Place& place) {
  const int fd = open(file.c_str(), O_PATH | O_CLOEXEC);
  if (fd < 0) return errno;
  char verified[32];
  snprintf(verified, sizeof verified, "/proc/self/fd/%d", fd);
  return !place.has(fd) || swapoff(verified) == 0 ? 0 : errno;
}

int detach_loop(const std::string& node, dev_t backing_device) {
  const int fd = open(node.c_str(), O_RDONLY | O_CLOEXEC);
  loop_info64 info{};
  if (fd < 0 || ioctl(fd, LOOP_GET_STATUS64, &info) != 0) return errno == ENXIO ? 0 : errno;
  return info.lo_device != backing_device || ioctl(fd, LOOP_CLR_FD) == 0 ? 0 : errno;
}

// The processes that each step of a dismount has acted on.
struct Affected {
  std::vector<Holder> asked, revoked, killed;

  bool is_empty() const { return asked.empty() && revoked.empty() && killed.empty(); }

  void report(std::string& text) const {
    std::vector<Holder> all = killed, stopped = killed, running;
    add_holders(all, revoked);
    const size_t revoked_end = all.size();
    add_holders(all, asked);
    for (size_t i = killed.size(); i < all.size(); ++i) {
      if (!runs(all[i].process.pid, all[i].process.start_ticks))
        stopped.push_back(all[i]);
      else if (i < revoked_end)
        running.push_back(all[i]);
    }
    if (!stopped.empty()) add_sentence(text, fmt::format("Stopped or killed: {}.", describe(stopped)));
    if (!running.empty())
      add_sentence(text, fmt::format("Still running, with access revoked: {}.", describe(running)));
  }
};

// Loop devices, swap files, overlays and exports on it. What lies on them again ends with their own dismount,
// which says what became of those who held that.
std::string end_above(dev_t device, const std::vector<Above>& all, DismountSettings settings) {
  settings.detach = false;
  std::string said;
  for (const auto& above : all) {
    settings.progress(fmt::format("Removing the {}", above.text()));
    add_sentence(said, fmt::format("The file system was used by the {}.", above.text()));
    if (above.kind == Above::Kind::exported) {
      if (auto ended = end_export({above.name, above.client}, device, settings.flush, settings.keep_waiting);
          !ended)
        settings.progress(ended.error().text());
      continue;
    }
    const bool swap = above.kind == Above::Kind::swap;
    if (!swap)  // whether it worked shows when the rest is unmounted
      if (auto ended = dismount(above.device, settings); ended && !ended->text.empty())
        add_sentence(said, fmt::format("Result for the {}: {}", above.text(), ended->text));
    if (above.kind == Above::Kind::overlay) continue;
    const Place place(device);
    const auto error =
        run_in_helper([&] { return swap ? stop_swap(above.name, place) : detach_loop(above.name, device); },
                      settings.flush, "stopping the " + above.text(), settings.keep_waiting);
    if (!error)
      settings.progress(error.error().text());
    else if (*error != 0)
      settings.progress(Error{ErrorCode::io, *error, "Cannot stop the " + above.text(), ""}.text());
  }
  return said;
}

}  // namespace

bool is_gone(dev_t device) {
  for (const auto& mount : read_mounts())
    if (mount.device == device) return false;
  if (!find_foreign_mounts(device).empty()) return false;
  std::string node = device_node(device);
  if (node.empty()) return true;  // no block device: tmpfs and the like
  int fd = open(node.c_str(), O_RDWR | O_EXCL | O_CLOEXEC);
  if (fd < 0) return errno != EBUSY;
  close(fd);
  return true;
}

bool wait_until_gone(dev_t device, Duration limit) {
  for (Instant until = uptime_now() + limit; !is_gone(device); usleep(5000))
    if (uptime_now() >= until) return false;
  return true;
}

Result<DismountOutcome> dismount(dev_t device, const DismountSettings& settings) {
  DismountOutcome outcome;
  std::string said;
  if (auto uncovered = uncover(device, settings.flush); !uncovered)
    settings.progress(uncovered.error().text());
  // A loop device cannot stop while the file system below it is frozen.
  bool disk_responds = flush_in_time(device, settings);
  // An overlay does not make it busy, but lives on when the rest is unmounted.
  if (const auto above = find_above(device); !above.empty()) {
    outcome.forced = true;
    said = end_above(device, above, settings);
    disk_responds = disk_responds && flush_in_time(device, settings);
  }
  auto done = take_off(device, settings);
  auto busy = [&] { return !done && done.error().code == ErrorCode::busy; };
  if (busy()) {
    const auto dropped = drop_expired_exports(device, settings.flush, settings.keep_waiting);
    if (!dropped) settings.progress(dropped.error().text());
    if (dropped.value_or(false)) done = take_off(device, settings);
  }
  if (busy() && release_nfs_locks(device)) {
    outcome.forced = true;
    add_sentence(said, "NFS clients lost their locks and open files.");
    done = take_off(device, settings);
  }
  std::string names;
  Affected affected;
  const auto ask = [&](const std::vector<Holder>& holders, bool first) {
    if (!first) return;
    signal_holders(holders, SIGTERM);
    add_holders(affected.asked, holders);
  };
  const auto kill_all = [&](const std::vector<Holder>& holders, bool) {
    signal_holders(holders, SIGKILL);
    add_holders(affected.killed, holders);
  };
  if (busy() && settings.ask.ns > 0)
    done = insist(device, "Sending SIGTERM to: ", ask, settings.ask, settings, &names);
  if (busy() && settings.take.ns > 0) done = take_all(device, settings, &affected.revoked);
  if (busy() && settings.kill.ns > 0) {
    done = insist(device, "Killing: ", kill_all, settings.kill, settings, &names);
    if (busy() && !affected.revoked.empty()) {
      // One of these processes may have a further reference that /proc does not show.
      kill_all(affected.revoked, true);
      done = insist(device, "Killing: ", kill_all, settings.kill, settings, &names);
    }
  }
  affected.report(said);
  if (!affected.is_empty()) outcome.forced = true;
  if (!names.empty() && said.find(names) != std::string::npos) names = "the listed processes";
  if (!done && done.error().code == ErrorCode::cancelled) return fail(done.error());
  if (!done && settings.detach) {
    // The shutdown discards dirty pages, including the files that programs have just saved on SIGTERM.
    if (disk_responds) flush_in_time(device, settings);
    const Status stopped = shut_down(device, settings.flush);
    if (!stopped) settings.progress(stopped.error().text());
    outcome.shut_down = stopped.has_value();
    auto detached = unmount_all(device, MNT_DETACH, settings.flush);
    // A hidden mount cannot be detached, but it is harmless after the shutdown.
    if (!detached && !(stopped && detached.error().code == ErrorCode::busy)) return fail(detached.error());
    outcome.forced = outcome.detached = true;
    add_sentence(said,
                 fmt::format("The file system was detached while still in use ({}){}",
                             names.empty() ? done.error().text() : names,
                             outcome.shut_down ? ", and is shut down, so it cannot write any more." : "."));
    outcome.text = said;
    return outcome;
  }
  if (!done) {
    Error error = done.error();
    if (!names.empty()) error.message += fmt::format("; used by {}", names);
    if (!said.empty()) error.message += ". " + said;
    return fail(error);
  }
  outcome.text = said;
  return outcome;
}

Status dismount_at_once(dev_t device, Duration limit) {
  DismountSettings settings;
  settings.flush = limit;
  settings.ask = {};
  settings.detach = true;
  HOLDFAST_TRY(auto outcome, dismount(device, settings));
  if (outcome.shut_down || wait_until_gone(device, Duration::seconds(1))) return {};
  return fail(ErrorCode::busy, fmt::format("the file system on device {} is still active. {}",
                                           device_number_text(device), outcome.text));
}

}  // namespace holdfast::fs
