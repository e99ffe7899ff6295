// Finds iSCSI targets that keep the session of a failed node for a long time, and so can delay a takeover.
// See docs/internals/protocols/reservations.md, "A reset that waits".
#pragma once

#include <future>
#include <map>
#include <string>
#include <vector>

#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

// The pings of the manual end a silent session after 10 s.
inline constexpr Duration silent_session_max = Duration::seconds(13);

// Measures each pair of initiator and portal once. Not thread-safe.
class TargetPings {
 public:
  // Returns a warning with its remedy for each session of `paths` that needs one. Only Linux' own target is
  // measured, which takes up to silent_session_max for all paths together. Sends no command to a kernel disk.
  std::vector<std::string> warnings(const std::vector<Attachment>& paths);

 private:
  std::map<std::string, std::shared_future<std::string>> measured_;  // empty text: no warning
};

}  // namespace holdfast::scsi
