// FileKeeper: reads and writes the files that follow resources, as the core orders. A thread of its own
// does it; a file system that hangs does not block the caller but the resources that lie on it. Changes are
// noticed by inotify, and every 30 s by looking. What it gives away and gets is sealed with the cluster's
// key.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "model/lun/files.h"

namespace holdfast {

class FileKeeper {
 public:
  // Both are called on the keeper's thread. The key lies in `tls_dir`.
  FileKeeper(const std::string& state_dir, const std::string& tls_dir,
             std::function<void(core::FilesCaptured)> captured,
             std::function<void(core::FilesRestored)> restored);
  ~FileKeeper();
  void execute(core::FileOrder order);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast
