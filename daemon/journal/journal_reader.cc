#include "journal/journal_reader.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <utility>

#include "base/io/frame.h"
#include "base/process/child.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

constexpr Duration first_pause = Duration::seconds(10), longest_pause = Duration::seconds(3600);
// If the process ran longer than this, a damaged journal file did not cause its exit.
constexpr Duration fine_after = Duration::seconds(2 * 3600);
constexpr Duration answer_timeout = Duration::seconds(60);  // journald may have to flush a backlog first

}  // namespace

JournalReader::JournalReader(std::function<void(const std::string&)> trouble)
    : trouble_(std::move(trouble)),
      changed_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      pause_(first_pause, longest_pause) {}

JournalReader::~JournalReader() {
  if (process_ != 0) stop_process();
  close(changed_);
}

void JournalReader::changed() const {
  eventfd_t ignored;
  eventfd_read(changed_, &ignored);
}

Result<journal::Answer> JournalReader::read(const JournalSelection& selection, const std::string& cursor,
                                            int entries_max, size_t bytes_max) {
  journal::Search search;
  for (const auto& unit : selection.units) search.add_units(unit);
  search.set_priority(selection.priority);
  search.set_after(cursor);
  search.set_entries_max(entries_max);
  search.set_bytes_max(bytes_max);
  HOLDFAST_TRY(auto found, ask(search));
  return std::move(*found.mutable_answer());
}

Result<std::string> JournalReader::newest_from(const std::string& node) {
  journal::Search search;
  search.set_newest_from(node);
  HOLDFAST_TRY(const auto found, ask(search));
  return found.newest();
}

Result<journal::Found> JournalReader::ask(const journal::Search& search) {
  if (process_ == 0) RETURN_IF_ERROR(start());
  journal::Found found;
  const auto answer = send_frame(socket_, search.SerializeAsString()).and_then([this] {
    return receive_frame(socket_, uptime_now() + answer_timeout);
  });
  if (!answer || !found.ParseFromString(*answer)) {
    if (uptime_now() - started_at_ > fine_after) pause_.start_over();
    return rest(fmt::format("Cannot read the systemd journal for replication: {}", stop_process()),
                "Find damaged journal files and move them out of the journal directory. List them with: "
                "journalctl --verify");
  }
  if (!found.damaged().empty() && damaged_.insert(found.damaged()).second)
    trouble_(
        fmt::format("Cannot read all of the journal file {}, so other nodes may miss some of its entries "
                    "(Check the file with: journalctl --verify)",
                    found.damaged()));
  if (!found.error().empty()) return fail(ErrorCode::io, found.error());
  return found;
}

Status JournalReader::start() {
  if (uptime_now() < start_at_) return last_;
  HOLDFAST_TRY(auto ends, socket_pair());
  // The process has its own name, so that a search for holdfastd finds only the daemon.
  const auto started = start_program("/proc/self/exe", {"holdfast-journal", "--read-journal"},
                                     {ends.second.get(), changed_, 2});
  if (!started) return rest(fmt::format("Cannot start journal replication: {}", started.error().text()), "");
  socket_ = ends.first.release();
  process_ = *started;
  started_at_ = uptime_now();
  return {};
}

std::unexpected<Error> JournalReader::rest(const std::string& why, const std::string& hint) {
  start_at_ = uptime_now() + pause_.next();
  last_ = fail(ErrorCode::io, why, 0, hint);
  return fail(last_.error());
}

std::string JournalReader::stop_process() {
  close(std::exchange(socket_, -1));
  int status = 0;
  // The process may be blocked on a disk, so wait for one second at most.
  const pid_t pid = std::exchange(process_, 0);
  for (int i = 0; i < 100; ++i) {
    if (waitpid(pid, &status, WNOHANG) == pid)
      return WIFSIGNALED(status)
                 ? fmt::format("the reader process was killed by a signal ({})", strsignal(WTERMSIG(status)))
                 : "the reader process exited";
    if (i == 50) kill(pid, SIGKILL);
    usleep(10'000);
  }
  return "the reader process is hung";
}

}  // namespace holdfast
