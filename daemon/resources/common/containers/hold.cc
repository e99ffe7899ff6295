#include "resources/common/containers/hold.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "resources/common/containers/control_group.h"

namespace holdfast::units {

Hold::Hold(const std::string& group)
    : group_(group), lock_(open(group.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  if (lock_ >= 0) flock(lock_, LOCK_SH);
  (void)ControlGroup::at(group_).freeze(true);
}

Hold::~Hold() {
  if (lock_ >= 0) close(lock_);
}

void Hold::let_go() {
  // Whoever gets it alone is the last one; meanwhile nobody can begin to hold it.
  if (lock_ >= 0) flock(lock_, LOCK_UN);
  if (lock_ >= 0 && flock(lock_, LOCK_EX | LOCK_NB) != 0) return;
  (void)ControlGroup::at(group_).freeze(false);
  if (lock_ >= 0) flock(lock_, LOCK_UN);
}

}  // namespace holdfast::units
