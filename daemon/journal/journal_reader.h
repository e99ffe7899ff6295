// Reads the local journal through a child process (journal_process.h), and restarts that process with a
// backoff. Calls block. Not thread-safe.
#pragma once

#include <sys/types.h>

#include <functional>
#include <set>
#include <string>

#include "base/error.h"
#include "base/time/backoff.h"
#include "journal/journal_file.h"

namespace holdfast {

class JournalReader {
 public:
  // Reports unreadable journal files to `trouble`. The other files are still read.
  explicit JournalReader(std::function<void(const std::string&)> trouble);
  ~JournalReader();
  JournalReader(const JournalReader&) = delete;
  JournalReader& operator=(const JournalReader&) = delete;

  // Becomes readable when the journal changes. Call changed() to reset it.
  int descriptor() const { return changed_; }
  void changed() const;

  // Run JournalFile::read() and newest_from() in the child process. After the process dies, they return the
  // cause until the next restart is due.
  Result<journal::Answer> read(const JournalSelection& selection, const std::string& cursor, int entries_max,
                               size_t bytes_max);
  Result<std::string> newest_from(const std::string& node);

 private:
  Result<journal::Found> ask(const journal::Search& search);
  Status start();
  std::string stop_process();  // stops the process, and describes how it exited
  // Delays the next start, and returns the error that callers get until then.
  std::unexpected<Error> rest(const std::string& why, const std::string& hint);

  std::function<void(const std::string&)> trouble_;
  const int changed_;
  int socket_ = -1;
  pid_t process_ = 0;
  Backoff pause_;
  Instant start_at_, started_at_;
  Status last_;                    // the reason for the current delay
  std::set<std::string> damaged_;  // files already reported
};

}  // namespace holdfast
