#include "lock_tracker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/time/clock.h"

namespace holdfast::nfs {
namespace {

namespace files = std::filesystem;

constexpr Duration write_limit = Duration::seconds(5);
constexpr Duration recovery_limit = Duration::seconds(30);  // The wait for the first address.
// A live client answers at once, or after 2 or 6 s if packets are lost. Slower clients lose their locks.
constexpr Duration tell_limit = Duration::seconds(10);
constexpr Duration address_poll = Duration::milliseconds(100);
// A notified client reconnects after 3 s, and again 6 s later. An address that has not appeared by then
// belongs to another group.
constexpr Duration reclaim_time = Duration::seconds(15);
// statd records a client only once. A reconnection is visible only in the socket table, which takes
// milliseconds to read.
constexpr Duration first_server_poll = Duration::seconds(1), further_server_poll = Duration::seconds(5);

constexpr int retry_pause_ms = 1000;

// Returns -1 to wait until statd records a client.
int pause_ms(const LockHolders& holders, bool recovering) {
  if (recovering) return static_cast<int>(address_poll.ms());
  if (holders.clients.empty()) return -1;
  return static_cast<int>((holders.servers.empty() ? first_server_poll : further_server_poll).ms());
}

// sm-notify passes the announced state to the kernel, which would invalidate this node's own client locks. It
// also refuses an address without a name.
constexpr const char* notify = R"sh(
  state=/proc/sys/fs/nfs/nsm_local_state
  [ ! -e $state ] || mount --bind /dev/null $state
  mount --bind "$2/hosts" /etc/hosts
  exec sm-notify -d -f -m 1 -v "$1" -P "$2"
)sh";

// Clients react only to a new state number. An odd number means that the server is up.
int new_state() {
  return static_cast<int>((time(nullptr) << 1 & 0x7fffffff) | 1);
}

// Writes the directory layout that sm-notify expects.
Status write_notify_list(const std::string& folder, const std::string& server, const LockHolders& holders) {
  std::error_code error;
  RETURN_IF_ERROR(remove_tree(folder));
  for (const char* part : {"/sm", "/sm.bak"}) files::create_directories(folder + part, error);
  const int state = new_state();
  std::ofstream(folder + "/state", std::ios::binary)
      .write(reinterpret_cast<const char*>(&state), sizeof state);
  bool written = static_cast<bool>(std::ofstream(folder + "/hosts")
                                   << server << " " << server << "\n"
                                   << read_file("/etc/hosts").value_or("") << std::flush);
  for (const auto& [name, noted] : holders.clients)
    written &= static_cast<bool>(std::ofstream(folder + "/sm/" + name) << noted << "\n" << std::flush);
  return written ? Status{}
                 : fail(ErrorCode::io, fmt::format("Cannot write to the directory {}", folder), errno);
}

// Runs in a helper process, because the disk may hang. A reader sees the old or the new file, even after a
// power cut.
Status replace_durably(const std::string& path, const std::string& text, const KeepWaiting& keep_waiting) {
  const std::string fresh = path + ".new", folder = files::path(path).parent_path();
  const std::string what = "writing " + path;
  const auto write_it = [&] {
    unlink(fresh.c_str());
    const int file = open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) return errno;
    if (const ssize_t written = write(file, text.data(), text.size());
        written != static_cast<ssize_t>(text.size()))
      return written < 0 ? errno : ENOSPC;
    if (fsync(file) != 0 || rename(fresh.c_str(), path.c_str()) != 0) return errno;
    const int directory = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return directory >= 0 && fsync(directory) == 0 ? 0 : errno;
  };
  HOLDFAST_TRY(const int error, run_in_helper(write_it, write_limit, what, keep_waiting));
  return error == 0 ? Status{} : fail(ErrorCode::io, what, error);
}

// Clients can write to this directory, so a pipe, a link or a huge file is ignored.
std::string read_own(const std::string& path) {
  constexpr off_t bytes_max = 16 << 20;
  struct stat file {};
  const bool own = lstat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode) && file.st_uid == 0 &&
                   file.st_size <= bytes_max;
  return own ? read_file(path).value_or("") : "";
}

std::string last_line(std::string output) {
  while (!output.empty() && output.back() == '\n') output.pop_back();
  return output.substr(output.rfind('\n') + 1);
}

std::string names_of(const LockHolders& holders) {
  std::string out;
  for (const auto& [name, noted] : holders.clients) append_item(out, ", ", name);
  return out;
}

}  // namespace

LockTracker::LockTracker(sdk::Host host, std::string file, std::string id, std::string v4_database)
    : host_(host),
      file_(std::move(file)),
      folder_("/run/holdfast/nfs-notify-" + id),
      v4_database_(std::move(v4_database)),
      earlier_(read_lock_holders(read_own(file_))),
      stop_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

