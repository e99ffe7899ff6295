#include "model/lun/salvage.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>

#include "model/lun/layout.h"

namespace holdfast::core {
namespace {

using Key = std::tuple<uint64_t, uint64_t, uint32_t>;
Key key_of(const RecordId& id) {
  return {id.epoch, id.sequence, id.crc};
}

struct Found {
  size_t place = 0;
  LooseRecord record;
};

bool newer(const Found& a, const Found& b) {
  return std::pair(a.record.id.epoch, a.record.position_bytes) >
         std::pair(b.record.id.epoch, b.record.position_bytes);
}

// Returns the intact records whose position matches their header.
std::vector<Found> find_all(const std::string& ring, uint64_t log_id) {
  std::vector<Found> out;
  for (size_t place = 0; place < ring.size();) {
    auto record = decode_loose_record(ring.data() + place, ring.size() - place, nullptr);
    const bool whole = record && record->log_id == log_id && record->position_bytes % ring.size() == place;
    if (whole) out.push_back({place, *record});
    place += whole ? record->size_bytes : block_bytes;
  }
  return out;
}

// Returns the newest record and its unbroken chain of predecessors, oldest first.
std::vector<Found> newest_chain(const std::vector<Found>& all) {
  if (all.empty()) return {};
  std::map<Key, const Found*> by_id;
  for (const auto& found : all) by_id[key_of(found.record.id)] = &found;
  const Found* at = &*std::min_element(all.begin(), all.end(), newer);
  std::vector<Found> chain;
  while (at && (chain.empty() || at->record.position_bytes < chain.back().record.position_bytes)) {
    chain.push_back(*at);
    auto before = by_id.find(key_of(at->record.previous));
    at = before == by_id.end() ? nullptr : before->second;
  }
  std::reverse(chain.begin(), chain.end());
  return chain;
}

class Chain {
 public:
  Chain(const std::string& ring, std::vector<Found> records) : ring_(ring), records_(std::move(records)) {}
  bool empty() const { return records_.empty(); }
  const LooseRecord& last() const { return records_.back().record; }
  // The chain contains all updates after this record.
  const RecordId& begin() const { return records_.front().record.previous; }

  // Returns the updates after a checkpoint, or `not_found` if the checkpoint does not belong to this chain.
  Result<std::vector<wire::Update>> after(const disk::Checkpoint& checkpoint) const {
    const RecordId before{checkpoint.log_previous_epoch(), checkpoint.log_previous_sequence(),
                          checkpoint.log_previous_crc()};
    for (size_t i = 0; i < records_.size(); ++i)
      if (records_[i].record.previous == before) return updates_from(i, checkpoint.sequence());
    if (last().id == before) return std::vector<wire::Update>();
    return fail(ErrorCode::not_found, "");
  }
  // Like after(), for a state that is identified only by its last update.
  Result<std::vector<wire::Update>> after_update(uint64_t sequence, uint64_t epoch) const {
    // The state ends right before the chain. This is unambiguous, because a restore never reuses an epoch.
    if (sequence == begin().sequence && epoch == begin().epoch) return updates_from(0, sequence);
    for (size_t i = 0; i < records_.size(); ++i) {
      const auto& record = records_[i].record;
      if (sequence < record.first_sequence || sequence > record.id.sequence) continue;
      // The state includes this whole record, so its payload need not be readable.
      if (sequence == record.id.sequence && epoch == record.id.epoch) return updates_from(i + 1, sequence);
      HOLDFAST_TRY(const auto batch, decode(i));
      for (const auto& update : batch.updates())
        if (update.sequence() == sequence && update.epoch() == epoch) return updates_from(i, sequence);
    }
    return fail(ErrorCode::not_found, "");
  }

 private:
  Result<disk::LogBatch> decode(size_t i) const {
    const auto& [place, record] = records_[i];
    HOLDFAST_TRY(auto decoded,
                 decode_record(ring_.data() + place, ring_.size() - place,
                               {record.position_bytes, record.previous, record.log_id}, nullptr));
    return std::move(decoded.batch);
  }
  Result<std::vector<wire::Update>> updates_from(size_t i, uint64_t after) const {
    std::vector<wire::Update> out;
    for (; i < records_.size(); ++i) {
      HOLDFAST_TRY(auto batch, decode(i));
      for (auto& update : *batch.mutable_updates())
        if (update.sequence() > after) out.push_back(std::move(update));
    }
    return out;
  }

