#include "adapters/file_keeper/file_keeper.h"

#include <sys/inotify.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <map>

#include "adapters/file_keeper/file_archive.h"
#include "adapters/file_keeper/file_seal.h"
#include "base/crc32c.h"
#include "base/task_queue.h"

namespace holdfast {
namespace {

using Clock = std::chrono::steady_clock;
using core::FileOrder;

// What belongs together is often written in several steps.
constexpr auto settle = std::chrono::milliseconds(200), settle_max = std::chrono::milliseconds(700);
constexpr auto look_every = std::chrono::seconds(30);
constexpr uint32_t changes = IN_CLOSE_WRITE | IN_MODIFY | IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MOVED_FROM |
                             IN_MOVED_TO | IN_DELETE_SELF | IN_MOVE_SELF | IN_DONT_FOLLOW;

// What tells an archive from another one.
struct Note {
  uint32_t crc = 0;
  size_t size = 0;
  bool operator==(const Note&) const = default;
};
Note note_of(const std::string& archive) {
  return {crc32c(archive.data(), archive.size()), archive.size()};
}

struct Watched {
  FileOrder order;
  Note last;        // capture, or restore
  std::string key;  // with which that is sealed; "": with none
  Clock::time_point changed_at, due_at, look_at;
  bool changed = false;
  std::vector<int> watches;
  std::string error;  // told already
};

class Worker {
 public:
  Worker(const std::string& tls_dir, std::function<void(core::FilesCaptured)> captured,
         std::function<void(core::FilesRestored)> restored)
      : seal_(tls_dir),
        captured_(std::move(captured)),
        restored_(std::move(restored)),
        inotify_(inotify_init1(IN_CLOEXEC | IN_NONBLOCK)) {}
  ~Worker() {
    if (inotify_ >= 0) close(inotify_);
  }
  int descriptor() const { return inotify_; }

  void execute(FileOrder order) {
    const std::string name = order.resource;
    auto known = all_.find(name);
    switch (order.kind) {
      case FileOrder::Kind::restore: {
        auto done = restore(order);
        restored_({name, order.token, done ? "" : done.error().text(), done ? *done : ""});
        return;
      }
      case FileOrder::Kind::watch: {
        Watched& watched = all_[name];
        watched.order = std::move(order);
        watch(watched);
        touch(watched);  // it may never have been captured
        return;
      }
      case FileOrder::Kind::end: {
        Watched& watched = all_[name];
        watched.order = std::move(order);
        unwatch(watched);
        watched.changed = false;
        capture(watched, true);
        return;
      }
      case FileOrder::Kind::forget:
        if (known == all_.end()) return;
        unwatch(known->second);
        all_.erase(known);
        return;
    }
  }

  std::chrono::milliseconds work() {
    read_changes();
    const auto now = Clock::now();
    for (auto& [name, watched] : all_) {
      if (watched.watches.empty()) continue;
      if (now >= watched.look_at) touch(watched);
      if (!watched.changed || now < std::min(watched.changed_at + settle, watched.due_at)) continue;
      watched.changed = false;
      watch(watched);  // folders may be new
      capture(watched, false);
    }
    const bool settles =
        std::any_of(all_.begin(), all_.end(), [](const auto& one) { return one.second.changed; });
    return settles ? settle / 2 : std::chrono::seconds(5);
  }

 private:
  Result<std::string> restore(const FileOrder& order) {
    // What is wrong with the keys is part of the error when the right one is missing.
    (void)seal_.refresh();
    HOLDFAST_TRY(const auto archive, seal_.open(order.data));
    // As this node left them when the resource went away: nobody has worked on them since.
    const auto known = all_.find(order.resource);
    const auto now = pack_files(order.paths);
    const bool same = known != all_.end() && now && note_of(now->data) == known->second.last;
    HOLDFAST_TRY(auto remark, unpack_files(archive, order.paths, same));
    Watched& watched = all_[order.resource];
    watched.last = note_of(archive);
    watched.key = pki::box_key_name(order.data);
    return remark;
  }
  static void touch(Watched& watched) {
    const auto now = Clock::now();
    if (!watched.changed) watched.due_at = now + settle_max;
    watched.changed = true;
    watched.changed_at = now;
    watched.look_at = now + look_every;
  }

