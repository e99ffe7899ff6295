// Orders from the core to the file sync worker, and its reports.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::core {

struct FileOrder {
  enum class Kind : uint8_t {
    watch,       // the resource runs: capture the files whenever they change
    end,         // the resource has stopped: capture once more, and stop watching
    restore,     // the resource is about to start: restore the files from `data`
    forget,      // stop watching: another node has the resource, or it now has other `paths`
    stored,      // the capture in `data` has become a version
    not_stored,  // the resource has stopped with changes that the newest version lacks
  };
  Kind kind = Kind::watch;
  std::string resource;
  uint64_t token = 0;  // repeated in replies
  std::vector<std::string> paths;
  std::string data;
  std::string version;               // restore, not_stored: identifies the newest version
  std::vector<std::string> covered;  // watch: the paths that the newest version describes
  uint64_t lineage = 0;              // restore, stored: see FileVersion
};

// A snapshot of all checkpointed files of a resource, as one archive.
struct FilesCaptured {
  std::string resource;
  uint64_t token = 0;  // from the order
  bool last = false;   // the answer to `end`
  std::string data;    // empty if nothing has changed since the previous capture
  uint32_t files = 0;
  std::string error;                 // for the event log
  std::vector<std::string> covered;  // the paths that `data` describes
  // Why the capture lacks changes; empty if it is complete. None if this event only reports an error.
  std::optional<std::string> unsaved;
  std::vector<std::string> unusable = {};  // the paths that `unsaved` names
};
struct FilesRestored {
  std::string resource;
  uint64_t token = 0;
  std::string error;   // fails the start, because a node with other file systems or keys may succeed
  std::string remark;  // for the event log
};

// How the report of a capture starts the description of a path that cannot be checkpointed.
inline std::string unusable_path(const std::string& path) {
  return "Cannot checkpoint " + path + ": ";
}

}  // namespace holdfast::core
