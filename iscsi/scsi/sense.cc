#include "iscsi/scsi/sense.h"

#include <algorithm>
#include <array>
#include <cstdio>

namespace holdfast::scsi {
namespace {

enum SenseKey : uint8_t {
  recovered_error = 0x1,
  not_ready = 0x2,
  illegal_request = 0x5,
  unit_attention = 0x6,
  data_protect = 0x7,
  aborted_command = 0xb,
  miscompare = 0xe,
};

struct Meaning {
  ErrorCode code;
  const char* text;
};

Meaning illegal_request_meaning(uint16_t sense_code) {
  switch (sense_code) {
    case 0x2000:
    case 0x2400:
      return {ErrorCode::unsupported, "the target does not support the command"};
    case 0x2100:
      return {ErrorCode::invalid_argument, "the address is beyond the end of the LUN"};
    case 0x2500:
      return {ErrorCode::not_found, "the target has no such LUN"};
    case 0x2604:
      return {ErrorCode::invalid_argument, "the reservation to release has another type"};
    case 0x5504:
      return {ErrorCode::full, "the target has no room for another registration"};
    default:
      return {ErrorCode::invalid_argument, "the target reports an illegal request"};
  }
}

Meaning check_condition_meaning(uint8_t key, uint16_t sense_code) {
  switch (key) {
    case not_ready:
      return {ErrorCode::busy, "the LUN is not ready"};
    case illegal_request:
      return illegal_request_meaning(sense_code);
    case unit_attention:
      return {ErrorCode::unit_attention, "the target keeps reporting unit attentions"};
    case data_protect:
      return {ErrorCode::permission, "the LUN is write protected"};
    case miscompare:
      return {ErrorCode::conflict, "the data on the LUN differs from the expected data"};
    default:
      // Medium, hardware and aborted-command errors may strike in the middle of the work.
      return {ErrorCode::io, "the target reports an error"};
  }
}

}  // namespace

bool is_standby(const Completion& completion) {
  return completion.status == status_check_condition && completion.sense_key == not_ready &&
         completion.sense_code == 0x040b;
}

bool is_unit_attention(const Completion& completion) {
  return completion.status == status_check_condition && completion.sense_key == unit_attention;
}

bool shakes_reservation(const Completion& completion) {
  return is_unit_attention(completion) &&
         (completion.sense_code >> 8 == 0x29 || completion.sense_code == 0x2a03 ||
          completion.sense_code == 0x2a04 || completion.sense_code == 0x2a05);
}

bool reports_lun_reset(const Completion& completion) {
  return is_unit_attention(completion) && completion.sense_code == 0x2903;
}

bool is_deferred(const Completion& completion) {
  // Becoming ready, format, rebuild, recalculation, operation, long write, self-test, ALUA transition,
  // spin-up, space allocation, start or stop, sanitize, configuration.
  static constexpr std::array<uint16_t, 13> in_progress{
      0x0401, 0x0404, 0x0405, 0x0406, 0x0407, 0x0408, 0x0409, 0x040a, 0x0411, 0x0414, 0x041a, 0x041b, 0x041d};
  if (completion.status == status_busy || completion.status == status_task_set_full) return true;
  return completion.status == status_check_condition && completion.sense_key == not_ready &&
         std::ranges::count(in_progress, completion.sense_code) != 0;
}

bool is_interrupted(const Completion& completion) {
  return completion.host_status != 0 || completion.status == status_task_aborted ||
         (completion.status == status_check_condition && completion.sense_key == aborted_command);
}

Status judge(const Completion& completion, const std::string& command, const std::string& lun) {
  if (completion.host_status != 0)
    return fail(ErrorCode::connection_lost,
                fmt::format("{} on LUN {} failed: the host adapter reported host status {}", command, lun,
                            completion.host_status),
                0, "Check the path to the storage, and read: journalctl -k");
  Meaning meaning{};
  char detail[64] = "";
  switch (completion.status) {
    case status_good:
    case status_condition_met:
      return {};
    case status_check_condition:
      if (completion.sense_key == recovered_error) return {};
      meaning = check_condition_meaning(completion.sense_key, completion.sense_code);
      snprintf(detail, sizeof detail, " (sense %02x/%04x)", completion.sense_key, completion.sense_code);
      break;
    case status_reservation_conflict:
      meaning = {ErrorCode::conflict, "reservation conflict"};
      break;
    case status_busy:
    case status_task_set_full:
      meaning = {ErrorCode::busy, "the target is busy"};
      break;
    case status_task_aborted:
      meaning = {ErrorCode::cancelled, "another initiator aborted the command"};
      break;
    default:
      meaning = {ErrorCode::io, "the target answers with an unknown status"};
      snprintf(detail, sizeof detail, " (status %02x)", completion.status);
  }
  return fail(meaning.code, fmt::format("{} on LUN {} failed: {}{}", command, lun, meaning.text, detail));
}

}  // namespace holdfast::scsi
