#include "storage/replica/replica.h"

#include <sys/stat.h>

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <string_view>

#include "base/io/file_io.h"
#include "base/threads/priority.h"
#include "base/threads/steady_condition.h"
#include "base/time/clock.h"
#include "storage/replica/replica_file.h"

namespace holdfast {
namespace {

// A disk that does not keep up costs no more memory than this; then the tree is written as a whole again.
constexpr size_t queue_bytes_max = 64 << 20;
constexpr size_t batch_max = 10'000;
constexpr Duration catch_up_after = Duration::seconds(10);
// After a write it pauses for so many times as long: many updates in a row share writes, and the disk, which
// may be the quorum's and the applications' too, is theirs. An update after a quiet moment is written at
// once.
constexpr int pause_factor = 9;
constexpr Duration pause_max = Duration::milliseconds(200);

// The file, opened when it is needed. One that is damaged, wherever that shows, is set aside, and the next
// use makes a new one.
class Copy {
 public:
  explicit Copy(std::string path) : path_(std::move(path)) {}

  Status use(const std::function<Status(ReplicaFile&)>& work) {
    // SQLite also reports a single failed read as corruption, so a second attempt must confirm it.
    Status done;
    for (int attempt = 0; attempt < 2; ++attempt) {
      done = open_and(work);
      if (done || done.error().code != ErrorCode::corrupt) return done;
      file_.reset();
    }
    const std::string aside = path_ + ".damaged";
    if (rename(path_.c_str(), aside.c_str()) != 0)
      return fail(ErrorCode::corrupt,
                  fmt::format("{}. Cannot rename the damaged file to {}", done.error().text(), aside), errno);
    rename((path_ + "-wal").c_str(), (aside + "-wal").c_str());  // there is none after an orderly end
    return fail(ErrorCode::corrupt,
                fmt::format("{}. Renamed the damaged file to {}; holdfastd rebuilds the replica",
                            done.error().text(), aside));
  }

 private:
  Status open_and(const std::function<Status(ReplicaFile&)>& work) {
    if (!file_) {
      // The database holds secrets, and SQLite would create a file that every user can read.
      if (mknod(path_.c_str(), S_IFREG | 0600, 0) != 0 && errno != EEXIST) return file_error("create", path_);
      auto file = std::make_unique<ReplicaFile>();
      RETURN_IF_ERROR(file->open(path_));
      file_ = std::move(file);
    }
    return work(*file_);
  }

  std::string path_;
  std::unique_ptr<ReplicaFile> file_;
};

struct Work {
  bool whole = false;
  Sequence sequence;
  uint64_t epoch = 0;  // in which that update was ordered
  uint64_t wall_time_ms = 0;
  std::vector<std::pair<std::string, std::string>> keys;  // path, serialised tree::Key; empty = deleted
  core::Past past;
  size_t bytes = 0;
  std::function<Status(Copy&)> read;  // instead of a write
};

std::string serialise(const core::Tree& tree, const std::string& path) {
  const core::Tree::Key* key = tree.find(path);
  return key ? core::Tree::to_proto(path, *key).SerializeAsString() : std::string();
}

// In one transaction. Of a key that several updates changed only the last state is written.
Status write_together(ReplicaFile& file, const std::deque<Work>& batch) {
  std::map<std::string_view, const std::string*> latest;
  const Work* newest = nullptr;
  const auto write_latest = [&]() -> Status {
    for (const auto& [path, data] : latest) RETURN_IF_ERROR(file.put(std::string(path), *data));
    latest.clear();
    return newest ? file.set_sequence(newest->sequence, newest->epoch) : Status{};
  };
  const auto write = [&]() -> Status {
    for (const auto& work : batch) {
      if (work.read) continue;
      if (work.whole) {
        RETURN_IF_ERROR(write_latest());
        RETURN_IF_ERROR(file.replace(work.keys, work.sequence, work.epoch, work.wall_time_ms));
        newest = nullptr;
        continue;
      }
      for (const auto& [path, data] : work.keys) latest[path] = &data;
      RETURN_IF_ERROR(file.add(work.past));
      newest = &work;
    }
    return write_latest();
  };
  RETURN_IF_ERROR(file.begin());
  if (auto written = write(); !written) {
    file.rollback();
    return written;
  }
  return file.commit();
}

}  // namespace

struct Replica::State {
  std::string path;
  std::function<void(const std::string&)> trouble;
  std::mutex mutex;
  SteadyCondition changed;
  std::deque<Work> queue;
  size_t queued_bytes = 0;
  Sequence newest;      // of the last write that was requested
  bool behind = false;  // something was not written: only a whole tree helps
  Instant catch_up_at, pause_until;
  bool stopping = false;
  std::string last_trouble;

