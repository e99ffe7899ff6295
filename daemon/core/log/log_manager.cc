#include "core/log/log_manager.h"

#include <algorithm>

#include "model/lun/salvage.h"
#include "model/properties/bounds.h"

namespace holdfast::core {
namespace {
constexpr uint64_t chunk_bytes = log_read_bytes_max;
constexpr uint64_t first_read_bytes = 32 * 1024;
constexpr size_t batch_bytes_max = 1024 * 1024;

std::unexpected<Error> not_ours() {
  return fail(ErrorCode::no_quorum, "this node cannot prove that it still owns the quorum");
}
}  // namespace

Task<LunResult> LogManager::read_range(uint64_t offset, uint64_t size) {
  LunOp op;
  op.kind = LunOp::Kind::read;
  op.offset_bytes = offset;
  op.size_bytes = size;
  op.deadline = lun_command_max;
  auto result = co_await lane_.run(std::move(op));
  if (result.ok() && result.data.size() != size) {
    result.code = ErrorCode::io;
    result.message = "the quorum LUN returned fewer bytes than asked for";
  }
  co_return result;
}

void LogManager::reset() {
  ++life_;
  ready_ = false;
  writing_ = false;
  checkpointing_ = false;
  waiting_.clear();
}

void LogManager::recover(const disk::Superblock& superblock, RecoverOptions options,
                         std::function<void(RecoveredLog)> done) {
  reset();
  lane_.push([this, superblock, options = std::move(options), life = life_, done = std::move(done)] {
    return recover_job(superblock, options, life, done);
  });
}

Task<void> LogManager::recover_job(disk::Superblock superblock, RecoverOptions options, uint64_t life,
                                   std::function<void(RecoveredLog)> done) {
  RecoveredLog out;
  log_start_ = superblock.log_start_bytes();
  ring_bytes_ = superblock.log_size_bytes();
  checkpoint_start_ = superblock.checkpoint_offset_bytes();
  checkpoint_slot_ = superblock.checkpoint_size_bytes();
  cursor_.log_id = superblock.log_id();
  Headers headers;
  out.status = co_await read_headers(&headers);
  slot_lost_ = !headers[0] || !headers[1];
  for (const auto& header : headers)
    if (header) generation_ = std::max(generation_, header->generation);
  if (out.status) out.status = co_await read_checkpoint(headers, &out);
  if (out.status) out.status = co_await replay(&out);
  bool damaged = !out.status && out.status.error().code == ErrorCode::corrupt;
  if (options.thorough && out.status) {
    auto ends = co_await ends_here(out, options);
    if (!ends) out.status = fail(ends.error());
    damaged = ends && !*ends;
  }
  if (options.thorough && damaged) out.status = co_await salvage_all(headers, options, &out);
  if (life != life_) co_return;  // another view began meanwhile
  ready_ = out.status.has_value();
  checkpoint_at_ = lane_.now();
  done(std::move(out));
}

Task<Status> LogManager::read_headers(Headers* headers) {
  for (int slot = 0; slot < 2; ++slot) {
    auto block = co_await read_range(checkpoint_start_ + slot * checkpoint_slot_, block_bytes);
    if (!block.ok())
      co_return fail(block.code, fmt::format("reading the checkpoint failed: {}", block.message));
    auto header = decode_checkpoint_header(block.data.data());
    if (header && header->payload_bytes + block_bytes <= checkpoint_slot_) (*headers)[slot] = *header;
  }
  co_return Status{};
}

Task<Result<disk::Checkpoint>> LogManager::read_slot(int slot, CheckpointHeader header) {
  std::string payload;
  const uint64_t size = round_up_block(header.payload_bytes);
  while (payload.size() < size) {
    const uint64_t part = std::min<uint64_t>(chunk_bytes, size - payload.size());
    auto bytes =
        co_await read_range(checkpoint_start_ + slot * checkpoint_slot_ + block_bytes + payload.size(), part);
    if (!bytes.ok())
      co_return fail(bytes.code, fmt::format("reading the checkpoint failed: {}", bytes.message));
    payload += bytes.data;
  }
  co_return decode_checkpoint(header, payload);
}

Task<Status> LogManager::read_checkpoint(const Headers& headers, RecoveredLog* out) {
  int first = headers[1] && (!headers[0] || headers[1]->generation > headers[0]->generation) ? 1 : 0;
  for (int slot : {first, 1 - first}) {
    if (!headers[slot]) continue;
    auto checkpoint = co_await read_slot(slot, *headers[slot]);
    if (!checkpoint && checkpoint.error().code != ErrorCode::corrupt) co_return fail(checkpoint.error());
    if (!checkpoint) {
      slot_lost_ = true;
      out->remark += fmt::format("checkpoint slot {}: {}; ", slot, checkpoint.error().text());
      continue;
    }
    out->checkpoint = std::move(*checkpoint);
    out->committed = out->checkpoint.sequence();
    out->updates.assign(out->checkpoint.pending().begin(), out->checkpoint.pending().end());
    newest_slot_ = slot;
    generation_ = std::max(out->checkpoint.generation(), headers[first]->generation);
    checkpoint_bytes_ = round_up_block(headers[slot]->payload_bytes);
    tail_bytes_ = out->checkpoint.log_position_bytes();
    cursor_.position_bytes = tail_bytes_;
    cursor_.previous = RecordId{out->checkpoint.log_previous_epoch(), out->checkpoint.log_previous_sequence(),
                                out->checkpoint.log_previous_crc()};
    co_return Status{};
  }
  co_return fail(ErrorCode::corrupt,
                 fmt::format("neither checkpoint slot of the quorum LUN can be read ({})", out->remark), 0,
                 "Rebuild the LUN from a replica or a backup with: holdfast quorum rebuild");
}

// Distinguishes the end of the log from damage. A record that was torn by a crash also looks damaged, but no
// valid record follows it.
Task<Result<bool>> LogManager::ends_here(const RecoveredLog& log, const RecoverOptions& options) {
  const uint64_t known = std::max(cursor_.previous.sequence, log.checkpoint.sequence());
  if (known < options.logged) co_return false;
  if (!options.may_be_behind && options.archive && options.archive->sequence() > known &&
      options.archive->last_epoch() >= cursor_.previous.epoch)
    co_return false;
  // The next record is within one maximal write, or at the start of the ring.
  constexpr uint64_t ahead = record_bytes_max + chunk_bytes;
  const uint64_t place = cursor_.position_bytes % ring_bytes_, to_end = ring_bytes_ - place;
  for (const auto& [at, size] :
       {std::pair{place, std::min(ahead, to_end)},
        std::pair{uint64_t{0}, to_end < ahead ? std::min(ahead, place) : uint64_t{0}}}) {
    std::string unjudged;
    for (uint64_t read = 0; read < size;) {
      auto more = co_await read_range(log_start_ + at + read, std::min(chunk_bytes, size - read));
      if (!more.ok()) co_return fail(more.code, fmt::format("reading the log failed: {}", more.message));
      read += more.data.size();
      unjudged = unjudged.empty() ? std::move(more.data) : std::move(unjudged) + more.data;
      const Search found = search_newer(unjudged, at + read - unjudged.size(), ring_bytes_, cursor_);
      if (found.newer) co_return false;
      unjudged.erase(0, found.judged_bytes);
    }
  }
  co_return true;
}

Task<Status> LogManager::salvage_all(const Headers& headers, const RecoverOptions& options,
                                     RecoveredLog* out) {
  std::vector<disk::Checkpoint> checkpoints;
  for (int slot = 0; slot < 2; ++slot) {
    if (!headers[slot]) continue;
    auto checkpoint = co_await read_slot(slot, *headers[slot]);
    if (checkpoint)
      checkpoints.push_back(std::move(*checkpoint));
    else if (checkpoint.error().code != ErrorCode::corrupt)
      co_return fail(checkpoint.error());
  }
  std::string ring;
  ring.reserve(ring_bytes_);
  while (ring.size() < ring_bytes_) {
    auto more =
        co_await read_range(log_start_ + ring.size(), std::min(chunk_bytes, ring_bytes_ - ring.size()));
    if (!more.ok()) co_return fail(more.code, fmt::format("reading the log failed: {}", more.message));
    ring += more.data;
  }
  auto found = salvage(ring, cursor_.log_id, checkpoints, options.archive.get(), options.logged);
  if (!found) co_return fail(found.error());
  out->remark +=
      fmt::format("parts of the quorum LUN are damaged, but all acknowledged updates up to {} were found; ",
                  std::max(found->cursor.previous.sequence, found->checkpoint.sequence()));
  out->checkpoint = std::move(found->checkpoint);
  out->updates = std::move(found->updates);
  out->renew = true;
  cursor_ = found->cursor;
  tail_bytes_ = cursor_.position_bytes;
  // Keep the usable slot until the new checkpoint is durable.
  for (int slot = 0; slot < 2; ++slot) {
    if (!headers[slot]) continue;
    generation_ = std::max(generation_, headers[slot]->generation);
    if (headers[slot]->generation == out->checkpoint.generation()) newest_slot_ = slot;
  }
  co_return Status{};
}

Task<Status> LogManager::replay(RecoveredLog* out) {
  std::string buffer;  // bytes from cursor_ on
  uint64_t buffer_at = cursor_.position_bytes;
  uint64_t wanted = first_read_bytes, ahead = first_read_bytes;  // most logs are short
  while (true) {
    uint64_t have = buffer_at + buffer.size() - cursor_.position_bytes;
    uint64_t to_end = ring_bytes_ - cursor_.position_bytes % ring_bytes_;
    wanted = std::min(wanted, to_end);
    if (have < wanted) {
      buffer = buffer.substr(buffer.size() - have);
      buffer_at = cursor_.position_bytes;
      const uint64_t part = std::min({std::max(ahead, wanted - have), chunk_bytes, to_end - have});
      auto more = co_await read_range(log_start_ + (buffer_at + have) % ring_bytes_, part);
      ahead = std::min(2 * ahead, chunk_bytes);
      if (!more.ok()) co_return fail(more.code, fmt::format("reading the log failed: {}", more.message));
      buffer += more.data;
      have = buffer.size();
    }
    size_t needed = 0;
    auto record = decode_record(buffer.data() + (cursor_.position_bytes - buffer_at), have, cursor_, &needed);
    if (record) {
      // A round begins only after the previous round has committed.
      if (!record->batch.epoch_start()) out->committed = cursor_.previous.sequence;
      for (auto& update : *record->batch.mutable_updates()) out->updates.push_back(std::move(update));
      cursor_.position_bytes += record->size_bytes;
      cursor_.previous = record->id;
      wanted = block_bytes;
      if (cursor_.position_bytes - tail_bytes_ > ring_bytes_)
        co_return fail(ErrorCode::corrupt, "the log on the quorum LUN overlaps itself", 0,
                       "Check the LUN with: holdfast quorum verify");
      continue;
    }
    if (record.error().code == ErrorCode::busy && needed <= to_end) {
      wanted = needed;
      continue;
    }
    // The next record may be at the start of the ring, if it did not fit here.
    uint64_t jump = cursor_.position_bytes + to_end;
    if (to_end != ring_bytes_ && to_end <= record_bytes_max) {
      LunResult head;
      bool wrapped = false;
      for (needed = first_read_bytes; needed > head.data.size();) {
        const uint64_t part = std::min<uint64_t>(needed, ring_bytes_);
        head = co_await read_range(log_start_, part);
        if (!head.ok()) co_return fail(head.code, fmt::format("reading the log failed: {}", head.message));
        wrapped = decode_record(head.data.data(), head.data.size(), {jump, cursor_.previous, cursor_.log_id},
                                &needed)
                      .has_value();
      }
      if (wrapped) {
        cursor_.position_bytes = jump;
        buffer = std::move(head.data);
        buffer_at = jump;
        wanted = block_bytes;
        continue;
      }
    }
    // An incomplete record was torn by a crash, and was never acknowledged.
    co_return Status{};
  }
}

void LogManager::begin_new_log(uint64_t epoch, uint64_t sequence) {
  // No record of an older epoch names this predecessor, so none can follow it.
  cursor_.previous = RecordId{epoch, sequence, 0};
}

void LogManager::restart_after(RecordId last, uint64_t epoch) {
  // A record adds an update or an epoch, and is smaller than the ring. This position is therefore beyond all
  // earlier records of the epoch, which would otherwise look like the rest of a damaged log.
  cursor_.position_bytes = tail_bytes_ = ring_bytes_ * (epoch + last.sequence + 1);
  cursor_.previous = last;
  ready_ = true;
}

void LogManager::append(uint64_t epoch, SerializedBatch batch, std::function<void(const Status&)> done) {
  epoch_ = epoch;
  if (!ready_) {
    done(fail(ErrorCode::no_quorum, "the log on the quorum LUN is not available"));
    return;
  }
  waiting_.push_back({std::move(batch), std::move(done)});
  if (!writing_) {
    writing_ = true;
    lane_.push([this, life = life_] { return write_job(life); }, /*urgent=*/true);
  }
}

Task<void> LogManager::write_job(uint64_t life) {
  while (life == life_ && !waiting_.empty()) {
    SerializedBatch batch;
    std::vector<std::function<void(const Status&)>> callbacks;
    while (!waiting_.empty() && batch.bytes.size() < batch_bytes_max) {
      auto& next = waiting_.front();
      if (next.batch.epoch_start && batch.updates) break;
      batch.append(std::move(next.batch));
      callbacks.push_back(std::move(next.done));
      waiting_.pop_front();
    }
    auto record = encode_record(cursor_, ring_bytes_, epoch_, batch);
    Status status;
    if (record.next.position_bytes - tail_bytes_ > ring_bytes_) {
      status = fail(ErrorCode::full, "the log on the quorum LUN is full and no checkpoint could be taken", 0,
                    "Check the LUN with: holdfast quorum verify");
    } else if (!may_write_()) {
      status = not_ours();
    } else {
      LunOp op;
      op.kind = LunOp::Kind::write;
      op.offset_bytes = log_start_ + record.position_bytes % ring_bytes_;
      op.data = std::move(record.bytes);
      op.deadline = lun_command_max;
      auto written = co_await lane_.run(std::move(op));
      if (life != life_) co_return;
      if (!written.ok())
        status = fail(written.code, fmt::format("writing the log failed: {}", written.message));
    }
    if (status)
      cursor_ = record.next;
    else
      ready_ = false;  // LOG2
    for (auto& done : callbacks) done(status);
    if (!status && life == life_) {
      auto rest = std::move(waiting_);
      waiting_.clear();
      for (auto& w : rest) w.done(status);
    }
  }
  if (life == life_) writing_ = false;
}

void LogManager::checkpoint(disk::Checkpoint checkpoint, std::function<void(const Status&)> done,
                            std::string_view more) {
  checkpointing_ = true;
  checkpoint.set_log_position_bytes(cursor_.position_bytes);
  checkpoint.set_log_previous_epoch(cursor_.previous.epoch);
  checkpoint.set_log_previous_sequence(cursor_.previous.sequence);
  checkpoint.set_log_previous_crc(cursor_.previous.crc);
  checkpoint.set_generation(generation_ + 1);
  std::string bytes = encode_checkpoint(checkpoint, more);
  checkpoint.clear_tree();
  checkpoint.clear_pending();
  lane_.push([this, checkpoint, bytes = std::move(bytes), life = life_, done = std::move(done)]() mutable {
    return checkpoint_job(checkpoint, std::move(bytes), life, done);
  });
}

Task<void> LogManager::checkpoint_job(disk::Checkpoint checkpoint, std::string bytes, uint64_t life,
                                      std::function<void(const Status&)> done) {
  const int slot = 1 - newest_slot_;  // LOG3
  Status status;
  if (bytes.size() > checkpoint_slot_)
    status = fail(ErrorCode::full, "the database does not fit into a checkpoint slot", 0,
                  "Move the quorum to a larger LUN with: holdfast quorum replace DEVICE");
  // Payload first, header last: a torn checkpoint has no header, or one whose checksum does not fit.
  for (uint64_t at = block_bytes; status && at < bytes.size(); at += chunk_bytes) {
    if (life != life_) co_return;
    if (!may_write_()) status = not_ours();
    if (!status) break;
    LunOp op;
    op.kind = LunOp::Kind::write;
    op.offset_bytes = checkpoint_start_ + slot * checkpoint_slot_ + at;
    op.data = bytes.substr(at, chunk_bytes);
    op.deadline = lun_command_max;
    auto written = co_await lane_.run(std::move(op));
    if (!written.ok())
      status = fail(written.code, fmt::format("writing the checkpoint failed: {}", written.message));
  }
  if (status && !may_write_()) status = not_ours();
  if (status && life == life_) {
    LunOp op;
    op.kind = LunOp::Kind::write;
    op.offset_bytes = checkpoint_start_ + slot * checkpoint_slot_;
    op.data = bytes.substr(0, block_bytes);
    op.deadline = lun_command_max;
    auto written = co_await lane_.run(std::move(op));
    if (!written.ok())
      status = fail(written.code, fmt::format("writing the checkpoint failed: {}", written.message));
  }
  if (life != life_) co_return;
  checkpointing_ = false;
  if (status) {
    newest_slot_ = slot;
    generation_ = checkpoint.generation();
    checkpoint_bytes_ = bytes.size();
    checkpoint_at_ = lane_.now();
    tail_bytes_ = checkpoint.log_position_bytes();
    slot_lost_ = false;
  }
  done(status);
}

}  // namespace holdfast::core
