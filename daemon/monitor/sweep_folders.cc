// The sweep on a real machine: locks of the state folders, and what ends each kind of entry.
#include "monitor/sweep_folders.h"

#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <sstream>
#include <vector>

#include "base/process/doomed.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "fs-hooks/dismount/dismount.h"
#include "fs-hooks/nfs/exports.h"
#include "iscsi/block/drain.h"
#include "kmod/user/gate.h"
#include "monitor/cleanup/sweep.h"
#include "monitor/cleanup/sweep_file.h"
#include "monitor/runtime/monitor.h"
#include "monitor/sweep_processes.h"
#include "netaddr/macvlan.h"
#include "netaddr/netlink.h"
#include "resources/common/containers/freezer.h"
#include "resources/common/containers/outside.h"
#include "resources/common/process/action.h"
#include "resources/common/process/command_note.h"
#include "resources/common/systemd/end.h"
#include "resources/iscsi-target/lio.h"
#include "resources/volume-group/volumes.h"

namespace holdfast::monitor {
namespace {

constexpr Duration unmount_patience = Duration::milliseconds(3000);
constexpr Duration unit_patience = Duration::milliseconds(3000);
constexpr Duration volumes_patience = Duration::milliseconds(2500);
constexpr Duration target_patience = Duration::milliseconds(5000);
constexpr Duration export_patience = Duration::milliseconds(2500);
constexpr Duration engine_patience = Duration::milliseconds(8000);
constexpr Duration gate_patience = Duration::milliseconds(1000);
constexpr Duration lock_look_every = Duration::milliseconds(10);
// A monitor that was killed has ended within this, but for threads in the kernel.
constexpr Duration lock_patience = Duration::seconds(1);

Status sweep_address(const LedgerEntry& entry) {
  std::stringstream fields(entry.key);
  std::string interface, slashed;
  fields >> interface >> slashed;
  size_t slash = slashed.find('/');
  if (slash == std::string::npos)
    return fail(ErrorCode::corrupt, "the sweep file has an address without a prefix: " + entry.key);
  HOLDFAST_TRY(auto address, netaddr::Address::parse(slashed.substr(0, slash)));
  return netaddr::delete_address(interface, address,
                                 static_cast<unsigned>(atoi(slashed.c_str() + slash + 1)));
}

Status sweep_interface(const LedgerEntry& entry) {
  const size_t space = entry.key.find(' ');
  if (space == std::string::npos)
    return fail(ErrorCode::corrupt, "the sweep file has an interface without a MAC: " + entry.key);
  return netaddr::delete_macvlan(entry.key.substr(0, space), entry.key.substr(space + 1));
}

// What ends that which is no process, such as "stop" of an agent.
Status sweep_command(const LedgerEntry& entry, Duration patience) {
  HOLDFAST_TRY(auto note, program::CommandNote::parse(entry.detail));
  HOLDFAST_TRY(auto output, program::Output::make({}));
  const std::string what = "'" + entry.key + "' of '" + entry.resource + "'";
  HOLDFAST_TRY(auto end, program::run_action({note.argv, note.environment, "/", "", "HOLDFAST_SWEEP=1"},
                                             *output, patience, what, {}));
  if (end.status == 0) return {};
  return fail(
      ErrorCode::busy,
      what + " ended with status " + std::to_string(end.status) + (end.said.empty() ? "" : ": " + end.text()),
      0, "end by hand what it should have ended");
}

Status sweep_export(const LedgerEntry& entry) {
  return fs::end_exports_of(entry.key, entry.detail, export_patience);
}

Status sweep_mount(const LedgerEntry& entry) {
  HOLDFAST_TRY(auto device, fs::parse_device_number(entry.detail));
  return fs::dismount_at_once(device, unmount_patience);
}

// One that is still in use is closed: what is written then goes nowhere.
Status sweep_gate(const LedgerEntry& entry) {
  if (gates::remove_gate(entry.key, gate_patience)) return {};
  return gates::close_gate(entry.key, gate_patience);
}

// Fails the writes in a multipath queue. An error is harmless: the next online of the disk drains it again.
Status sweep_device(const LedgerEntry& entry) {
  if (const auto device = disk::find_paths(entry.key); device && !device->multipath.empty())
    if (const Status drained = disk::drain_writes(*device, Duration::milliseconds(300)); !drained)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", drained.error().text().c_str());
  return {};
}

// systemd takes milliseconds to end a unit, and the lease may be over before the last one's turn. Killed at
// once instead, a unit would be started again by its Restart=.
void freeze_units(const std::vector<LedgerToSweep>& ledgers) {
  for (const auto& ledger : ledgers)
    for (const auto& entry : ledger.entries) {
      if (entry.kind != "unit") continue;
      const Status frozen = entry.key.ends_with(".service") ? units::Freezer(entry.detail).freeze()
                                                            : units::ControlGroup(entry.detail).freeze(true);
      if (!frozen && frozen.error().code != ErrorCode::not_found)
        fprintf(stderr, "holdfast-monitor: %s, ignoring\n", frozen.error().text().c_str());
    }
}

Status sweep_unit(const LedgerEntry& entry) {
  return units::end_at_once(entry.key, entry.detail, unit_patience);
}

// What killed clients had asked engines for. One engine tells of all, one after the other: what may belong to
// any of them stays held until each has its answer.
class Requests {
 public:
  explicit Requests(const std::vector<LedgerToSweep>& ledgers) {
    for (const auto& ledger : ledgers)
      for (const auto& entry : ledger.entries)
        if (entry.kind == "request") open_.emplace(entry.detail, units::Outside::of_request(entry.detail));
  }
  Status end(const LedgerEntry& entry) {
    auto& outside = open_.at(entry.detail);
    if (!outside) return fail(outside.error());
    if (const std::string left = (*outside)->kill(engine_patience); !left.empty())
      return fail(ErrorCode::busy, "a client of '" + entry.resource +
                                       "' was ended, but not what came of its request: " + left);
    (*outside)->thaw();
    if (const std::string unclear = (*outside)->warning(); !unclear.empty()) printf("%s\n", unclear.c_str());
    return {};
  }

