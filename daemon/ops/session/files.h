// Files and undoing, for the verbs that change this host.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/io/file_io.h"

namespace holdfast::ops {

bool exists(const std::string& path);
// With parents (0755); the last part gets `mode`, unless it already contains files. `created` (may be null)
// says whether it was not there before.
Status make_dir(const std::string& path, mode_t mode, bool* created = nullptr);

// Steps to take back when a later one fails, last first. What was undone (or could not be) is told.
class Undo {
 public:
  void on_failure(std::string what, std::function<Status()> how) {
    steps_.push_back({std::move(what), std::move(how)});
  }
  void keep() { steps_.clear(); }
  // "undone: …" lines; empty when there was nothing to undo.
  std::vector<std::string> run();

 private:
  struct Step {
    std::string what;
    std::function<Status()> how;
  };
  std::vector<Step> steps_;
};

}  // namespace holdfast::ops
