// disk probe: what a disk can do and what is on it, before it is given to the cluster. Changes nothing
// without --exercise.
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/disk_identity.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "iscsi/probe/probe.h"
#include "iscsi/probe/target_pings.h"
#include "ops/session/output.h"
#include "storage/quorum/open_lun.h"

namespace holdfast::cli {
namespace {

constexpr Duration deadline = Duration::seconds(10);
constexpr uint32_t probe_isid = 0x4d00;  // a nexus of its own: never the one of a running service

Result<scsi::ProbeReport> look(const std::string& device, const std::string& initiator, bool exercise,
                               scsi::TargetPings& pings) {
  HOLDFAST_TRY(const auto all, open_all_paths(device, initiator, probe_isid, deadline));
  scsi::ProbeReport report = scsi::probe(all.paths, {.deadline = deadline, .exercise = exercise});
  if (report.error) return report;
  for (const auto& warning : pings.warnings(all.attachments))
    for (scsi::Verdict* use : {&report.quorum, &report.data_disk}) use->warnings.push_back(warning);
  return report;
}

std::string indented(const std::string& text) {
  std::string out;
  for (const auto& line : split(text, '\n')) out += "  " + line + "\n";
  return out;
}

}  // namespace

int disk_probe(Context& context, const ProbeOptions& given) {
  ProbeOptions o = given;
  for (auto& device : o.devices)
    if (const int no =
            expand_disk_suffix(context, o.exercise ? DiskAccess::write : DiskAccess::read, &device))
      return no;
  std::string initiator = o.initiator;
  if (initiator.empty())
    if (auto config = load_node_config(context.config_path)) initiator = config->quorum.initiator_name;
  if (initiator.empty()) initiator = probe_initiator_name;
  if (o.exercise)
    if (int no = confirm(
            context,
            "This reserves and resets the given disks if they are unused, without changing their contents"))
      return no;
  int result = exit_ok;
  Json all = Json::array();
  scsi::TargetPings pings;
  for (const auto& device : o.devices) {
    std::string shown = shown_device(device);
    auto found = look(device, initiator, o.exercise, pings);
    Error error = found ? found->error.value_or(Error{ErrorCode::ok, 0, "", ""}) : found.error();
    if (error.code != ErrorCode::ok) {
      result = exit_failed;
      error.message = fmt::format("Cannot probe {}: {}", shown, error.message);
    }
    if (context.json) {
      Json json = {{"device", shown},
                   {"reachable", found.has_value()},
                   {"error", error.code == ErrorCode::ok ? Json(nullptr) : Json(error.text())},
                   {"probe", found ? Json::parse(scsi::to_json(*found)) : Json(nullptr)}};
      all.push_back(std::move(json));
      continue;
    }
    if (found) context.out << shown << "\n" << indented(scsi::to_text(*found));
    if (error.code != ErrorCode::ok) report(context, with_disk_hint(error, device));
  }
  if (context.json) print_json(context.out, all);
  return result;
}

}  // namespace holdfast::cli
