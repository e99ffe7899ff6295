#include "storage/files/file_keeper.h"

#include <sys/inotify.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <optional>

#include "base/crc32c.h"
#include "base/threads/polling_worker.h"
#include "storage/files/file_seal.h"
#include "storage/files/resource_files.h"
#include "storage/files/safe_paths.h"

namespace holdfast {
namespace {

using Clock = std::chrono::steady_clock;
using core::FileOrder;

// What belongs together is often written in several steps.
constexpr auto settle = std::chrono::milliseconds(200), settle_max = std::chrono::milliseconds(700);
constexpr auto poll_interval = std::chrono::seconds(30);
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
  ResourceFiles files;
  FileOrder order;
  Note last;                         // capture, or restore
  std::vector<std::string> covered;  // the paths that the newest version, or a later capture, describes
  std::string key;                   // with which that is sealed; "": with none
  Clock::time_point changed_at, due_at, look_at;
  bool watching = false, changed = false;
  std::vector<int> watches;
  std::optional<std::string> reported;  // the error of the last report; none: the next capture is reported
};

class Worker {
 public:
  Worker(const std::string& state_dir, const std::string& tls_dir,
         std::function<void(core::FilesCaptured)> captured, std::function<void(core::FilesRestored)> restored)
      : state_dir_(state_dir),
        tls_dir_(tls_dir),
        seal_(tls_dir),
        captured_(std::move(captured)),
        restored_(std::move(restored)),
        inotify_(inotify_init1(IN_CLOEXEC | IN_NONBLOCK)) {}
  ~Worker() {
    if (inotify_ >= 0) close(inotify_);
  }
  int descriptor() const { return inotify_; }

  void execute(const FileOrder& order) {
    Watched& watched =
        all_.try_emplace(order.resource, Watched{{state_dir_, tls_dir_, order.resource}}).first->second;
    switch (order.kind) {
      case FileOrder::Kind::restore:
        return restore(watched, order);
      case FileOrder::Kind::watch:
        watched.order = order;
        watched.covered = order.covered;
        watched.reported.reset();
        watch(watched);
        touch(watched);  // it may never have been captured
        return report_record_error(order, watched.files.started(order.covered));
      case FileOrder::Kind::end:
        watched.order = order;
        unwatch(watched);
        capture(watched, true);
        return report_record_error(order, watched.files.stopped(order.paths));
      case FileOrder::Kind::stored:
        return report_record_error(order, seal_.open(order.data).and_then([&](const std::string& archive) {
          return watched.files.stored(archive, order.lineage);
        }));
      case FileOrder::Kind::not_stored:
        watched.last = {};
        return report_record_error(order, watched.files.not_stored(order.version));
      case FileOrder::Kind::forget:
        unwatch(watched);
        watched.last = {};
        if (order.paths.empty()) all_.erase(order.resource);
        return;
    }
  }

  std::chrono::milliseconds work() {
    read_changes();
    const auto now = Clock::now();
    for (auto& [name, watched] : all_) {
      if (!watched.watching) continue;
      if (now >= watched.look_at) touch(watched);
      if (!watched.changed || now < std::min(watched.changed_at + settle, watched.due_at)) continue;
      watch(watched);  // folders may be new
      capture(watched, false);
    }
    const bool settles =
        std::any_of(all_.begin(), all_.end(), [](const auto& one) { return one.second.changed; });
    return settles ? settle / 2 : std::chrono::seconds(5);
  }

 private:
  void restore(Watched& watched, const FileOrder& order) {
    // What is wrong with the keys is part of the error when the right one is missing.
    (void)seal_.refresh();
    const auto archive = seal_.open(order.data);
    if (!archive) return restored_({order.resource, order.token, archive.error().text()});
    const auto remark = watched.files.restore(*archive, order.version, order.lineage, order.paths);
    if (!remark) return restored_({order.resource, order.token, remark.error().text()});
    watched.last = note_of(watched.files.baseline());
    watched.key = pki::box_key_name(order.data);
    restored_({order.resource, order.token, "", *remark});
  }
  // A record that cannot be written costs extra copies, but no data.
  void report_record_error(const FileOrder& order, const Status& recorded) {
    if (!recorded)
      captured_({.resource = order.resource, .token = order.token, .error = recorded.error().text()});
  }
  static void touch(Watched& watched) {
    if (!watched.watching) return;
    const auto now = Clock::now();
    if (!watched.changed) watched.due_at = now + settle_max;
    watched.changed = true;
    watched.changed_at = now;
    watched.look_at = now + poll_interval;
  }

