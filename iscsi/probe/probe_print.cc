// ProbeReport as text and as JSON.
#include <nlohmann/json.hpp>

#include "base/text/size.h"
#include "iscsi/probe/probe.h"

namespace holdfast::scsi {
namespace {

const char* yes_no(bool value) {
  return value ? "yes" : "no";
}

void print_verdict(std::string& out, const char* what, const Verdict& verdict) {
  out += std::string(what) + ": " + yes_no(verdict.suitable) + "\n";
  for (const std::string& reason : verdict.reasons) out += "  no, because " + reason + "\n";
  for (const std::string& warning : verdict.warnings) out += "  note: " + warning + "\n";
}

std::string types_text(const Capabilities& c) {
  std::string out;
  for (int type = 1; type <= 8; ++type)
    if ((c.types_mask >> type) & 1) append_item(out, " ", std::to_string(type));
  return out.empty() ? "not reported" : out;
}

nlohmann::json to_object(const Verdict& verdict) {
  return {{"suitable", verdict.suitable}, {"reasons", verdict.reasons}, {"warnings", verdict.warnings}};
}

}  // namespace

std::string to_text(const ProbeReport& report) {
  const Capabilities& c = report.capabilities;
  std::string out;
  if (report.error) out += "error: " + report.error->text() + "\n";
  out += "device: " + c.vendor + " " + c.product + " " + c.revision +
         (c.serial.empty() ? "" : ", serial " + c.serial) + "\n";
  for (const std::string& identity : c.identities) out += "identity: " + identity + "\n";
  if (c.is_nvme()) out += fmt::format("fabric: {}, as host {}\n", c.nvme.fabric, c.nvme.host_id);
  out += fmt::format("size: {}, blocks of {} bytes\n", format_size(report.size_bytes), c.block_size);
  out += std::string("durable writes: ") +
         (c.dpofua        ? "force unit access"
          : c.write_cache ? "flush of the write cache"
                          : "no write cache") +
         "\n";
  out += std::string("persistent reservations: ") + yes_no(c.persistent_reservations) + "\n";
  if (c.persistent_reservations) {
    out += "  types: " + types_text(c) + "\n";
    out += std::string("  preempt and abort: ") +
           (report.has_abort ? yes_no(*report.has_abort) : "not tested") + "\n";
    out += fmt::format("  survive a power loss: {}{}\n", yes_no(c.aptpl_capable),
                       c.aptpl_active ? " (active)" : "");
    out += std::string("  full status: ") + yes_no(c.read_full_status) + "\n";
    out += "  generation: " + std::to_string(report.registered.generation) + "\n";
    for (ReservationKey key : report.registered.keys) out += "  registered: " + to_string(key) + "\n";
    for (const FullStatusEntry& e : report.full_status)
      out += (c.is_nvme() ? "  host: " : "  nexus: ") + to_string(e.key) + " " + e.transport_id +
             (e.holder ? " (holder)" : "") + "\n";
    if (report.reservation.held())
      out += "  reserved: " + to_string(report.reservation.key) + ", " +
             std::string(to_string(report.reservation.type)) + "\n";
  }
  if (!c.is_nvme()) out += std::string("compare and write: ") + yes_no(c.compare_and_write) + "\n";
  if (report.contents.empty() && !report.error) out += "content: none (both ends are zero)\n";
  for (const Content& content : report.contents) out += "content: " + content.text() + "\n";
  const std::string* path = nullptr;
  for (const ExerciseStep& step : report.exercise) {
    if (report.paths.size() > 1 && (path == nullptr || *path != step.path))
      out += "path: " + step.path + "\n";
    path = &step.path;
    out += "exercise: " + step.name + ": " + (step.passed ? "passed" : "FAILED: " + step.detail) + "\n";
  }
  for (const std::string& item : report.not_tested) out += "not tested: " + item + "\n";
  print_verdict(out, "can carry a quorum", report.quorum);
  print_verdict(out, "can be a data disk", report.data_disk);
  return out;
}

std::string to_json(const ProbeReport& report) {
  using nlohmann::json;
  const Capabilities& c = report.capabilities;
  json out = {{"vendor", c.vendor},
              {"product", c.product},
              {"revision", c.revision},
              {"serial", c.serial},
              {"identities", c.identities},
              {"size_bytes", report.size_bytes},
              {"block_size", c.block_size},
              {"force_unit_access", c.dpofua},
              {"write_cache", c.write_cache},
              {"persistent_reservations", c.persistent_reservations},
              {"preempt_and_abort",
               c.is_nvme() && !report.has_abort ? json() : json(report.has_abort.value_or(false))},
              {"read_full_status", c.read_full_status},
              {"aptpl_capable", c.aptpl_capable},
              {"aptpl_active", c.aptpl_active},
              {"all_target_ports", c.all_target_ports},
              {"compare_and_write", c.is_nvme() ? json() : json(c.compare_and_write)},
              {"generation", report.registered.generation},
              {"quorum", to_object(report.quorum)},
              {"data_disk", to_object(report.data_disk)}};
  out["nvme"] = c.is_nvme() ? json{{"fabric", c.nvme.fabric}, {"host_id", c.nvme.host_id}} : json(nullptr);
  out["types"] = json::array();
  for (int type = 1; type <= 8; ++type)
    if ((c.types_mask >> type) & 1) out["types"].push_back(type);
  out["keys"] = json::array();
  for (ReservationKey key : report.registered.keys) out["keys"].push_back(to_string(key));
  out["reservation"] = nullptr;
  if (report.reservation.held())
    out["reservation"] = {{"key", to_string(report.reservation.key)},
                          {"type", static_cast<int>(report.reservation.type)}};
  out["nexuses"] = json::array();
  for (const FullStatusEntry& e : report.full_status)
    out["nexuses"].push_back(
        {{"key", to_string(e.key)}, {"transport_id", e.transport_id}, {"holder", e.holder}});
  out["contents"] = json::array();
  for (const Content& content : report.contents)
    out["contents"].push_back({{"kind", content.kind},
                               {"label", content.label},
                               {"uuid", content.uuid},
                               {"offset_bytes", content.offset_bytes}});
  out["exercise"] = json::array();
  for (const ExerciseStep& step : report.exercise)
    out["exercise"].push_back(
        {{"name", step.name}, {"passed", step.passed}, {"detail", step.detail}, {"path", step.path}});
  out["paths"] = report.paths;
  out["not_tested"] = report.not_tested;
  out["error"] = report.error ? json(report.error->text()) : json(nullptr);
  // Names come from the target; whatever is not UTF-8 must not make the report fail.
  return out.dump(2, ' ', false, json::error_handler_t::replace);
}

}  // namespace holdfast::scsi
