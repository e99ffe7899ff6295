// The reservation commands of a LogicalUnit that is an NVMe namespace, as the Linux target executes them.
#include <algorithm>

#include "base/bytes.h"
#include "iscsi/nvme/decode.h"
#include "iscsi/scsi/sense.h"
#include "simulation/logical_unit.h"

namespace holdfast::sim {
namespace {

Answer reservation_conflict() {
  return {scsi::status_reservation_conflict};
}

}  // namespace

TargetKind nvme_kind(TargetKind::Nvme fabric) {
  TargetKind out;
  out.has_reset = false;
  out.nvme = fabric;
  return out;
}

std::string host_id_of(Nexus host) {
  std::array<uint8_t, 16> bytes{};
  put_le(bytes.data(), host, 4);
  return nvme::uuid_text(bytes.data());
}

bool LogicalUnit::is_any_in_flight(const std::vector<uint64_t>& writes) const {
  return std::ranges::any_of(writes, [this](uint64_t id) { return flying_.contains(id); });
}

bool LogicalUnit::defers(const Request& request) const {
  return request.cdb[0] == nvme_in_cdb && request.cdb[1] != nvme::opcode::reservation_report &&
         kind_.serializes && is_any_in_flight(awaited_);
}

Answer LogicalUnit::nvme_report() const {
  constexpr size_t entry_bytes = 64;
  Answer out;
  out.data.resize((keys_.size() + 1) * entry_bytes);
  uint8_t* entry = as_u8(out.data);
  put_le(entry, generation_, 4);
  put_le(entry + 4, nvme::type_code(type_), 1);
  put_le(entry + 5, keys_.size(), 2);
  for (const auto& [host, key] : keys_) {
    entry += entry_bytes;
    entry[2] = host == holder_ ? 1 : 0;
    put_le(entry + 8, key.value, 8);
    put_le(entry + 16, host, 4);
  }
  return out;
}

// A host never waits for its own writes, unless it removes its own registration.
Answer LogicalUnit::nvme_preempt(Nexus host, ReservationKey victim) {
  if (holder_ == host && kind_.lax) return {};
  if (holder_key() == victim) holder_ = host;
  std::vector<Nexus> removed;
  for (const auto& [other, key] : keys_)
    if (key == victim && other != holder_) removed.push_back(other);
  if (removed.empty()) return holder_key() == victim || kind_.lax ? Answer{} : reservation_conflict();
  ++generation_;
  for (const Nexus other : removed) drop(other, !kind_.abort_waits);
  Answer out;
  for (const auto& [id, write] : flying_)
    if (is_in(write.nexus, removed)) out.awaited.push_back(id);
  awaited_ = out.awaited;
  return out;
}

Answer LogicalUnit::execute_nvme(Nexus host, const Request& request) {
  const uint8_t opcode = request.cdb[1], action = request.cdb[4] & 7;
  if (opcode == nvme::opcode::reservation_report) return nvme_report();
  const std::string& data = *request.data;
  const ReservationKey given{get_le(as_u8(data), 8)}, other{data.size() > 8 ? get_le(as_u8(data) + 8, 8) : 0};
  const ReservationKey present = keys_.contains(host) ? keys_.at(host) : ReservationKey{};
  const bool registers = opcode == nvme::opcode::reservation_register;
  if (registers && action == 0)
    return present.is_none() || present == other ? enroll(host, other) : reservation_conflict();
  const bool ignores_key = registers && (request.cdb[4] & 8) != 0;
  if (ignores_key ? present.is_none() && kind_.lax : present.is_none() || present != given)
    return reservation_conflict();
  if (registers) return enroll(host, action == 1 ? ReservationKey{} : other);
  if (opcode == nvme::opcode::reservation_release) {
    if (action == 1) give_away();
    if (holder_ == host) release(host);
    return {};
  }
  if (action != 0) return nvme_preempt(host, other);
  if (holder_ != 0 && holder_ != host) return reservation_conflict();
  holder_ = host;
  type_ = scsi::ReservationType::write_exclusive;
  return {};
}

}  // namespace holdfast::sim
