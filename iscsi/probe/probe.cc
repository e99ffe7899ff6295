#include "iscsi/probe/probe.h"

#include <algorithm>
#include <set>

#include "base/text/counted.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/takeover_check.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/scsi/deadline.h"
#include "iscsi/transports/reset_route.h"

namespace holdfast::scsi {
namespace {

constexpr uint64_t quorum_bytes_min = 32 * 1024 * 1024;  // quorum_lun_bytes_min of the log layout
constexpr uint16_t probe_tag = 0;                        // no cluster has this tag (ids.h)

void judge_common(const ProbeReport& report, ReservationType type, Verdict& out) {
  const Capabilities& c = report.capabilities;
  if (!c.persistent_reservations) out.reasons.push_back("the target has no persistent reservations");
  if (c.persistent_reservations && c.types_mask != 0 && !c.supports(type))
    out.reasons.push_back(
        fmt::format("the target has no reservations of type \"{}\"", std::string(to_string(type))));
  if (c.persistent_reservations && c.types_mask == 0)
    out.warnings.push_back("the target does not report its reservation types. Test them with --exercise");
  if (c.identities.empty()) out.warnings.push_back("the target gives the LUN no identity (VPD page 0x83)");
  if (!report.registered.keys.empty())
    out.warnings.push_back(fmt::format("The LUN has {}: a host uses this LUN, or did not unregister",
                                       counted(report.registered.keys.size(), "registration")));
  for (const ExerciseStep& step : report.exercise)
    if (!step.passed)
      out.reasons.push_back(fmt::format("the exercise failed at \"{}\": {}", step.name, step.detail));
  for (const std::string& path : report.unshared_paths)
    out.reasons.push_back(
        fmt::format("path {} does not share reservations with path {}", path, report.paths.front()));
  if (const Status routes = check_reset_routes(report.paths); !routes && c.may_abort())
    out.warnings.emplace_back(
        "the emulated adapter does not pass a LUN reset to the target. If the target loses its reservations, "
        "a pending write can reach the disk after the next start");
  else if (!routes && report.exercise.empty())
    out.reasons.push_back(routes.error().text());
  if (!c.nvme.advice.empty()) out.warnings.push_back(c.nvme.advice);
  if (c.is_nvme() && !c.aptpl_capable)
    out.warnings.emplace_back(
        "the target loses its reservations when it restarts. You must then run: holdfast disk reserve "
        "DEVICE");
  else if (report.lacks_reset)
    out.warnings.emplace_back(
        "the storage has no LUN reset. If it loses its reservations, you must run: holdfast disk reserve "
        "DEVICE");
}

Verdict validate_quorum(const ProbeReport& report) {
  Verdict out;
  judge_common(report, ReservationType::write_exclusive, out);
  if (report.size_bytes < quorum_bytes_min) out.reasons.push_back("the LUN is smaller than 32 MiB");
  for (const Content& content : report.contents) {
    if (content.is_holdfast())
      out.warnings.push_back(fmt::format("the LUN already contains a {}", content.kind));
    else
      out.reasons.push_back(fmt::format("the LUN contains other data: {}", content.text()));
  }
  if (report.has_fixed_host_id)
    out.warnings.emplace_back(
        "with a fixed host id, a quorum owner that has lost its connection needs another node to take over");
  if (!report.capabilities.preempt_and_abort)
    out.warnings.push_back("without PREEMPT AND ABORT every takeover resets the LUN for all its users");
  out.suitable = out.reasons.empty();
  return out;
}

Verdict judge_data_disk(const ProbeReport& report) {
  Verdict out;
  judge_common(report, report.capabilities.data_disk_type(), out);
  if (!report.capabilities.preempt_and_abort)
    out.reasons.push_back(
        "the target has no PREEMPT AND ABORT, so writes in flight from a fenced node could still reach the "
        "disk");
  for (const Content& content : report.contents) {
    if (content.is_holdfast()) out.reasons.push_back(fmt::format("the LUN contains a {}", content.kind));
    if (content.type == "LVM2_member" || content.type == "linux_raid_member" || content.type == "zfs_member")
      out.warnings.push_back(fmt::format(
          "the LUN contains the signature '{}', so the system may activate it automatically", content.kind));
  }
  out.suitable = out.reasons.empty();
  return out;
}

// Returns true if `other` shows other registrations, while those of `first` do not change.
Result<bool> differs(Lun& first, Lun& other, Duration limit) {
  const Deadline deadline(limit);
  RETURN_IF_ERROR(other.ensure_open(deadline.left()));
  HOLDFAST_TRY(const auto before, first.read_keys(deadline.left()));
  HOLDFAST_TRY(const auto there, other.read_keys(deadline.left()));
  HOLDFAST_TRY(const auto after, first.read_keys(deadline.left()));
  return before.generation == after.generation &&
         std::set(before.keys.begin(), before.keys.end()) != std::set(there.keys.begin(), there.keys.end());
}

void compare_paths(const std::vector<ProbePath>& paths, Duration limit, ProbeReport& report) {
  for (size_t i = 1; i < paths.size(); ++i) {
    const auto different = differs(*paths.front().lun, *paths[i].lun, limit);
    if (!different)
      report.not_tested.push_back(fmt::format("path {}: {}", paths[i].name, different.error().message));
    else if (*different)
      report.unshared_paths.push_back(paths[i].name);
  }
}

void examine_controllers(ProbeReport& report) {
  const std::string& device = report.paths.front();
  report.has_fixed_host_id = nvme::needs_kernel(report.paths);
  if (disk::nvme_controllers(device).size() > std::max<size_t>(1, nvme::portals_of(device).size()))
    report.not_tested.emplace_back(
        "whether all controllers share reservations. That needs plain TCP, and access through each "
        "controller");
}

void check_nvme_takeover(const ProbeOptions& options, ProbeReport& report) {
  constexpr const char* name = "a takeover ends the writes in flight";
  const auto paths = nvme::tcp_paths(report.paths);
  const auto admitted = nvme::admits_new_hosts(paths, options.deadline);
  report.has_fixed_host_id = !admitted.value_or(true);
  if (report.has_fixed_host_id)
    return report.not_tested.push_back(
        fmt::format("whether {}. That needs plain TCP, and an array that admits further host ids", name));
  const auto tested = admitted ? nvme::check_takeover(paths, probe_tag, options.deadline) : admitted;
  if (!tested.value_or(true))
    return report.not_tested.push_back(
        fmt::format("whether {}. The target refused the write of the test, so no write was in flight", name));
  report.exercise.push_back(
      {name, tested.has_value(), tested ? "" : tested.error().text(), report.paths.front()});
}

void run_exercise(const std::vector<ProbePath>& paths, const ProbeOptions& options, ProbeReport& report) {
  const bool registered = !report.registered.keys.empty() || report.reservation.held();
  if (options.exercise && registered)
    report.exercise.push_back({"nobody is registered", false,
                               "the test would disturb the current user of the LUN", paths.front().name});
  if (options.exercise && !registered && report.contents.empty()) {
    CommandTest test = test_commands(paths, report.capabilities, probe_tag, options.deadline);
    report.exercise = std::move(test.steps);
    report.lacks_reset = test.lacks_reset;
    if (test.has_abort) report.has_abort = test.has_abort;
    if (report.capabilities.is_nvme() && report.exercise.back().passed) check_nvme_takeover(options, report);
  } else {
    const char* remedy = registered || !report.contents.empty()
                             ? "Run --exercise on an unused LUN of the same array"
                             : "Add --exercise";
    report.not_tested.push_back(
        fmt::format("register, reserve, {} and write. {}",
                    report.capabilities.is_nvme() ? "preempt and abort," : "preempt, LUN reset", remedy));
    if (paths.size() > 1 && !registered)
      report.not_tested.push_back(fmt::format("whether all paths share reservations. {}", remedy));
  }
  report.not_tested.emplace_back(
      "whether the writes of another node are refused. Run on an unused LUN: holdfast cluster check --disk "
      "DEVICE");
}

Status examine(Lun& lun, const Deadline& deadline, ProbeReport& report) {
  report.size_bytes = lun.size_bytes();
  HOLDFAST_TRY(report.capabilities, lun.capabilities(deadline.left()));
  if (!report.capabilities.is_nvme()) report.has_abort = report.capabilities.preempt_and_abort;
  if (report.capabilities.persistent_reservations) {
    HOLDFAST_TRY(report.registered, lun.read_keys(deadline.left()));
    HOLDFAST_TRY(report.reservation, lun.read_reservation(deadline.left()));
    if (report.capabilities.read_full_status) {
      HOLDFAST_TRY(report.full_status, lun.read_full_status(deadline.left()));
    }
  }
  HOLDFAST_TRY(report.contents, read_contents(lun, deadline.left()));
  return {};
}

}  // namespace

ProbeReport probe(Lun& lun, const ProbeOptions& options) {
  return probe({{"", &lun}}, options);
}

ProbeReport probe(const std::vector<ProbePath>& paths, const ProbeOptions& options) {
  ProbeReport report;
  for (const ProbePath& path : paths) report.paths.push_back(path.name);
  Deadline deadline(options.deadline);
  if (Status done = examine(*paths.front().lun, deadline, report); !done) {
    report.error = done.error();
    report.quorum.reasons.push_back(report.error->text());
    report.data_disk.reasons.push_back(report.error->text());
    return report;
  }
  if (report.capabilities.persistent_reservations) {
    compare_paths(paths, options.deadline, report);
    if (report.capabilities.is_nvme()) examine_controllers(report);
    run_exercise(paths, options, report);
  }
  report.quorum = validate_quorum(report);
  report.data_disk = judge_data_disk(report);
  return report;
}

std::optional<std::string> foreign_content(Lun& lun) {
  constexpr Duration limit =
      Duration::seconds(10);  // two short reads; slow controllers take seconds after a failover
  auto contents = read_contents(lun, limit);
  if (!contents) return "unreadable: " + contents.error().text();
  if (contents->empty()) return std::nullopt;
  std::string out;
  for (const Content& content : *contents) append_item(out, ", ", content.text());
  return out;
}

Result<std::vector<Content>> read_contents(Lun& lun, Duration limit) {
  Deadline deadline(limit);
  uint64_t size = lun.size_bytes();
  std::vector<uint8_t> head(std::min(examined_head_bytes, size / 4096 * 4096));
  RETURN_IF_ERROR(lun.read(0, head.data(), head.size(), deadline.left()));
  // A size that is no multiple of 4 KiB leaves a last piece that aligned requests cannot reach: start the
  // tail before.
  uint64_t aligned_end = size / 4096 * 4096;
  std::vector<uint8_t> tail(std::min(examined_tail_bytes, aligned_end));
  RETURN_IF_ERROR(lun.read(aligned_end - tail.size(), tail.data(), tail.size(), deadline.left()));
  tail.resize(tail.size() + (size - aligned_end));  // the unreachable rest counts as zero
  return recognise(head, tail, size);
}

}  // namespace holdfast::scsi
