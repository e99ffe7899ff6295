#include "model/lun/record.h"

#include <cstring>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "model/lun/layout.h"

namespace holdfast::core {
namespace {
// Header: 0 magic 4 | 4 version 2 | 6 flags 2 | 8 position 8 | 16 epoch 8 | 24 first sequence 8 | 32 last
// sequence 8
//       | 40 previous epoch 8 | 48 previous sequence 8 | 56 previous crc 4 | 60 length 4 | 64 crc 4 | 68 log
//       id 8 | 76 zero 4
constexpr uint32_t magic = 0x524c4648;  // "HFLR"
constexpr uint16_t record_version = 1;
constexpr uint16_t flag_epoch_start = 1;
}  // namespace

SerializedBatch::SerializedBatch(const disk::LogBatch& batch)
    : bytes(batch.SerializeAsString()), epoch_start(batch.epoch_start()) {
  if (!batch.updates().empty())
    updates = Sequences{batch.updates().begin()->sequence(), batch.updates().rbegin()->sequence()};
}

// Protobuf parses concatenated messages as one merged message.
void SerializedBatch::append(SerializedBatch next) {
  bytes = bytes.empty() ? std::move(next.bytes) : std::move(bytes) + next.bytes;
  epoch_start = epoch_start || next.epoch_start;
  if (next.updates) updates = Sequences{updates.value_or(*next.updates).first, next.updates->last};
}

EncodedRecord encode_record(const LogCursor& at, uint64_t ring_bytes, uint64_t epoch,
                            const SerializedBatch& batch) {
  const std::string& payload = batch.bytes;
  uint64_t size = round_up_block(record_header_bytes + payload.size());
  HOLDFAST_ASSERT(size <= record_bytes_max && size <= ring_bytes);
  EncodedRecord out;
  out.position_bytes = at.position_bytes;
  uint64_t place = at.position_bytes % ring_bytes;
  if (place + size > ring_bytes) out.position_bytes += ring_bytes - place;

  out.bytes.assign(size, '\0');
  uint8_t* p = as_u8(out.bytes);
  const auto [first, last] =
      batch.updates.value_or(SerializedBatch::Sequences{at.previous.sequence, at.previous.sequence});
  put_le(p, magic, 4);
  put_le(p + 4, record_version, 2);
  put_le(p + 6, batch.epoch_start ? flag_epoch_start : 0, 2);
  put_le(p + 8, out.position_bytes, 8);
  put_le(p + 16, epoch, 8);
  put_le(p + 24, first, 8);
  put_le(p + 32, last, 8);
  put_le(p + 40, at.previous.epoch, 8);
  put_le(p + 48, at.previous.sequence, 8);
  put_le(p + 56, at.previous.crc, 4);
  put_le(p + 60, payload.size(), 4);
  put_le(p + 68, at.log_id, 8);
  memcpy(p + record_header_bytes, payload.data(), payload.size());
  uint32_t crc = crc32c(p, record_header_bytes + payload.size());
  put_le(p + 64, crc, 4);
  out.next.position_bytes = out.position_bytes + size;
  out.next.previous = RecordId{epoch, last, crc};
  out.next.log_id = at.log_id;
  return out;
}

Result<LooseRecord> decode_loose_record(const char* bytes, size_t available, size_t* needed) {
  if (needed) *needed = 0;
  if (available < record_header_bytes) {
    if (needed) *needed = block_bytes;
    return fail(ErrorCode::busy, "the log record is incomplete");
  }
  auto p = reinterpret_cast<const uint8_t*>(bytes);
  if (get_le(p, 4) != magic) return fail(ErrorCode::corrupt, "no log record found");
  const uint64_t length = get_le(p + 60, 4);
  const uint64_t size = round_up_block(record_header_bytes + length);
  if (size > record_bytes_max) return fail(ErrorCode::corrupt, "the log record has an invalid length");
  if (size > available) {
    if (needed) *needed = size;
    return fail(ErrorCode::busy, "the log record is incomplete");
  }
  const auto crc = static_cast<uint32_t>(get_le(p + 64, 4));
  uint8_t header[record_header_bytes];
  memcpy(header, p, record_header_bytes);
  put_le(header + 64, 0, 4);
  if (crc32c(p + record_header_bytes, length, crc32c(header, record_header_bytes)) != crc)
    return fail(ErrorCode::corrupt, "the log record has a wrong checksum");
  if (get_le(p + 4, 2) != record_version)
    return fail(ErrorCode::version, "the log record has an unknown version");
  LooseRecord out;
  out.position_bytes = get_le(p + 8, 8);
  out.log_id = get_le(p + 68, 8);
  out.id = RecordId{get_le(p + 16, 8), get_le(p + 32, 8), crc};
  out.previous = RecordId{get_le(p + 40, 8), get_le(p + 48, 8), static_cast<uint32_t>(get_le(p + 56, 4))};
  out.first_sequence = get_le(p + 24, 8);
  out.size_bytes = size;
  return out;
}

Result<DecodedRecord> decode_record(const char* bytes, size_t available, const LogCursor& at,
                                    size_t* needed) {
  const RecordId& previous = at.previous;
  if (available >= record_header_bytes) {
    auto p = reinterpret_cast<const uint8_t*>(bytes);
    if (get_le(p, 4) == magic && get_le(p + 8, 8) != at.position_bytes) {
      if (needed) *needed = 0;
      return fail(ErrorCode::corrupt, "the log record belongs to another position");
    }
  }
  HOLDFAST_TRY(const LooseRecord loose, decode_loose_record(bytes, available, needed));
  if (loose.log_id != at.log_id) return fail(ErrorCode::corrupt, "the log record belongs to an earlier log");
  if (!(loose.previous == previous))
    return fail(ErrorCode::corrupt, "the log record does not follow its predecessor");

  DecodedRecord out;
  out.epoch = loose.id.epoch;
  if (out.epoch < previous.epoch) return fail(ErrorCode::corrupt, "the epoch decreases within the log");
  out.id = loose.id;
  out.size_bytes = loose.size_bytes;
  const auto length = get_le(reinterpret_cast<const uint8_t*>(bytes) + 60, 4);
  if (!out.batch.ParseFromArray(bytes + record_header_bytes, static_cast<int>(length)))
    return fail(ErrorCode::corrupt, "the log record cannot be decoded");
  uint64_t expected = previous.sequence;
  for (const auto& update : out.batch.updates())
    if (update.sequence() != ++expected)
      return fail(ErrorCode::corrupt, "the log has a gap in its sequence numbers");
  if (expected != out.id.sequence)
    return fail(ErrorCode::corrupt, "the header of the log record does not match its content");
  return out;
}

}  // namespace holdfast::core
