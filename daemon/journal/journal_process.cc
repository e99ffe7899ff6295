#include "journal/journal_process.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <utility>

#include "base/io/frame.h"
#include "journal/journal_file.h"

namespace holdfast {
namespace {

std::string damaged;  // the last file with an unreadable page

std::string file_mapped_at(uintptr_t address) {
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    uintptr_t begin = 0, end = 0;
    const size_t name = line.find('/');
    if (name != std::string::npos && sscanf(line.c_str(), "%zx-%zx", &begin, &end) == 2 && begin <= address &&
        address < end)
      return line.substr(name);
  }
  return {};
}

// Replaces the unreadable page with zeros, as journald does. libsystemd then rejects the file and continues
// with the other files. The signal comes from an access to mapped memory and never interrupts the C library's
// own bookkeeping, so this handler may call any library function.
void replace_page(int, siginfo_t* info, void*) {
  const auto address = reinterpret_cast<uintptr_t>(info->si_addr);
  const auto page_size = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  void* const page = reinterpret_cast<void*>(address & ~(page_size - 1));
  damaged = file_mapped_at(address);
  if (damaged.empty() ||
      mmap(page, page_size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != page)
    _exit(EXIT_FAILURE);
}

void survive_unreadable_pages() {
  struct sigaction action {};
  action.sa_sigaction = replace_page;
  action.sa_flags = SA_SIGINFO;
  sigaction(SIGBUS, &action, nullptr);
}

class Process {
 public:
  int descriptor() const { return file_.descriptor(); }
  void changed() { file_.changed(); }

  journal::Found answer(const journal::Search& search) {
    journal::Found out;
    if (auto done = run_search(search, &out); !done) out.set_error(done.error().text());
    out.set_damaged(std::exchange(damaged, {}));
    return out;
  }

 private:
  Status run_search(const journal::Search& search, journal::Found* out) {
    if (!search.newest_from().empty()) {
      HOLDFAST_TRY(*out->mutable_newest(), newest_from(search.newest_from()));
      return {};
    }
    const JournalSelection wanted{true, {search.units().begin(), search.units().end()}, search.priority()};
    if (!opened_ || wanted != selection_) RETURN_IF_ERROR(file_.open(wanted));
    selection_ = wanted;
    auto found = file_.read(search.after(), search.entries_max(), search.bytes_max());
    opened_ = found.has_value();
    HOLDFAST_TRY(*out->mutable_answer(), std::move(found));
    return {};
  }

  JournalSelection selection_;
  bool opened_ = false;  // false again after a failed read
  JournalFile file_;
};

}  // namespace

void serve_journal(int socket, int changed) {
  prctl(PR_SET_NAME, "holdfast-journal");
  survive_unreadable_pages();
  Process process;
  while (true) {
    pollfd fds[] = {{socket, POLLIN, 0}, {process.descriptor(), POLLIN, 0}};
    poll(fds, 2, -1);
    if (fds[1].revents != 0) {
      process.changed();
      eventfd_write(changed, 1);
    }
    if (fds[0].revents == 0) continue;
    journal::Search search;
    const auto request = receive_frame(socket);
    if (!request || !search.ParseFromString(*request)) return;
    if (!send_frame(socket, process.answer(search).SerializeAsString())) return;
  }
}

}  // namespace holdfast
