// Records of the recovery log on the quorum LUN: one record = one batch of updates that shared a disk
// write.
//
// A position counts bytes since the log began and only grows; its place in the ring is position % ring size.
// A record never crosses the end of the ring: when it would, it begins at the next multiple of the ring size.
// Each record names its predecessor (epoch, sequence, CRC): replay follows that chain, stops where it breaks
// (the torn tail of a crash) and refuses an epoch that falls.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/error.h"
#include "base/ids.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

// Identity of a record, for the chain.
struct RecordId {
  uint64_t epoch = 0;
  uint64_t sequence = 0;  // of its last update
  uint32_t crc = 0;
  bool operator==(const RecordId&) const = default;
};

// The position and the predecessor of the next record.
struct LogCursor {
  uint64_t position_bytes = 0;
  RecordId previous;
  uint64_t log_id = 0;  // of the superblock
};

constexpr size_t record_header_bytes = 80;

struct EncodedRecord {
  uint64_t position_bytes = 0;  // the write position, after any wrap at the end of the ring
  std::string bytes;            // whole blocks
  LogCursor next;
};

// A serialized disk::LogBatch, with the fields that the record header needs.
struct SerializedBatch {
  SerializedBatch() = default;
  SerializedBatch(
      const disk::LogBatch& batch);  // NOLINT(google-explicit-constructor): the same in another form
  void append(SerializedBatch next);

  struct Sequences {
    uint64_t first, last;
  };
  std::string bytes;
  std::optional<Sequences> updates;
  bool epoch_start = false;
};

// `epoch` is the view that writes; the batch's updates are in order. A batch without updates marks an epoch's
// start; it carries the sequence of its predecessor.
EncodedRecord encode_record(const LogCursor& at, uint64_t ring_bytes, uint64_t epoch,
                            const SerializedBatch& batch);

struct DecodedRecord {
  disk::LogBatch batch;
  RecordId id;
  uint64_t size_bytes = 0;  // on disk, whole blocks
  uint64_t epoch = 0;
};

// An intact record whose position and predecessor have not been verified.
struct LooseRecord {
  uint64_t position_bytes = 0;  // according to its header
  uint64_t log_id = 0;
  RecordId id, previous;
  uint64_t first_sequence = 0;  // without updates, the last sequence of the predecessor
  uint64_t size_bytes = 0;      // on disk, whole blocks
};
// Fails with `corrupt` for a missing or damaged record. Fails with `busy` and sets `needed` if the record is
// longer than `available`.
Result<LooseRecord> decode_loose_record(const char* bytes, size_t available, size_t* needed);

// Decodes the record at the cursor, where `bytes` must start. Fails like decode_loose_record(), and also with
// `corrupt` if the record belongs to another log or does not follow `at.previous`.
Result<DecodedRecord> decode_record(const char* bytes, size_t available, const LogCursor& at, size_t* needed);

// The biggest record a ring takes.
constexpr uint64_t record_bytes_max = 4 * 1024 * 1024;

}  // namespace holdfast::core
