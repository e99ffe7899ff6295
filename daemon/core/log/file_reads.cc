#include "core/log/file_reads.h"

#include <memory>
#include <utility>

#include "base/crc32c.h"
#include "core/log/log_manager.h"

namespace holdfast::core {
namespace {

struct FileRead {
  LunQueue* queue;
  StoredFile file;
  OnFileRead done;
  std::function<bool()> is_wanted = [] { return true; };
  std::string data = {};
};

void queue_chunk(const std::shared_ptr<FileRead>& read);

// Each chunk is a job of its own, so that the log and the disk heartbeat do not wait for a large file.
Task<void> read_chunk(std::shared_ptr<FileRead> read) {
  if (!read->is_wanted()) co_return;
  const Extent place = read->file.place;
  LunOp op;
  op.kind = LunOp::Kind::read;
  op.offset_bytes = place.offset_bytes + read->data.size();
  op.size_bytes = std::min(log_read_bytes_max, round_up_block(place.size_bytes) - read->data.size());
  const auto result = co_await read->queue->run(std::move(op));
  if (!result.ok())
    co_return read->done(
        fail(ErrorCode::io, result.message, 0, "Check the paths with: holdfast quorum status"));
  read->data += result.data;
  if (read->data.size() < place.size_bytes) co_return queue_chunk(read);
  read->data.resize(place.size_bytes);
  if (crc32c(read->data.data(), read->data.size()) == read->file.crc)
    read->done(std::move(read->data));
  else
    read->done(fail(ErrorCode::corrupt, "the files fail their checksum", 0,
                    "Find the damage with: holdfast quorum verify"));
}

void queue_chunk(const std::shared_ptr<FileRead>& read) {
  read->queue->push([read] { return read_chunk(read); });
}

}  // namespace

void read_stored_file(Witness& witness, StoredFile file, OnFileRead done) {
  queue_chunk(std::make_shared<FileRead>(FileRead{&witness.queue, file, std::move(done)}));
}

void read_stored_file(WitnessPool& pool, StoredFile file, OnFileRead done) {
  struct Race {
    OnFileRead done;
    int running = 1;
    std::set<uint64_t> lacking = {};
  };
  const auto race = std::make_shared<Race>(Race{std::move(done)});
  const auto on_failure = [race, &pool] {
    if (--race->running > 0 || !race->done) return;
    const auto lacks = [&](const Witness& witness) { return race->lacking.contains(witness.id); };
    const auto may_have = [&](const Witness& witness) {
      return witness.is_used && witness.is_ahead_of_majority && !lacks(witness);
    };
    if (pool.majority(lacks) && std::ranges::none_of(pool.slots(), may_have))
      race->done(fail(ErrorCode::corrupt, "the files fail their checksum on a majority of the witnesses", 0,
                      "Find the damage with: holdfast quorum verify"));
    else
      race->done(fail(ErrorCode::io, "no reachable witness has the files", 0,
                      "Check the witnesses with: holdfast quorum status"));
  };
  for (Witness& witness : pool.slots()) {
    if (!witness.is_used || !witness.queue.open) continue;
    ++race->running;
    const auto on_read = [race, on_failure, id = witness.id](Result<std::string> data) {
      if (data && race->done) return std::exchange(race->done, nullptr)(std::move(data));
      if (!data && data.error().code == ErrorCode::corrupt) race->lacking.insert(id);
      on_failure();
    };
    queue_chunk(std::make_shared<FileRead>(
        FileRead{&witness.queue, file, on_read, [race] { return race->done != nullptr; }}));
  }
  on_failure();
}

}  // namespace holdfast::core
