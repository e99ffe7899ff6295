// JournalFile: this node's journal, for the exchange: own entries after a cursor, and how far those of
// another node have come. Blocking; of one thread. The fields are in docs/internals/protocols/journal.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "proto/journal.pb.h"

struct sd_journal;

namespace holdfast {

// Which entries reach the other nodes.
struct JournalSelection {
  bool enabled = true;
  std::vector<std::string> units;  // beside the cluster's own entries; "*": every unit
  int priority = 4;                // of those, this one and graver
  bool operator==(const JournalSelection&) const = default;
};

// The clock of this node, as the journal has it: since 1970.
uint64_t wall_us();

class JournalFile {
 public:
  JournalFile() = default;
  ~JournalFile();
  JournalFile(const JournalFile&) = delete;
  JournalFile& operator=(const JournalFile&) = delete;

  // Opens it anew with this selection.
  Status open(const JournalSelection& selection);
  bool is_open() const { return journal_ != nullptr; }
  // Readable: something was written; then call changed(). -1: not open.
  int descriptor() const;
  void changed();

  // Own entries after `cursor`, at most so many and so many bytes; those that came from other nodes are left
  // out. An empty cursor begins with the last ten minutes.
  Result<journal::Answer> read(const std::string& cursor, int entries_max, size_t bytes_max);

 private:
  sd_journal* journal_ = nullptr;
};

// The cursor of the newest entry that came from `node`, in that node's journal; empty: there is none. What
// was written just before is included.
Result<std::string> newest_from(const std::string& node);
// Writes an entry of another node. `ahead_us`: how far that node's clock is ahead of this one's.
Status write_foreign(const std::string& node, const journal::Entry& entry, int64_t ahead_us);
// Says that entries of another node are missing here.
Status write_gap(const std::string& node, const std::string& cursor);

}  // namespace holdfast
