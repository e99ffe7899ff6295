// The status codes and data structures of NVMe. All input comes from the target, and may be malformed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "iscsi/nvme/transport.h"

namespace holdfast::nvme {

constexpr uint16_t status_invalid_field = 0x002, status_interrupted = 0x021, status_not_ready = 0x082,
                   status_conflict = 0x083, status_invalid_host = 0x184;

// Converts a status to the errors of scsi::Lun.
Status check_status(uint16_t status, std::string_view command, std::string_view where);
// True if the namespace is inaccessible on this path. The command has not run.
bool is_inaccessible(uint16_t status);

enum class Identify : uint8_t { size = 0, controller = 1, identities = 3 };
constexpr size_t identify_bytes = 4096;
// `page` must have identify_bytes, in this and the next four functions.
Command identify_command(Identify what, uint32_t namespace_id, std::string& page);

// Returns the longest transfer in bytes.
size_t decode_controller(const std::string& page, scsi::Capabilities* out);
// Returns how much data a command on an I/O queue can carry.
size_t decode_capsule_data_bytes(const std::string& page);
// Call it after decode_controller().
Status decode_namespace(const std::string& page, scsi::Capabilities* out);
// The first identity is the one that Linux shows as the wwid.
std::vector<std::string> decode_identities(const std::string& page);

struct Report {
  scsi::Reservation reservation;
  std::vector<scsi::FullStatusEntry> hosts;  // one entry for each registered host
  bool persistent = false;
};
// Returns the size of the whole extended report. `page` must have at least its header of 64 bytes.
size_t report_bytes(const std::string& page);
Result<Report> decode_report(const std::string& page);

// 0 for ReservationType::none.
uint32_t type_code(scsi::ReservationType type);

// `bytes` points to 16 bytes.
std::string uuid_text(const uint8_t* bytes);
Result<std::string> uuid_bytes(std::string_view text);

}  // namespace holdfast::nvme