 private:
  std::map<std::string, Result<std::unique_ptr<units::Outside>>> open_;  // by note
};

EntryEnds real_ends(Duration command_patience, ProcessSweep& processes, Requests& requests) {
  return {{"address", sweep_address},
          {"interface", sweep_interface},
          {"process", [&processes](const LedgerEntry& entry) { return processes.end_processes(entry); }},
          {"cgroup", [&processes](const LedgerEntry& entry) { return processes.end_control_group(entry); }},
          {"unit", sweep_unit},
          {"request", [&requests](const LedgerEntry& entry) { return requests.end(entry); }},
          {"command", [=](const LedgerEntry& entry) { return sweep_command(entry, command_patience); }},
          {"target", [](const LedgerEntry& entry) { return lio::end_target(entry.key, target_patience); }},
          {"export", sweep_export},
          {"mount", sweep_mount},
          {"volumes",
           [](const LedgerEntry& entry) { return volumes::cut_off_volumes(entry.key, volumes_patience); }},
          {"gate", sweep_gate},
          {"device", sweep_device}};
}

// Locked as long as this process runs. A monitor that still ends its resources is waited for; one that does
// not come to an end is killed, and what it may have left in the kernel cannot act any more.
bool lock(const std::string& path, Instant until) {
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) {
    fprintf(stderr, "holdfast-monitor: cannot open %s: %s\n", path.c_str(), strerror(errno));
    return false;
  }
  for (Instant look_at = boottime_now() + lock_patience; flock(fd, LOCK_EX | LOCK_NB) != 0;) {
    const Instant now = boottime_now();
    if (now >= look_at) {
      look_at = now + lock_patience;
      if (lock_is_abandoned(path)) return true;
    }
    if (now >= until) {
      fprintf(stderr, "holdfast-monitor: whoever holds %s does not come to an end: it is killed\n",
              path.c_str());
      return end_lock_holders(path, lock_patience);
    }
    sleep_for(lock_look_every);
  }
  return true;
}

// Exit status 0, or why it cannot be swept.
int take(const std::string& state_dir, Instant until, LedgerToSweep* out) {
  if (access(state_dir.c_str(), F_OK) != 0) return exit_orderly;
  if (!lock(state_dir + "/monitor.lock", until)) {
    fprintf(stderr, "holdfast-monitor: %s cannot be locked; sweeping beside another monitor is not safe\n",
            state_dir.c_str());
    return exit_incomplete;
  }
  const std::string path = state_dir + "/resources.json";
  auto entries = read_ledger(path);
  if (!entries) {
    fprintf(stderr, "holdfast-monitor: %s\n", entries.error().text().c_str());
    return exit_usage;
  }
  // Also what was written before this machine started.
  if (entries->empty()) unlink(path.c_str());
  out->entries = std::move(*entries);
  out->keep = [file = SweepFile(path)](const std::vector<LedgerEntry>& left, LedgerChange change) mutable {
    if (auto written = file(left, change); !written)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", written.error().text().c_str());
  };
  return exit_orderly;
}

// What is done is told, for the journal.
EntryEnds told(EntryEnds ends) {
  for (auto& [kind, end] : ends)
    end = [end = std::move(end)](const LedgerEntry& entry) {
      Status ended = end(entry);
      if (ended)
        printf("swept %s %s of '%s'\n", entry.kind.c_str(), entry.key.c_str(), entry.resource.c_str());
      else
        fprintf(stderr, "holdfast-monitor: %s\n", ended.error().text().c_str());
      return ended;
    };
  return ends;
}

}  // namespace

int sweep_folders(const std::vector<std::string>& state_dirs, Duration command_patience) {
  setvbuf(stdout, nullptr, _IOLBF, 0);  // whoever started it may end it by force
  const Instant until = boottime_now() + sweep_wait_max;
  int status = exit_orderly;
  std::vector<LedgerToSweep> ledgers(state_dirs.size());
  for (size_t i = 0; i < state_dirs.size(); ++i)
    if (const int why = take(state_dirs[i], until, &ledgers[i]); why != exit_orderly && status != exit_usage)
      status = why;  // that nobody knows what ran is the worst
  if (auto ended = fs::end_exports_of_earlier_boots(export_patience); !ended)
    fprintf(stderr, "holdfast-monitor: NFS exports of before the last boot: %s, ignoring\n",
            ended.error().text().c_str());
  freeze_units(ledgers);
  ProcessSweep processes(ledgers);
  Requests requests(ledgers);
  const bool all = sweep(ledgers, told(real_ends(command_patience, processes, requests)));
  return all || status != exit_orderly ? status : exit_incomplete;
}

}  // namespace holdfast::monitor