  void push(Work work) {
    std::lock_guard lock(mutex);
    if (!work.read) newest = work.sequence;
    if (behind && !work.whole && !work.read) return;
    if (queued_bytes > queue_bytes_max && !work.read) return fall_behind();
    if (work.whole) behind = false;
    queued_bytes += work.bytes;
    queue.push_back(std::move(work));
    if (queue.size() == 1) changed.notify_all();  // otherwise the thread is writing or pausing
  }
  // At most batch_max works; empty: the end.
  std::deque<Work> take() {
    std::unique_lock lock(mutex);
    changed.wait_for(lock, pause_until - uptime_now(), [&] { return stopping; });
    changed.wait(lock, [&] { return stopping || !queue.empty(); });
    std::deque<Work> batch;
    while (!queue.empty() && batch.size() < batch_max) {
      queued_bytes -= queue.front().bytes;
      batch.push_back(std::move(queue.front()));
      queue.pop_front();
    }
    return batch;
  }
  // These two are of the thread alone.
  void work() {
    Copy copy(path);
    for (auto batch = take(); !batch.empty(); batch = take()) {
      const auto begun = uptime_now();
      note(copy.use([&](ReplicaFile& file) { return write_together(file, batch); }));
      const auto ended = uptime_now();
      pause_until = ended + std::min((ended - begun) * pause_factor, pause_max);
      for (const auto& work : batch)
        if (const Status read = work.read ? work.read(copy) : Status(); !read) note(read);
    }
  }
  void note(const Status& done) {
    const std::string text = done ? "" : done.error().text();
    if (!done && text != last_trouble) trouble(text);
    last_trouble = text;
    if (done) return;
    std::lock_guard lock(mutex);
    fall_behind();
  }
  // Called with the lock held.
  void fall_behind() {
    std::erase_if(queue, [](const Work& w) { return !w.read; });
    queued_bytes = 0;
    behind = true;
    catch_up_at = uptime_now() + catch_up_after;
  }
};

Replica::Replica(std::string path, std::function<void(const std::string&)> trouble)
    : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  state_->path = std::move(path);
  state_->trouble = std::move(trouble);
  thread_.post([state = state_] { state->work(); });
}

Replica::~Replica() {
  std::unique_lock lock(state_->mutex);
  state_->stopping = true;
  state_->changed.notify_all();
  lock.unlock();
  thread_.drain(Duration::seconds(3));
}

void Replica::write(const core::Tree& tree, const wire::Update& update,
                    const std::vector<core::ChangeNotice>& notices) {
  Work work;
  work.sequence = Sequence{update.sequence()};
  work.epoch = update.epoch();
  std::set<std::string> touched;
  for (const auto& notice : notices) {
    touched.insert(notice.key);
    // A parent notes when a child came or went.
    if (notice.name.empty()) touched.insert(core::parent_path(notice.key));
  }
  touched.erase("");
  for (const auto& path : touched) work.keys.emplace_back(path, serialise(tree, path));
  work.past = core::past_of(update, notices);
  for (const auto& [path, data] : work.keys) work.bytes += 2 * data.size() + path.size() + 200;
  state_->push(std::move(work));
}

void Replica::write_all(const core::Tree& tree, Sequence sequence, uint64_t epoch, uint64_t wall_time_ms) {
  Work work;
  work.whole = true;
  work.sequence = sequence;
  work.epoch = epoch;
  work.wall_time_ms = wall_time_ms;
  for (const auto& path : tree.subtree("")) work.keys.emplace_back(path, serialise(tree, path));
  state_->push(std::move(work));
}

bool Replica::wants_all() const {
  std::lock_guard lock(state_->mutex);
  return state_->behind && uptime_now() >= state_->catch_up_at;
}

void Replica::read_history(api::HistoryRequest request, std::function<void(Result<api::History>)> done) {
  Work work;
  const Sequence newest = [this] {
    const std::lock_guard lock(state_->mutex);
    return state_->newest;
  }();
  work.read = [newest, request = std::move(request), done = std::move(done)](Copy& copy) {
    api::History found;
    const Status read = copy.use([&](ReplicaFile& file) -> Status {
      HOLDFAST_TRY(found, file.read_history(request, newest));
      return {};
    });
    done(read ? Result<api::History>(std::move(found)) : fail(read.error()));
    return read;
  };
  state_->push(std::move(work));
}

Result<disk::Checkpoint> Replica::load(const std::string& path, const std::string& root) {
  if (access(path.c_str(), F_OK) != 0)
    return fail(
        ErrorCode::not_found,
        fmt::format("Cannot read the local replica of the cluster database: {} does not exist", path));
  ReplicaFile file;
  auto read = [&]() -> Result<disk::Checkpoint> {
    RETURN_IF_ERROR(file.open(path));
    return file.read(root);
  }();
  if (!read && read.error().code == ErrorCode::corrupt)
    return fail(
        ErrorCode::corrupt,
        fmt::format("Cannot read the local replica of the cluster database: {} is damaged", path), 0,
        "Use another node or a backup. holdfastd rebuilds the replica when this node joins the cluster");
  return read;
}

Result<core::Tree> Replica::load_tree(const std::string& path, const std::string& root) {
  HOLDFAST_TRY(const auto stored, load(path, root));
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(stored.tree()));
  return tree;
}

}  // namespace holdfast
