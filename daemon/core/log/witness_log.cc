#include "core/log/witness_log.h"

#include <utility>

namespace holdfast::core {
namespace {

constexpr uint64_t backlog_bytes_max = 64 << 20;
constexpr uint64_t merged_bytes_max = 1 << 20;

}  // namespace

WitnessLog::WitnessLog(WitnessPool& pool, Witness& witness, std::function<bool()> may_write)
    : pool_(pool),
      witness_(witness),
      may_write_(std::move(may_write)),
      log_(witness.queue, [this] { return this->may_write(); }) {}

void WitnessLog::start(const disk::Superblock& superblock, RecoverOptions options) {
  state_ = State::reading;
  votes_ = witness_.votes;
  epoch_ = superblock.epoch();
  options.logged = witness_.logged;
  options.may_be_behind = true;
  log_.recover(superblock, std::move(options), [this](RecoveredLog found) {
    if (!found.status && found.status.error().code != ErrorCode::corrupt) return completion(0)(found.status);
    found_ = std::move(found);
    lineage_ = lineage_of(found_.checkpoint);
    for (const auto& update : found_.updates) lineage_.add(update);
    state_ = State::read;
  });
}

bool WitnessLog::is_contained_in(const Lineage& history) const {
  return marked() <= history.last_sequence &&
         !(state_ == State::read && have_forked(lineage_, history, marked()));
}

void WitnessLog::stop() {
  ++starts_;
  state_ = State::stopped;
  log_.reset();
  found_ = {};
  backlog_.clear();
  written_.clear();
  lacking_.clear();
  serial_ = backlog_bytes_ = 0;
  is_busy_ = false;
}

void WitnessLog::add(Work work, uint64_t serial) {
  if (std::exchange(state_, State::following) == State::read) found_ = {};
  uint64_t bytes = sizeof(Item);
  if (const auto* record = std::get_if<Record>(&work)) bytes += record->batch.bytes.size();
  if (const auto* checkpoint = std::get_if<Checkpoint>(&work)) bytes += checkpoint->tree->size();
  if (const auto* chunk = std::get_if<Chunk>(&work); chunk != nullptr && chunk->at == 0)
    bytes += chunk->content->size();
  backlog_bytes_ += bytes;
  backlog_.push_back({std::move(work), serial, bytes});
}

auto WitnessLog::pop() -> Item {
  Item item = std::move(backlog_.front());
  backlog_.pop_front();
  backlog_bytes_ -= item.bytes;
  return item;
}

void WitnessLog::run() {
  if (state_ == State::stopped) return;
  if (backlog_bytes_ > backlog_bytes_max) witness_.on_failure("the witness is too slow to follow the log");
  while (may_write() && !is_busy_ && !backlog_.empty()) {
    Item item = pop();
    is_busy_ = true;
    std::visit([&](auto& work) { begin(work, item.serial); }, item.work);
  }
  if (!may_write()) stop();
}

UpdateLog::Done WitnessLog::completion(uint64_t serial) {
  return [this, serial, start = starts_](const Status& status) {
    if (start != starts_) return;
    is_busy_ = false;
    if (status)
      serial_ = std::max(serial_, serial);
    else if (witness_.progress == Progress::voted)
      witness_.on_failure(status.error().text());
  };
}

// A slow witness keeps up by writing several rounds as one record.
void WitnessLog::begin(Record& record, uint64_t serial) {
  while (!backlog_.empty() && std::holds_alternative<Record>(backlog_.front().work) &&
         record.batch.bytes.size() + backlog_.front().bytes <= merged_bytes_max) {
    Item next = pop();
    record.batch.append(std::move(std::get<Record>(next.work).batch));
    serial = next.serial;
  }
  log_.append(epoch_, std::move(record.batch), completion(serial));
}

void WitnessLog::begin(Checkpoint& checkpoint, uint64_t serial) {
  if (checkpoint.restart) log_.restart_after(*checkpoint.restart, epoch_);
  log_.checkpoint(std::move(checkpoint.state), completion(serial), *checkpoint.tree);
}

void WitnessLog::begin(Chunk& chunk, uint64_t serial) {
  witness_.queue.push(
      [this, chunk, start = starts_, done = completion(serial)] { return write_chunk(chunk, start, done); });
}

Task<void> WitnessLog::write_chunk(Chunk chunk, uint64_t start, UpdateLog::Done done) {
  if (start != starts_ || !may_write()) co_return;
  const uint64_t offset = chunk.file.place.offset_bytes;
  LunOp op;
  op.kind = LunOp::Kind::write;
  op.offset_bytes = offset + chunk.at;
  op.data = chunk.content->substr(chunk.at, log_read_bytes_max);
  const uint64_t size = op.data.size();
  op.data.resize(round_up_block(size), '\0');
  const auto result = co_await witness_.queue.run(std::move(op));
  if (!result.ok()) co_return done(fail(result.code, result.message));
  if (start != starts_) co_return;
  if (chunk.at == 0) {
    std::erase_if(written_, [&](const auto& other) {
      return other.first < offset + chunk.content->size() &&
             offset < other.first + other.second.place.size_bytes;
    });
    written_[offset] = {{offset, 0}, chunk.file.crc};
  }
  if (const auto file = written_.find(offset); file != written_.end()) file->second.place.size_bytes += size;
  done({});
}

bool WitnessLog::has_written(const StoredFile& file) const {
  const auto found = written_.find(file.place.offset_bytes);
  return found != written_.end() && found->second.crc == file.crc &&
         found->second.place.size_bytes == file.place.size_bytes;
}

void WitnessLog::begin(StoredFile& file, uint64_t serial) {
  const auto done = completion(serial);
  const bool is_fresh = has_written(file);
  forget_write(file);
  lacking_.erase({file.place.offset_bytes, file.crc});
  if (is_fresh) return done({});
  const auto copy = [this, file, done, start = starts_](Result<std::string> data) {
    if (start != starts_) return;
    // The file is damaged everywhere, or a later update has dropped it. A reader reports the damage.
    if (!data && data.error().code == ErrorCode::corrupt) {
      lacking_.emplace(file.place.offset_bytes, file.crc);
      return done({});
    }
    if (!data) return done(fail(data.error()));
    const auto content = std::make_shared<const std::string>(std::move(*data));
    auto place = backlog_.begin();
    for (uint64_t at = 0; at < content->size(); at += log_read_bytes_max)
      place = backlog_.insert(place, {Chunk{file, content, at}}) + 1;
    done({});
  };
  read_stored_file(witness_, file, [this, file, done, copy](const Result<std::string>& data) {
    if (data)
      done({});
    else
      read_stored_file(pool_, file, copy);
  });
}

}  // namespace holdfast::core