  const std::string& ring_;
  std::vector<Found> records_;
};

}  // namespace

Search search_newer(const std::string& bytes, uint64_t place, uint64_t ring_bytes, const LogCursor& end) {
  Search out{.judged_bytes = bytes.size()};
  for (size_t at = 0; at < bytes.size(); at += block_bytes) {
    size_t needed = 0;
    const auto record = decode_loose_record(bytes.data() + at, bytes.size() - at, &needed);
    if (needed != 0) out.judged_bytes = std::min(out.judged_bytes, at);
    if (record && record->log_id == end.log_id &&
        record->position_bytes % ring_bytes == (place + at) % ring_bytes &&
        record->position_bytes >= end.position_bytes && record->id.epoch >= end.previous.epoch)
      out.newer = true;
  }
  return out;
}

Result<Salvaged> salvage(const std::string& ring, uint64_t log_id,
                         const std::vector<disk::Checkpoint>& checkpoints, const disk::Checkpoint* archive,
                         uint64_t logged) {
  const Chain chain(ring, newest_chain(find_all(ring, log_id)));
  std::optional<Salvaged> best;
  const auto consider = [&](const disk::Checkpoint& state, Result<std::vector<wire::Update>> updates) {
    if (!updates || (best && best->checkpoint.sequence() >= state.sequence())) return;
    best.emplace();
    best->checkpoint = state;
    best->updates = std::move(*updates);
    best->updates.insert(best->updates.begin(), state.pending().begin(), state.pending().end());
  };
  for (const auto& checkpoint : checkpoints) {
    // Without any records, a checkpoint is current only if no record preceded it either.
    const bool first = checkpoint.generation() <= 1 || checkpoint.log_previous_crc() == 0;
    if (!chain.empty())
      consider(checkpoint, chain.after(checkpoint));
    else if (first)
      consider(checkpoint, std::vector<wire::Update>());
  }
  if (archive && !chain.empty())
    consider(*archive, chain.after_update(archive->sequence(), archive->last_epoch()));

  uint64_t end = best ? best->checkpoint.sequence() : 0, end_epoch = best ? best->checkpoint.last_epoch() : 0;
  if (!chain.empty()) end = chain.last().id.sequence, end_epoch = chain.last().id.epoch;
  // A replica contains only committed updates. After a restore, the cluster would have a newer epoch.
  const bool archive_is_newer =
      archive && archive->sequence() > end && archive->last_epoch() >= end_epoch && (best || !chain.empty());
  if (archive_is_newer) {
    best.emplace();
    best->checkpoint = *archive;
  }
  const uint64_t reached = !best                   ? 0
                           : best->updates.empty() ? best->checkpoint.sequence()
                                                   : best->updates.back().sequence();
  if (!best || reached < logged) {
    std::string what =
        best ? fmt::format("the log contained update {}, but is readable only up to update {}", logged,
                           reached)
        : chain.empty() ? "all checkpoints and log records are unreadable"
                        : fmt::format("the log has updates {} to {}, but the state before them is unreadable",
                                      chain.begin().sequence + 1, end);
    return fail(ErrorCode::corrupt, fmt::format("the quorum LUN is damaged: {}", what), 0,
                "Start the other nodes first, because they may have a newer replica. Otherwise run 'holdfast "
                "quorum rebuild' on the node with the newest replica");
  }
  if (chain.empty()) {
    best->cursor.position_bytes = best->checkpoint.log_position_bytes();
    best->cursor.previous =
        RecordId{best->checkpoint.log_previous_epoch(), best->checkpoint.log_previous_sequence(),
                 best->checkpoint.log_previous_crc()};
  } else {
    best->cursor = {chain.last().position_bytes + chain.last().size_bytes, chain.last().id};
  }
  best->cursor.log_id = log_id;
  return std::move(*best);
}

}  // namespace holdfast::core