  void capture(Watched& watched, bool last) {
    core::FilesCaptured out{watched.order.resource, watched.order.token, last, "", 0, ""};
    // With the keys of before nothing is lost; it has to be told all the same.
    if (auto fresh = seal_.refresh(); !fresh) out.error = fresh.error().text();
    auto changed = changed_files(watched);
    if (changed) {
      out.data = std::move(changed->data);
      out.files = changed->files;
    } else {
      out.error = changed.error().text();
    }
    const bool told = out.error == watched.error;
    if (!last && out.data.empty() && told) return;
    watched.error = out.error;
    if (told && !out.data.empty()) out.error.clear();
    captured_(std::move(out));
  }
  // Sealed. Empty: they are as at the last capture, and the key is the same; another one seals them anew.
  Result<FileArchive> changed_files(Watched& watched) {
    HOLDFAST_TRY(auto packed, pack_files(watched.order.paths));
    const Note now = note_of(packed.data);
    if (now == watched.last && seal_.key_name() == watched.key) return FileArchive{};
    HOLDFAST_TRY(packed.data, seal_.seal(packed.data));
    watched.last = now;
    watched.key = seal_.key_name();
    return packed;
  }

  void unwatch(Watched& watched) {
    for (int id : watched.watches) {
      inotify_rm_watch(inotify_, id);
      owners_.erase(id);
    }
    watched.watches.clear();
  }
  void watch(Watched& watched) {
    unwatch(watched);
    for (const auto& path : watched.order.paths) {
      // The folder too: many programs exchange a file instead of writing it.
      add(watched, std::filesystem::path(path).parent_path());
      std::error_code error;
      add(watched, path);
      if (!std::filesystem::is_directory(path, error)) continue;
      for (std::filesystem::recursive_directory_iterator at(path, error), end; !error && at != end;
           at.increment(error))
        if (at->is_directory(error) && !at->is_symlink(error)) add(watched, at->path());
    }
  }
  void add(Watched& watched, const std::string& path) {
    const int id = inotify_add_watch(inotify_, path.c_str(), changes | IN_MASK_ADD);
    if (id < 0) return;  // it is not there, or there are too many: looking finds it
    watched.watches.push_back(id);
    owners_[id].push_back(watched.order.resource);
  }

  void read_changes() {
    alignas(inotify_event) char buffer[65536];
    for (ssize_t size = 0; (size = read(inotify_, buffer, sizeof buffer)) > 0;)
      for (ssize_t at = 0; at < size;) {
        const auto* event = reinterpret_cast<const inotify_event*>(buffer + at);
        at += static_cast<ssize_t>(sizeof(inotify_event) + event->len);
        if (event->len > 0 && is_left_behind(event->name)) continue;
        auto owners = owners_.find(event->wd);
        if (event->mask & IN_Q_OVERFLOW)
          for (auto& [name, watched] : all_) touch(watched);
        if (owners == owners_.end()) continue;
        for (const auto& name : owners->second)
          if (auto watched = all_.find(name); watched != all_.end()) touch(watched->second);
      }
  }

  FileSeal seal_;
  std::function<void(core::FilesCaptured)> captured_;
  std::function<void(core::FilesRestored)> restored_;
  int inotify_;
  std::map<std::string, Watched> all_;
  std::map<int, std::vector<std::string>> owners_;  // two resources may look at one folder
};

}  // namespace

struct FileKeeper::State : TaskQueue<Worker> {
  using TaskQueue::TaskQueue;
};

FileKeeper::FileKeeper(const std::string& tls_dir, std::function<void(core::FilesCaptured)> captured,
                       std::function<void(core::FilesRestored)> restored)
    : state_(std::make_unique<State>("files", [tls_dir, captured, restored] {
        return std::make_unique<Worker>(tls_dir, captured, restored);
      })) {}
FileKeeper::~FileKeeper() = default;

void FileKeeper::execute(FileOrder order) {
  state_->push([order = std::move(order)](Worker& worker) { worker.execute(order); });
}

}  // namespace holdfast
