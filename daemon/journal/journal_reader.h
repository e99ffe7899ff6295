// JournalReader: this node's journal, read by a process of its own (journal_process.h). One that ends is
// started again, after pauses that grow. Blocking; of one thread.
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
  // `trouble` is told of files that cannot be read; what is in the others is found all the same.
  explicit JournalReader(std::function<void(const std::string&)> trouble);
  ~JournalReader();
  JournalReader(const JournalReader&) = delete;
  JournalReader& operator=(const JournalReader&) = delete;

  // Readable: something was written; then call changed().
  int descriptor() const { return changed_; }
  void changed() const;

  // JournalFile::read() of what is selected, and newest_from(). When the process has ended the error says
  // how, until it is time for the next one.
  Result<journal::Answer> read(const JournalSelection& selection, const std::string& cursor, int entries_max,
                               size_t bytes_max);
  Result<std::string> newest_from(const std::string& node);

 private:
  Result<journal::Found> ask(const journal::Search& search);
  Status start();
  std::string end();  // says how it ended
  // No process for a while, and this is why.
  tl::unexpected<Error> rest(const std::string& why, const std::string& hint);

  std::function<void(const std::string&)> trouble_;
  const int changed_;
  int socket_ = -1;
  pid_t process_ = 0;
  Backoff pause_;
  Instant start_at_, started_at_;
  Status last_;                    // why there is a pause
  std::set<std::string> damaged_;  // files that `trouble` was told of
};

}  // namespace holdfast
