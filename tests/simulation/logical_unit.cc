#include "simulation/logical_unit.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "base/bytes.h"
#include "iscsi/scsi/commands.h"
#include "iscsi/scsi/sense.h"

namespace holdfast::sim {
namespace {

using scsi::ReservationType;

constexpr uint64_t part_bytes = 16 * 1024;
constexpr uint64_t unit_block_bytes = 512;

// Sense codes (SPC-4, annex D).
constexpr uint8_t illegal_request = 5, unit_attention = 6;
constexpr uint16_t invalid_operation = 0x2000, invalid_field = 0x2400, out_of_range = 0x2100;
constexpr uint16_t power_on_or_reset = 0x2900, reservations_preempted = 0x2a03,
                   reservations_released = 0x2a04, registrations_preempted = 0x2a05;

Answer good(std::string data = {}) {
  Answer out;
  out.data = std::move(data);
  return out;
}
Answer conflict() {
  return {scsi::status_reservation_conflict, 0, 0, {}, 0};
}
Answer illegal(uint16_t sense_code) {
  return {scsi::status_check_condition, illegal_request, sense_code, {}, 0};
}

bool for_registrants(ReservationType type) {
  return type == ReservationType::write_exclusive_registrants_only;
}

// Of worlds that have ended, all zero. One thread plays histories.
std::vector<std::pair<uint64_t, char*>>& spare_pages() {
  static std::vector<std::pair<uint64_t, char*>> spare;
  return spare;
}

// Not from the heap, which would have to clear all of it.
char* pages(uint64_t bytes) {
  auto& spare = spare_pages();
  for (auto it = spare.begin(); it != spare.end(); ++it) {
    if (it->first != bytes) continue;
    char* p = it->second;
    spare.erase(it);
    return p;
  }
  void* p = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (p == MAP_FAILED) {
    perror("holdfast-sim: no memory for a LUN");
    abort();
  }
  return static_cast<char*>(p);
}

std::string bytes_of(const std::string& digits) {
  std::string out;
  for (size_t i = 0; i + 1 < digits.size(); i += 2)
    out += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
  return out;
}

std::string number(uint64_t value, size_t bytes) {
  std::string out(bytes, '\0');
  put_be(as_u8(out), value, bytes);
  return out;
}

}  // namespace

Medium::Medium(uint64_t bytes) : bytes_(bytes), pages_(pages(bytes)), written_(bytes / part_bytes + 1) {}

Medium::~Medium() {
  for (size_t part = 0; part < written_.size(); ++part)
    if (written_[part])
      memset(pages_ + part * part_bytes, 0, std::min(part_bytes, bytes_ - part * part_bytes));
  spare_pages().emplace_back(bytes_, pages_);
}

void Medium::write(uint64_t offset_bytes, std::string_view data) {
  if (data.empty()) return;
  for (uint64_t part = offset_bytes / part_bytes; part <= (offset_bytes + data.size() - 1) / part_bytes;
       ++part)
    written_[part] = true;
  memcpy(pages_ + offset_bytes, data.data(), data.size());
}

uint64_t Medium::blank_end(uint64_t offset_bytes, uint64_t size) const {
  uint64_t end = offset_bytes + size;
  while (end > offset_bytes && !written_[(end - 1) / part_bytes]) end = (end - 1) / part_bytes * part_bytes;
  return offset_bytes + size - std::max(end, offset_bytes);
}

size_t Answer::copy_to(void* room, size_t room_bytes) const {
  const size_t copied = std::min(room_bytes, data.size()), cleared = std::min(room_bytes - copied, zeros);
  memcpy(room, data.data(), copied);
  memset(static_cast<char*>(room) + copied, 0, cleared);
  return copied + cleared;
}

Request write_request(uint64_t offset_bytes, Bytes data, std::string by) {
  Request out;
  out.cdb = scsi::write_command(offset_bytes / unit_block_bytes,
                                static_cast<uint32_t>(data->size() / unit_block_bytes), nullptr, 0, true)
                .cdb;
  out.data = std::move(data);
  out.by = std::move(by);
  return out;
}

LogicalUnit::LogicalUnit(uint64_t bytes, TargetKind kind, std::string name)
    : kind_(kind), bytes_(bytes), name_(std::move(name)), medium_(bytes) {}

void LogicalUnit::raise(Nexus nexus, uint16_t sense_code) {
  if (kind_.is_nvme()) return;
  auto& waiting = attentions_[nexus];
  if (std::find(waiting.begin(), waiting.end(), sense_code) == waiting.end()) waiting.push_back(sense_code);
}

void LogicalUnit::login(Nexus nexus) {
  if (!kind_.is_nvme()) attentions_[nexus] = {power_on_or_reset};
}

bool LogicalUnit::may_write(Nexus nexus) const {
  if (type_ == ReservationType::none) return true;
  return for_registrants(type_) ? keys_.count(nexus) != 0 : holder_ == nexus;
}

void LogicalUnit::drop(Nexus nexus, bool abort) {
  keys_.erase(nexus);
  raise(nexus, kind_.preempt_and_abort ? registrations_preempted : reservations_preempted);
  if (abort) std::erase_if(flying_, [&](const auto& w) { return w.second.nexus == nexus; });
}

void LogicalUnit::release(Nexus by) {
  if (for_registrants(type_))
    for (const auto& [other, key] : keys_)
      if (other != by) raise(other, reservations_released);
  holder_ = 0;
  type_ = ReservationType::none;
}

Answer LogicalUnit::execute(Nexus nexus, const Request& request) {
  const uint8_t operation = request.cdb[0];
  if (operation == 0x12) return inquire(request);  // INQUIRY is answered whatever waits
  if (auto& waiting = attentions_[nexus]; !waiting.empty()) {
    const uint16_t oldest = waiting.front();
    waiting.erase(waiting.begin());
    return {scsi::status_check_condition, unit_attention, oldest, {}, 0};
  }
  switch (operation) {
    case 0x00:  // TEST UNIT READY
    case 0x35:  // SYNCHRONIZE CACHE
      return good();
    case 0x1a:  // MODE SENSE: Force Unit Access, and no cache that could be lost
      return good(std::string("\x17\0\x10\0\x08\x12\0\0", 8) + std::string(16, '\0'));
    case 0x9e:
      return capacity();
    case 0x5e:
      return reserve_in(request);
    case 0x5f:
      return reserve_out(nexus, request);
    case nvme_in_cdb:
      return execute_nvme(nexus, request);
    case 0x88:
    case 0x8a:
      return transfer(nexus, request);
    default:
      return illegal(invalid_operation);
  }
}

Answer LogicalUnit::inquire(const Request& request) const {
  if ((request.cdb[1] & 1) == 0)
    return good(std::string(8, '\0') +
                "SIMULATE"
                "DISK            "
                "0001" +
                std::string(16, '\0'));
  if (request.cdb[2] != 0x83) return illegal(invalid_field);
  const std::string naa = bytes_of(name_);
  const std::string designator = std::string("\x01\x03\0", 3) + number(naa.size(), 1) + naa;
  return good(std::string("\0\x83", 2) + number(designator.size(), 2) + designator);
}

Answer LogicalUnit::capacity() const {
  return good(number(bytes_ / unit_block_bytes - 1, 8) + number(unit_block_bytes, 4) + std::string(20, '\0'));
}

Answer LogicalUnit::reserve_in(const Request& request) const {
  std::string body;
  switch (static_cast<scsi::ReserveIn>(request.cdb[1] & 0x1f)) {
    case scsi::ReserveIn::read_keys:
      for (const auto& [nexus, key] : keys_) body += number(key.value, 8);
      break;
    case scsi::ReserveIn::read_reservation:
      if (type_ != ReservationType::none)
        body = number(holder_key().value, 8) + std::string(5, '\0') +
               number(static_cast<uint64_t>(type_), 1) + std::string(2, '\0');
      break;
    case scsi::ReserveIn::report_capabilities:
      return good(std::string("\0\x08\0\x80\xea\x01\0\0", 8));
    default:
      return illegal(invalid_field);
  }
  return good(number(generation_, 4) + number(body.size(), 4) + body);
}

Answer LogicalUnit::enroll(Nexus nexus, ReservationKey key) {
  ++generation_;
  if (!key.is_none()) {
    keys_[nexus] = key;
    return good();
  }
  keys_.erase(nexus);
  if (holder_ == nexus && type_ != ReservationType::none) release(nexus);
  return good();
}

Answer LogicalUnit::reserve_out(Nexus nexus, const Request& request) {
  if (!request.data || request.data->size() < scsi::reserve_out_bytes) return illegal(invalid_field);
  const auto* list = reinterpret_cast<const uint8_t*>(request.data->data());
  const ReservationKey own{get_be(list, 8)}, other{get_be(list + 8, 8)};
  const auto action = static_cast<scsi::ReserveOut>(request.cdb[1] & 0x1f);
  const auto type = static_cast<ReservationType>(request.cdb[2] & 0xf);
  const bool aborts = action == scsi::ReserveOut::preempt_and_abort;
  if (aborts && !kind_.preempt_and_abort) return illegal(invalid_field);
  auto mine = keys_.find(nexus);
  const ReservationKey present = mine == keys_.end() ? ReservationKey{} : mine->second;
  if (action == scsi::ReserveOut::register_ignore) return enroll(nexus, other);
  if (present != own) return conflict();
  if (action == scsi::ReserveOut::register_key) return enroll(nexus, other);
  if (present.is_none()) return conflict();
  switch (action) {
    case scsi::ReserveOut::reserve:
      if (type_ != ReservationType::none && (holder_ != nexus || type_ != type)) return conflict();
      holder_ = nexus;
      type_ = type;
      return good();
    case scsi::ReserveOut::release:
      if (holder_ != nexus || type_ == ReservationType::none) return good();
      if (type_ != type) return conflict();
      release(nexus);
      return good();
    case scsi::ReserveOut::clear:
      for (const auto& [one, key] : keys_)
        if (one != nexus) raise(one, reservations_preempted);
      ++generation_;
      give_away();
      return good();
    default:
      return preempt(nexus, other, type, aborts);
  }
}

// SPC-4 5.13.11.2.3: the victim's registrations go; the reservation is taken when the victim held it.
Answer LogicalUnit::preempt(Nexus nexus, ReservationKey victim, ReservationType type, bool abort) {
  std::vector<Nexus> found;
  for (const auto& [other, key] : keys_)
    if (key == victim) found.push_back(other);
  if (found.empty()) return conflict();
  ++generation_;
  const bool takes =
      type_ != ReservationType::none && std::find(found.begin(), found.end(), holder_) != found.end();
  for (Nexus other : found) {
    if (other != nexus)
      drop(other, abort);
    else if (abort && !kind_.has_reset)
      std::erase_if(flying_, [&](const auto& write) { return write.second.nexus == nexus; });
  }
  if (takes) {
    if (holder_ != nexus) owes_reset_ = abort ? 0 : nexus;
    holder_ = nexus;
    type_ = type;
  }
  return good();
}

Answer LogicalUnit::reset(Nexus nexus) {
  owes_reset_ = 0;
  flying_.clear();
  raise(nexus, power_on_or_reset);
  for (const auto& [other, waiting] : attentions_) raise(other, power_on_or_reset);
  return good();
}

Answer LogicalUnit::transfer(Nexus nexus, const Request& request) {
  const uint64_t offset_bytes = get_be(&request.cdb[2], 8) * unit_block_bytes,
                 size = get_be(&request.cdb[10], 4) * unit_block_bytes;
  if (offset_bytes > bytes_ || size > bytes_ - offset_bytes) return illegal(out_of_range);
  if (request.cdb[0] == 0x88) {
    const uint64_t zeros = medium_.blank_end(offset_bytes, size);
    Answer read = good(peek(offset_bytes, size - zeros));
    read.zeros = zeros;
    return read;
  }
  if (!may_write(nexus)) return conflict();
  Answer out;
  out.write = next_write_++;
  const bool unfenced = kind_.is_nvme() ? !flying_.empty() : nexus == owes_reset_;
  flying_[out.write] = Write{out.write, nexus, offset_bytes, request.data, size, request.by, unfenced};
  return out;
}

bool LogicalUnit::land(uint64_t id, double part) {
  auto it = flying_.find(id);
  if (it == flying_.end()) return false;
  Write write = std::move(it->second);
  flying_.erase(it);
  constexpr size_t sector = 512;
  if (part < 1.0) write.size = static_cast<size_t>(static_cast<double>(write.size) * part) / sector * sector;
  poke(write.offset_bytes, std::string_view(*write.data).substr(0, write.size));
  if (on_landed) on_landed(write);
  return true;
}

void LogicalUnit::misdirect(uint64_t id, uint64_t offset_bytes) {
  auto it = flying_.find(id);
  if (it != flying_.end() && offset_bytes + it->second.size <= bytes_) it->second.offset_bytes = offset_bytes;
}

std::vector<uint64_t> LogicalUnit::flying() const {
  std::vector<uint64_t> out;
  for (const auto& [id, write] : flying_) out.push_back(id);
  return out;
}

ReservationKey LogicalUnit::holder_key() const {
  auto it = keys_.find(holder_);
  return type_ == ReservationType::none || it == keys_.end() ? ReservationKey{} : it->second;
}

void LogicalUnit::give_away() {
  holder_ = 0;
  type_ = ReservationType::none;
  keys_.clear();
}

void LogicalUnit::reserve_idle(ReservationKey key, ReservationType type) {
  constexpr Nexus command_line = 1'000'000;
  if (type_ != ReservationType::none) return;
  enroll(command_line, key);
  holder_ = command_line;
  type_ = type;
}

void LogicalUnit::restart(const Image* image, bool writes_survive) {
  owes_reset_ = 0;
  if (!writes_survive) flying_.clear();
  keys_ = image ? image->keys : std::map<Nexus, ReservationKey>{};
  holder_ = image ? image->holder : 0;
  type_ = image ? image->type : ReservationType::none;
  generation_ = 0;
  for (const auto& [nexus, waiting] : attentions_) raise(nexus, power_on_or_reset);
}

void LogicalUnit::poke(uint64_t offset_bytes, std::string_view data) {
  medium_.write(offset_bytes, data);
}

std::string LogicalUnit::peek(uint64_t offset_bytes, uint64_t size) const {
  return std::string(medium_.at(offset_bytes), size);
}

}  // namespace holdfast::sim
