#include "lvm.h"

#include <algorithm>
#include <cstdlib>
#include <map>

#include "resources/common/mapped/volumes.h"

namespace holdfast::volumes {
namespace {

constexpr size_t name_max = 127;
constexpr const char* fields =
    "vg_uuid,vg_missing_pv_count,vg_systemid,vg_lock_type,vg_autoactivation,lv_name,lv_uuid,lv_role,lv_skip_"
    "activation";

// "LVM2_VG_UUID='…'|LVM2_LV_NAME='data'" -> {"VG_UUID": "…", …}
std::map<std::string, std::string> fields_of(const std::string& line) {
  std::map<std::string, std::string> out;
  for (auto& item : split(line, '|')) {
    const size_t equals = item.find("='");
    if (!item.starts_with("LVM2_") || equals == std::string::npos || !item.ends_with("'")) continue;
    out[item.substr(5, equals - 5)] = item.substr(equals + 2, item.size() - equals - 3);
  }
  return out;
}

}  // namespace

bool is_group_name(const std::string& name) {
  return !name.empty() && name.size() <= name_max && name[0] != '-' && name != "." && name != ".." &&
         std::all_of(name.begin(), name.end(), [](unsigned char c) {
           return isalnum(c) != 0 || c == '+' || c == '_' || c == '.' || c == '-';
         });
}

std::string said(const std::string& output) {
  std::string out;
  for (auto& line : split(output, '\n')) {
    line = trim(line);
    if (line.empty() || line.starts_with("WARNING:")) continue;
    append_item(out, "; ", line);
  }
  return out.substr(0, 400);
}

Result<VolumeGroup> parse_report(const std::string& report) {
  VolumeGroup out;
  for (auto& line : split(report, '\n')) {
    auto row = fields_of(trim(line));
    if (row["VG_UUID"].empty()) continue;
    const std::string id = plain_id(row["VG_UUID"]);
    if (!out.id.empty() && out.id != id)
      return fail(ErrorCode::conflict, "the disks have two volume groups with this name", 0,
                  "Rename one of them with vgrename. List them with: vgs -o +uuid");
    out.id = id;
    out.disks_missing = atoi(row["VG_MISSING_PV_COUNT"].c_str());
    out.system_id = row["VG_SYSTEMID"];
    out.lock_type = row["VG_LOCK_TYPE"] == "none" ? "" : row["VG_LOCK_TYPE"];
    out.activated_at_boot = !row["VG_AUTOACTIVATION"].empty() && row["VG_AUTOACTIVATION"] != "0";
    const auto roles = split(row["LV_ROLE"], ',');
    const bool holds_data = !is_in("private", roles) && !is_in("snapshot", roles) &&
                            !row["LV_SKIP_ACTIVATION"].starts_with("skip");
    if (!row["LV_NAME"].empty())
      out.volumes.push_back({plain_id(row["LV_UUID"]), row["LV_NAME"], holds_data});
  }
  if (out.id.empty())
    return fail(ErrorCode::not_found, "the disks have no volume group with this name", 0,
                "Correct VolumeGroup, or create the volume group with vgcreate");
  return out;
}

Result<std::string> Lvm::run(std::vector<std::string> command) const {
  const std::string verb = command.front();
  command.insert(command.begin(), "lvm");
  for (const auto& disk : disks_) {
    command.emplace_back("--devices");
    command.push_back(disk);
  }
  HOLDFAST_TRY(auto outcome, run_program(command, limit_, go_on_));
  if (outcome.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("'lvm {}' exited with status {}: {}", verb, outcome.exit_code,
                                           said(outcome.output)));
  return outcome.output;
}

Result<VolumeGroup> Lvm::read(const std::string& group) const {
  HOLDFAST_TRY(auto report, run({"vgs", "--foreign", "--shared", "--noheadings", "--nameprefixes",
                                 "--separator", "|", "--sort", "lv_time", "-o", fields, group}));
  return parse_report(report);
}

}  // namespace holdfast::volumes
