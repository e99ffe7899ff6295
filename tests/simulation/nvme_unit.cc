// The reservation commands of a LogicalUnit that is an NVMe namespace. TargetKind has the choices of targets.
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

void LogicalUnit::stop_awaiting(const std::vector<uint64_t>& writes) {
  if (awaited_ == writes) awaited_.clear();
}

bool LogicalUnit::defers(const Request& request) const {
  return request.cdb[0] == nvme_in_cdb && request.cdb[1] != nvme::opcode::reservation_report &&
         kind_.serializes && is_any_in_flight(awaited_);
}

Answer LogicalUnit::nvme_report() const {
  constexpr size_t entry_bytes = 64;
  const size_t controllers = kind_.lists_each_controller ? 2 : 1;
  Answer out;
  out.data.resize((keys_.size() * controllers + 1) * entry_bytes);
  uint8_t* entry = as_u8(out.data);
  put_le(entry, generation_, 4);
  put_le(entry + 4, nvme::type_code(type_), 1);
  put_le(entry + 5, keys_.size() * controllers, 2);
  for (size_t controller = 0; controller < controllers; ++controller)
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
  using Abort = TargetKind::Abort;
  if (kind_.abort == Abort::missing) return {nvme_invalid_field};
  if (holder_ == host && kind_.lax) return {};
  if (holder_key() == victim) holder_ = host;
  std::vector<Nexus> removed;
  for (const auto& [other, key] : keys_)
    if (key == victim && other != holder_) removed.push_back(other);
  if (removed.empty()) return holder_key() == victim || kind_.lax ? Answer{} : reservation_conflict();
  ++generation_;
  for (const Nexus other : removed) drop(other, kind_.abort == Abort::discards);
  if (kind_.abort == Abort::ignored) return {};
  Answer out;
  for (const auto& [id, write] : flying_)
    if (is_in(write.nexus, removed)) out.awaited.push_back(id);
  awaited_ = out.awaited;
  return out;
}

Answer LogicalUnit::nvme_register(Nexus host, uint8_t word, ReservationKey given, ReservationKey wanted) {
  const ReservationKey present = keys_.contains(host) ? keys_.at(host) : ReservationKey{};
  const uint8_t action = word & 7;
  const bool ignores_key = (word & 8) != 0;
  const bool allowed = action == 0   ? present.is_none() || present == wanted
                       : ignores_key ? !present.is_none() || !kind_.replace_needs_registration
                                     : !present.is_none() && present == given;
  if (!allowed) return reservation_conflict();
  if (action == 1) return enroll(host, {});
  return present == wanted && !kind_.same_key_counts ? Answer{} : enroll(host, wanted);
}

Answer LogicalUnit::execute_nvme(Nexus host, const Request& request) {
  if (kind_.separate_gateways && request.cdb[2] != 0) {
    if (!second_gateway_)
      second_gateway_ = std::make_unique<LogicalUnit>(bytes_, nvme_kind(kind_.nvme), name_);
    return second_gateway_->execute_nvme(host, request);
  }
  const uint8_t opcode = request.cdb[1], action = request.cdb[4] & 7;
  if (opcode == nvme::opcode::reservation_report) return nvme_report();
  const std::string& data = *request.data;
  const ReservationKey given{get_le(as_u8(data), 8)}, other{data.size() > 8 ? get_le(as_u8(data) + 8, 8) : 0};
  if (opcode == nvme::opcode::reservation_register) return nvme_register(host, request.cdb[4], given, other);
  if (!keys_.contains(host) || keys_.at(host) != given) return reservation_conflict();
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
