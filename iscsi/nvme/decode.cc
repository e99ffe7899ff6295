#include "iscsi/nvme/decode.h"

#include <algorithm>
#include <map>

#include "base/bytes.h"

namespace holdfast::nvme {
namespace {

using scsi::ReservationType;

// Indexed by NVMe's code for the type.
constexpr std::array reservation_types{ReservationType::none,
                                       ReservationType::write_exclusive,
                                       ReservationType::exclusive_access,
                                       ReservationType::write_exclusive_registrants_only,
                                       ReservationType::exclusive_access_registrants_only,
                                       ReservationType::write_exclusive_all_registrants,
                                       ReservationType::exclusive_access_all_registrants};
constexpr size_t report_entry_bytes = 64, uuid_size = 16;

uint64_t number_at(const std::string& page, size_t at, int size) {
  return get_le(as_u8(page) + at, size);
}

std::string text_at(const std::string& page, size_t at, size_t size) {
  std::string out = page.substr(at, size);
  std::ranges::replace_if(
      out, [](unsigned char c) { return c < ' ' || c > '~'; }, ' ');
  return trim(out);
}

std::pair<ErrorCode, const char*> meaning_of(uint16_t status) {
  if (is_inaccessible(status)) return {ErrorCode::busy, "the namespace is inaccessible on this path"};
  switch (status) {
    case status_conflict:
      return {ErrorCode::conflict, "reservation conflict"};
    case 0x001:
    case status_invalid_field:
    case 0x018:
      return {ErrorCode::unsupported, "the command is not supported"};
    case 0x00b:
      return {ErrorCode::not_found, "the namespace does not exist"};
    case 0x020:
      return {ErrorCode::permission, "the namespace is write protected"};
    case status_invalid_host:
      return {ErrorCode::permission, "the target does not admit this host"};
    case status_interrupted:
    case status_not_ready:
    case 0x084:
      return {ErrorCode::busy, "the namespace is not ready"};
    case 0x007:
    case 0x00c:
    case 0x01b:
      return {ErrorCode::cancelled, "the command was aborted"};
    case 0x370:
    case 0x371:
      return {ErrorCode::connection_lost, "the controller is not connected"};
    default:
      return {ErrorCode::io, "the command failed"};
  }
}

}  // namespace

bool is_inaccessible(uint16_t status) {
  return status >= 0x301 && status <= 0x303;
}

Status check_status(uint16_t status, std::string_view command, std::string_view where) {
  if (status == 0) return {};
  const auto [code, meaning] = meaning_of(status);
  return fail(code, fmt::format("{} refused {}: {} (status {:#05x})", where, command, meaning, status));
}

Command identify_command(Identify what, uint32_t namespace_id, std::string& page) {
  return {"Identify",  true,          opcode::identify, namespace_id, {static_cast<uint32_t>(what)},
          page.data(), identify_bytes};
}

size_t decode_controller(const std::string& page, scsi::Capabilities* out) {
  out->vendor = "NVMe";
  out->serial = text_at(page, 4, 20);
  out->product = text_at(page, 24, 40);
  out->revision = text_at(page, 64, 8);
  out->persistent_reservations = (number_at(page, 520, 2) & 0x20) != 0;
  out->write_cache = (number_at(page, 525, 1) & 1) != 0;
  out->dpofua = true;
  // The limit counts pages of at least 4096 bytes. Every Linux driver accepts 128 KiB.
  constexpr uint64_t exponent_max = 5;
  const uint64_t exponent = number_at(page, 77, 1);
  return size_t{4096} << (exponent == 0 ? exponent_max : std::min(exponent, exponent_max));
}

size_t decode_capsule_data_bytes(const std::string& page) {
  constexpr uint64_t command_bytes = 64;
  const bool has_offset = number_at(page, 1800, 2) != 0;
  return has_offset ? 0 : std::max(number_at(page, 1792, 4) * 16, command_bytes) - command_bytes;
}

Status decode_namespace(const std::string& page, scsi::Capabilities* out) {
  const uint64_t blocks = number_at(page, 0, 8), formatted = number_at(page, 26, 1);
  if (blocks == 0) return fail(ErrorCode::not_found, "the target does not offer the namespace to this host");
  const size_t format_at = 128 + 4 * ((formatted & 0x0f) | (formatted >> 1 & 0x30));
  const uint64_t exponent = number_at(page, format_at + 2, 1);
  if (exponent < 9 || exponent > 12 || number_at(page, format_at, 2) != 0)
    return fail(ErrorCode::unsupported, "the namespace needs blocks of 512 to 4096 bytes, without metadata");
  if (blocks > static_cast<uint64_t>(INT64_MAX) >> exponent)
    return fail(ErrorCode::corrupt, "the namespace reports an impossible size");
  out->block_count = blocks;
  out->block_size = uint32_t{1} << exponent;
  out->write_protected = (number_at(page, 99, 1) & 1) != 0;
  const uint64_t offered = number_at(page, 31, 1);
  out->aptpl_capable = (offered & 1) != 0;
  out->types_mask = 0;
  for (size_t code = 1; code < reservation_types.size(); ++code)
    if ((offered >> code & 1) != 0) out->types_mask |= 1 << static_cast<int>(reservation_types[code]);
  out->persistent_reservations = out->persistent_reservations && out->types_mask != 0;
  // NVMe requires both commands, and has no way to ask for them. Some targets lack the first.
  out->preempt_and_abort = out->read_full_status = out->persistent_reservations;
  return {};
}

std::vector<std::string> decode_identities(const std::string& page) {
  constexpr uint64_t eui64 = 1, nguid = 2, uuid = 3;
  constexpr size_t header_bytes = 4;
  std::map<uint64_t, std::string, std::greater<>> by_kind;
  for (size_t at = 0, size = 0; at + header_bytes <= page.size(); at += header_bytes + size) {
    const uint64_t kind = number_at(page, at, 1);
    size = number_at(page, at + 1, 1);
    if (size == 0 || at + header_bytes + size > page.size()) break;
    const uint8_t* value = as_u8(page) + at + header_bytes;
    if (std::all_of(value, value + size, [](uint8_t byte) { return byte == 0; })) continue;
    if (kind == uuid && size == uuid_size) by_kind[kind] = "uuid." + uuid_text(value);
    if (kind == eui64 || kind == nguid) by_kind[kind] = "eui." + to_hex(value, size);
  }
  std::vector<std::string> out;
  for (auto& [kind, identity] : by_kind) out.push_back(std::move(identity));
  return out;
}

size_t report_bytes(const std::string& page) {
  return (number_at(page, 5, 2) + 1) * report_entry_bytes;
}

Result<Report> decode_report(const std::string& page) {
  if (page.size() < report_entry_bytes || page.size() < report_bytes(page))
    return fail(ErrorCode::corrupt, "the reservation report is incomplete");
  const uint64_t type = number_at(page, 4, 1);
  if (type >= reservation_types.size())
    return fail(ErrorCode::corrupt, fmt::format("the reservation report has the unknown type {}", type));
  Report out;
  out.reservation = {{}, reservation_types[type], static_cast<uint32_t>(number_at(page, 0, 4))};
  out.persistent = (number_at(page, 9, 1) & 1) != 0;
  const bool has_one_holder = out.reservation.type < ReservationType::write_exclusive_all_registrants;
  std::map<std::string, size_t> known;  // A target may list each controller of a host.
  for (size_t at = report_entry_bytes; at < report_bytes(page); at += report_entry_bytes) {
    const std::string host = uuid_text(as_u8(page) + at + 16);
    const auto [index, is_new] = known.emplace(host, out.hosts.size());
    if (is_new) out.hosts.push_back({{number_at(page, at + 8, 8)}, false, ReservationType::none, 0, host});
    if (!out.reservation.held() || (number_at(page, at + 2, 1) & 1) == 0) continue;
    scsi::FullStatusEntry& holder = out.hosts[index->second];
    holder.holder = true;
    holder.type = out.reservation.type;
    if (has_one_holder) out.reservation.key = holder.key;
  }
  return out;
}

uint32_t type_code(ReservationType type) {
  return static_cast<uint32_t>(std::ranges::find(reservation_types, type) - reservation_types.begin());
}

std::string uuid_text(const uint8_t* bytes) {
  std::string out = to_hex(bytes, uuid_size);
  for (const size_t at : {8, 13, 18, 23}) out.insert(at, "-");
  return out;
}

Result<std::string> uuid_bytes(std::string_view text) {
  std::string digits(text), out;
  std::erase(digits, '-');
  for (size_t at = 0; digits.size() == 2 * uuid_size && at < digits.size(); at += 2)
    if (const auto byte = to_number<uint8_t>(std::string_view(digits).substr(at, 2), 16))
      out += static_cast<char>(*byte);
  if (out.size() == uuid_size) return out;
  return fail(ErrorCode::invalid_argument, fmt::format("the host id '{}' is not a UUID", text));
}

}  // namespace holdfast::nvme
