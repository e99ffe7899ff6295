// The part of ScsiLun that asks what a LUN can do. Every question is one that changes nothing.
#include <algorithm>
#include <iterator>

#include "iscsi/scsi/scsi_lun.h"
#include "iscsi/scsi/sense.h"

namespace holdfast::scsi {
namespace {

// Keys that no cluster uses: tag 0 is never given to one (ids.h).
constexpr ReservationKey nobodys_key{0x0000'5d1e'77aa'0001};
constexpr ReservationKey nobodys_victim{0x0000'5d1e'77aa'0002};

}  // namespace

// Asks with a key that this nexus never has: a target that knows the service action must answer with a
// conflict, and nothing changes. REPORT SUPPORTED OPERATION CODES would be the polite way, but LIO 6.1 lacks
// it and tgtd says yes to what it then refuses.
Status ScsiLun::probe_preempt_and_abort(const Deadline& deadline) {
  std::vector<uint8_t> list;
  ReserveOutParameters nobody{nobodys_key, nobodys_victim, ReservationType::write_exclusive};
  Command ask = reserve_out_command(ReserveOut::preempt_and_abort, nobody, list);
  ask.changes_nothing = true;
  auto answer = run(ask, deadline);
  if (answer) return fail(ErrorCode::unsupported, "the target accepted an unregistered key");
  return answer.error().code == ErrorCode::conflict ? Status{} : fail(std::move(answer.error()));
}

Result<bool> ScsiLun::is_supported(const Status& result) const {
  if (!result && is_open() && (is_deferred(last_) || is_unit_attention(last_))) return fail(result.error());
  return result.has_value();
}

Result<Capabilities> ScsiLun::capabilities(Duration limit) {
  if (!is_open()) return fail(ErrorCode::unreachable, "No session to LUN " + name_ + " is open");
  Deadline deadline(limit);
  Capabilities out = basics_;
  std::vector<uint8_t> answer;
  const auto has_page = [&](uint8_t page) {
    return is_supported(fetch(vital_page_command(page, answer), answer, deadline));
  };
  const auto has_action = [&](ReserveIn action) {
    return is_supported(fetch_reserve_in(action, answer, deadline));
  };
  HOLDFAST_TRY(const bool has_identities, has_page(0x83));
  if (has_identities) out.identities = decode_identities(answer);
  HOLDFAST_TRY(const bool has_serial, has_page(0x80));
  if (has_serial) out.serial = decode_serial(answer);

  HOLDFAST_TRY(out.persistent_reservations, has_action(ReserveIn::read_keys));
  if (out.persistent_reservations) {
    HOLDFAST_TRY(const bool reports, has_action(ReserveIn::report_capabilities));
    if (reports) decode_pr_capabilities(answer, out);
    HOLDFAST_TRY(out.read_full_status, has_action(ReserveIn::read_full_status));
    HOLDFAST_TRY(out.preempt_and_abort, is_supported(probe_preempt_and_abort(deadline)));
  }
  // Unsupported questions are answers; a broken session is not.
  if (!is_open())
    return fail(ErrorCode::unreachable, "LUN " + name_ + " stopped answering while it was examined");
  return out;
}

bool Capabilities::is_named_linux_target() const {
  constexpr std::string_view vendors[] = {"LIO", "SYNOLOGY", "QNAP"};
  constexpr std::string_view own_identity = "naa.6001405";  // its company identifier, 00 14 05
  const auto has = [&](std::string_view start) {
    return std::any_of(identities.begin(), identities.end(),
                       [&](const auto& identity) { return identity.starts_with(start); });
  };
  return std::any_of(std::begin(vendors), std::end(vendors), [&](auto v) { return vendor.starts_with(v); }) ||
         has(own_identity) || has("t10.LIO-ORG");
}

bool Capabilities::is_linux_target() const {
  // Hardly any other target registers initiators that are not there, beside all its other abilities. One that
  // is taken for Linux' wrongly is reset, which is always right.
  const bool answers_like_it =
      specifies_initiators && all_target_ports && aptpl_capable && types_mask == 0x1ea;
  return is_named_linux_target() || answers_like_it;
}

}  // namespace holdfast::scsi