  void capture(Watched& watched, bool last) {
    core::FilesCaptured out{watched.order.resource, watched.order.token, last, "", 0, ""};
    // With the keys of before nothing is lost; it has to be told all the same.
    if (auto fresh = seal_.refresh(); !fresh) out.error = fresh.error().text();
    if (const Status packed = pack_changes(watched, &out); !packed) out.unsaved = packed.error().text();
    out.unusable = watched.files.unusable();
    if (!out.unsaved->empty()) out.error = *out.unsaved;
    const bool reported = out.error == watched.reported;
    if (!last && out.data.empty() && reported) return;
    watched.reported = out.error;
    if (reported && !out.data.empty()) out.error.clear();
    captured_(std::move(out));
  }
  // Leaves `out->data` empty if the files, their paths and the key are unchanged since the last capture.
  Status pack_changes(Watched& watched, core::FilesCaptured* out) {
    HOLDFAST_TRY(Capture capture, watched.files.capture(watched.order.paths));
    out->unsaved = std::move(capture.problem);
    const Note now = note_of(capture.archive);
    const bool same_paths = std::ranges::all_of(
        capture.covered, [&](const std::string& path) { return is_within_any(path, watched.covered); });
    if (capture.covered.empty() || (now == watched.last && same_paths && seal_.key_name() == watched.key))
      return {};
    HOLDFAST_TRY(out->data, seal_.seal(capture.archive));
    out->files = capture.files;
    watched.covered = out->covered = std::move(capture.covered);
    watched.last = now;
    watched.key = seal_.key_name();
    return {};
  }

  void unwatch(Watched& watched) {
    for (int id : watched.watches) {
      std::erase(owners_[id], watched.order.resource);
      if (!owners_[id].empty()) continue;
      inotify_rm_watch(inotify_, id);
      owners_.erase(id);
    }
    watched.watches.clear();
    watched.watching = watched.changed = false;
  }
  void watch(Watched& watched) {
    unwatch(watched);
    watched.watching = true;
    for (const auto& path : watched.files.allowed(watched.order.paths)) {
      // The nearest existing parent reports when the program creates or replaces the path.
      std::error_code error;
      auto parent = std::filesystem::path(path).parent_path();
      while (parent.has_relative_path() && !std::filesystem::is_directory(parent, error))
        parent = parent.parent_path();
      add(watched, parent / ".");
      add(watched, path);
      if (!std::filesystem::is_directory(std::filesystem::symlink_status(path, error))) continue;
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

  const std::string state_dir_, tls_dir_;
  FileSeal seal_;
  std::function<void(core::FilesCaptured)> captured_;
  std::function<void(core::FilesRestored)> restored_;
  int inotify_;
  std::map<std::string, Watched> all_;
  std::map<int, std::vector<std::string>> owners_;  // two resources may look at one folder
};

}  // namespace

struct FileKeeper::State : PollingWorker<Worker> {
  using PollingWorker::PollingWorker;
};

FileKeeper::FileKeeper(const std::string& state_dir, const std::string& tls_dir,
                       std::function<void(core::FilesCaptured)> captured,
                       std::function<void(core::FilesRestored)> restored)
    : state_(std::make_unique<State>("files", [state_dir, tls_dir, captured, restored] {
        return std::make_unique<Worker>(state_dir, tls_dir, captured, restored);
      })) {}
FileKeeper::~FileKeeper() = default;

void FileKeeper::execute(FileOrder order) {
  state_->push([order = std::move(order)](Worker& worker) { worker.execute(order); });
}

}  // namespace holdfast
