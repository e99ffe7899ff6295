// One run of an executable that is expected to end by itself, such as a verb of an agent or a script.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"
#include "resources/common/process/output.h"
#include "resources/common/process/spawn.h"

namespace holdfast::program {

struct ActionEnd {
  int status = 0;                 // of its exit; 128 + signal when it was killed
  std::vector<std::string> said;  // the last lines of its output
  // "line; line"
  std::string text() const;
};

struct ActionHooks {
  std::function<Status(pid_t)> admit;  // see spawn()
  std::function<void()> meanwhile;     // about every 20 ms
  std::function<void()> leave;         // before it is waited for: from then on its pid may be another's
  KeepWaiting keep_waiting;            // see run_in_helper()
  std::function<bool()> paused;        // its time does not count now
};

// Runs it and waits until it has ended; what it left in the background goes on. After `limit` it is killed
// with all that it started, and the error is `timeout`. `what` is the subject of the errors: "start of ...".
Result<ActionEnd> run_action(ProgramSettings settings, Output& output, Duration limit,
                             const std::string& what, const ActionHooks& hooks);

}  // namespace holdfast::program
