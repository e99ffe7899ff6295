#include "model/lun/layout.h"

#include <algorithm>
#include <cstring>
#include <tuple>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/crc32c.h"

namespace holdfast::core {
namespace {

// Common header of all single blocks: magic 8, version 2, kind-specific 6, payload length 4, crc 4 (of the
// whole block with this field zero). Payload follows at 24.
constexpr size_t header_bytes = 24;
constexpr char superblock_magic[9] = "HOLDFAST";
constexpr char disk_heartbeat_magic[9] = "HFBEACON";
constexpr char checkpoint_magic[9] = "HFCHECKP";

std::string seal(const char* magic, uint8_t kind, const std::string& payload,
                 uint32_t version = lun_format_version) {
  HOLDFAST_ASSERT(payload.size() <= block_bytes - header_bytes);
  std::string block(block_bytes, '\0');
  memcpy(block.data(), magic, 8);
  uint8_t* p = as_u8(block);
  put_le(p + 8, version, 2);
  p[10] = kind;
  put_le(p + 16, payload.size(), 4);
  memcpy(p + header_bytes, payload.data(), payload.size());
  put_le(p + 20, crc32c(p, block_bytes), 4);
  return block;
}

std::unexpected<Error> damaged_lun(const std::string& defect) {
  return fail(ErrorCode::corrupt, fmt::format("{} on the quorum LUN", defect), 0,
              "Check the LUN with: holdfast quorum verify");
}

Result<std::string> unseal(const char* magic, const void* data, const char* what,
                           uint32_t version_max = lun_format_version) {
  const auto* p = static_cast<const uint8_t*>(data);
  if (memcmp(p, magic, 8) != 0) return fail(ErrorCode::corrupt, fmt::format("no {} found", what));
  uint8_t header[header_bytes];
  memcpy(header, p, header_bytes);
  put_le(header + 20, 0, 4);
  if (crc32c(p + header_bytes, block_bytes - header_bytes, crc32c(header, header_bytes)) != get_le(p + 20, 4))
    return damaged_lun(fmt::format("the {} has a wrong checksum", what));
  if (get_le(p + 8, 2) < lun_format_version || get_le(p + 8, 2) > version_max)
    return fail(ErrorCode::version,
                fmt::format("the {} has format version {}; this release reads {}", what, get_le(p + 8, 2),
                            version_max),
                0, "Upgrade Holdfast on this node");
  uint64_t size = get_le(p + 16, 4);
  if (size > block_bytes - header_bytes)
    return damaged_lun(fmt::format("the {} has an invalid length", what));
  return std::string(static_cast<const char*>(data) + header_bytes, size);
}

bool is_newer_copy(const disk::Superblock& a, const disk::Superblock& b) {
  const auto order = [](const disk::Superblock& s) {
    return std::tuple(s.created_wall_ms(), s.ballot(), s.promised(), s.orderly_shutdown());
  };
  if (a.has_witnesses() || b.has_witnesses()) return order(a) > order(b);
  return a.epoch() > b.epoch() || (a.epoch() == b.epoch() && !a.moved_to().empty());
}

}  // namespace

uint64_t log_ring_bytes(uint64_t lun_bytes) {
  uint64_t rest = lun_bytes > log_offset_bytes ? (lun_bytes - log_offset_bytes) / 2 : 0;
  rest = rest / block_bytes * block_bytes;
  return std::clamp(rest, log_bytes_min, log_bytes_max);
}

std::string encode_superblock(const disk::Superblock& superblock, int copy) {
  return seal(superblock_magic, static_cast<uint8_t>(copy), superblock.SerializeAsString(),
              superblock.has_witnesses() ? witness_format_version : lun_format_version);
}

Result<disk::Superblock> decode_superblock(const void* block) {
  auto payload = unseal(superblock_magic, block, "superblock", witness_format_version);
  if (!payload) return fail(payload.error());
  disk::Superblock superblock;
  if (!superblock.ParseFromString(*payload)) return damaged_lun("the superblock cannot be decoded");
  // The upper limits bound the memory that recovery needs.
  if (superblock.log_start_bytes() % block_bytes || superblock.log_size_bytes() < log_bytes_min ||
      superblock.log_size_bytes() > log_bytes_max || superblock.log_size_bytes() % block_bytes ||
      superblock.checkpoint_offset_bytes() % block_bytes ||
      superblock.checkpoint_size_bytes() < block_bytes ||
      superblock.checkpoint_size_bytes() > checkpoint_slot_bytes ||
      superblock.checkpoint_size_bytes() % block_bytes)
    return damaged_lun("the superblock describes an invalid layout");
  return superblock;
}

HeadView decode_superblocks(const std::string& head) {
  HeadView view;
  if (head.size() < 2 * block_bytes) return view;
  view.blank = std::all_of(head.begin(), head.begin() + 2 * block_bytes, [](char c) { return c == 0; });
  for (int copy = 0; copy < 2; ++copy) {
    auto superblock = decode_superblock(head.data() + copy * block_bytes);
    if (!superblock) {
      ++view.bad_copies;
    } else if (!view.valid || is_newer_copy(*superblock, view.superblock)) {
      view.copy = copy;
      view.superblock = std::move(*superblock);
      view.valid = true;
    } else {
      view.has_equal_copies = !is_newer_copy(view.superblock, *superblock);
    }
  }
  return view;
}

std::string encode_disk_heartbeat(const DiskHeartbeat& disk_heartbeat) {
  std::string payload(40, '\0');
  uint8_t* p = as_u8(payload);
  put_le(p, disk_heartbeat.epoch.value, 8);
  put_le(p + 8, disk_heartbeat.node.value, 8);
  put_le(p + 16, disk_heartbeat.incarnation.value, 8);
  put_le(p + 24, disk_heartbeat.counter, 8);
  put_le(p + 32, disk_heartbeat.logged, 8);
  return seal(disk_heartbeat_magic, 0, payload);
}

Result<DiskHeartbeat> decode_disk_heartbeat(const void* block) {
  auto payload = unseal(disk_heartbeat_magic, block, "disk heartbeat");
  if (!payload) return fail(payload.error());
  if (payload->size() != 40) return damaged_lun("the disk heartbeat has a wrong length");
  const uint8_t* p = as_u8(*payload);
  return DiskHeartbeat{Epoch{get_le(p, 8)}, NodeId{get_le(p + 8, 8)}, Incarnation{get_le(p + 16, 8)},
                       get_le(p + 24, 8), get_le(p + 32, 8)};
}

std::string encode_checkpoint(const disk::Checkpoint& checkpoint, std::string_view more) {
  std::string payload = checkpoint.SerializeAsString();
  payload += more;
  std::string header(24, '\0');
  uint8_t* p = as_u8(header);
  put_le(p, checkpoint.generation(), 8);
  put_le(p + 8, payload.size(), 8);
  put_le(p + 16, crc32c(payload.data(), payload.size()), 4);
  std::string out = seal(checkpoint_magic, 0, header) + payload;
  out.resize(round_up_block(out.size()), '\0');
  return out;
}

disk::Checkpoint first_checkpoint(disk::Checkpoint state, uint64_t epoch) {
  state.set_generation(1);
  state.set_log_position_bytes(0);
  state.set_log_previous_sequence(state.sequence());
  state.set_log_previous_epoch(epoch);
  state.set_log_previous_crc(1);
  return state;
}

Result<CheckpointHeader> decode_checkpoint_header(const void* block) {
  auto payload = unseal(checkpoint_magic, block, "checkpoint");
  if (!payload) return fail(payload.error());
  if (payload->size() != 24) return damaged_lun("the checkpoint header has a wrong length");
  const uint8_t* p = as_u8(*payload);
  CheckpointHeader header{get_le(p, 8), get_le(p + 8, 8), static_cast<uint32_t>(get_le(p + 16, 4))};
  if (header.payload_bytes > checkpoint_slot_bytes - block_bytes)
    return damaged_lun("the checkpoint has an invalid length");
  return header;
}

Result<disk::Checkpoint> decode_checkpoint(const CheckpointHeader& header, const std::string& payload) {
  if (payload.size() < header.payload_bytes ||
      crc32c(payload.data(), header.payload_bytes) != header.payload_crc)
    return damaged_lun("the checkpoint has a wrong checksum");
  disk::Checkpoint checkpoint;
  if (!checkpoint.ParseFromArray(payload.data(), static_cast<int>(header.payload_bytes)))
    return damaged_lun("the checkpoint cannot be decoded");
  return checkpoint;
}

}  // namespace holdfast::core