LockTracker::~LockTracker() {
  eventfd_write(stop_fd_, 1);
  if (thread_.joinable()) thread_.join();
  close(stop_fd_);
}

void LockTracker::start(std::unique_ptr<Grace> grace) {
  grace_ = std::move(grace);
  kept_ = earlier_;
  thread_ = std::thread([this] { run(); });
}

bool LockTracker::continues() {
  pollfd stop{stop_fd_, POLLIN, 0};
  return poll(&stop, 1, 0) == 0;
}

void LockTracker::run() {
  const int changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
  inotify_add_watch(changes, statd_folder().c_str(), IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVE);
  std::set<std::string> to_tell = has_to_tell() ? earlier_.servers : std::set<std::string>{};
  Instant until = uptime_now() + recovery_limit;
  bool recovering = !to_tell.empty();
  while (continues()) {
    for (auto server = to_tell.begin(); server != to_tell.end();) {
      if (!is_local(*server)) {
        ++server;
        continue;
      }
      tell(*server);
      server = to_tell.erase(server);
      until = uptime_now() + reclaim_time;
    }
    const bool recovered = recovering && uptime_now() >= until;
    if (recovered) {
      recovering = false;
      to_tell.clear();
      grace_.reset();
    }
    LockHolders now = find_lock_holders();
    // Keep the earlier clients during recovery, because this node could fail too.
    if (recovering) now.clients.insert(earlier_.clients.begin(), earlier_.clients.end());
    // An idle client closes its connection but keeps its locks. A removed address stays recorded, because it
    // stops before the export in every move.
    if (!now.clients.empty())
      for (const auto& server : kept_.servers)
        if (!recovered || is_local(server)) now.servers.insert(server);
    // The directory can appear later. SQLite removes its journal at each commit.
    if (!v4_database_.empty()) inotify_add_watch(changes, v4_database_.c_str(), IN_MODIFY | IN_DELETE);
    add_v4_clients(&now);
    keep(now);
    std::array<pollfd, 2> wake{{{stop_fd_, POLLIN, 0}, {changes, POLLIN, 0}}};
    poll(wake.data(), wake.size(), warned_ || v4_unreadable_ ? retry_pause_ms : pause_ms(now, recovering));
    std::array<char, 4096> ignored;
    while (read(changes, ignored.data(), ignored.size()) > 0) continue;
  }
  grace_.reset();
  close(changes);
}

void LockTracker::add_v4_clients(LockHolders* holders) {
  if (v4_database_.empty()) return;
  auto clients = read_v4_clients(v4_database_);
  // nfsdcld may not have created its database yet, or may not be in use.
  std::error_code ignored;
  if (!clients && !v4_unreadable_ && files::exists(v4_database_ + "/main.sqlite", ignored))
    host_.warn(fmt::format("The next owner will not know the NFSv4 clients: {}", clients.error().text()));
  v4_unreadable_ = !clients;
  // An outdated list could let a client reclaim a lock that it has lost.
  if (!clients || clients->empty()) return;
  holders->v4_clients = std::move(*clients);
  holders->scope = server_scope();
}

void LockTracker::keep(const LockHolders& holders) {
  if (holders == kept_) return;
  const Status done = replace_durably(file_, to_text(holders), [this] { return continues(); });
  if (done) kept_ = holders;
  if (!done && !warned_ && continues())
    host_.warn(
        fmt::format("The next owner will not know which NFS clients have locks: {}", done.error().text()));
  warned_ = !done;
}

void LockTracker::tell(const std::string& server) {
  const Status listed = write_notify_list(folder_, server, earlier_);
  const auto told = run_program({"unshare", "--mount", "sh", "-c", notify, "sh", server, folder_}, tell_limit,
                                [this] { return continues(); });
  if (!continues()) return;
  // sm-notify removes each client that answers from its list.
  LockHolders silent;
  std::error_code error;
  for (const auto& [name, noted] : earlier_.clients)
    if (files::exists(folder_ + "/sm.bak/" + name, error) || files::exists(folder_ + "/sm/" + name, error))
      silent.clients[name] = noted;
  if (listed && silent.clients.empty())
    host_.info(
        fmt::format("These NFS clients are reclaiming their locks from {}: {}.", server, names_of(earlier_)));
  else
    host_.warn(fmt::format(
        "Cannot notify NFS clients that {} has moved. They have lost their locks without knowing it: {}{}; "
        "{}",
        server, names_of(silent), listed ? "" : "; " + listed.error().text(),
        told ? fmt::format("sm-notify printed: {}", last_line(told->output)) : told.error().text()));
}

}  // namespace holdfast::nfs
