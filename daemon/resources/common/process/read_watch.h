// One thread reads the descriptors of all programs, because most programs are silent.
#pragma once

#include <functional>

#include "base/error.h"

namespace holdfast::program {

class ReadWatch {
 public:
  ReadWatch() = default;
  ~ReadWatch() { stop(); }
  ReadWatch(const ReadWatch&) = delete;
  ReadWatch& operator=(const ReadWatch&) = delete;

  // Calls `read` on the shared thread whenever `fd` is readable, until it returns false. `read` must not
  // block.
  Status start(int fd, std::function<bool()> read);
  // No call runs afterwards. The descriptor must stay open until then.
  void stop();

 private:
  class Reader;
  int fd_ = -1;
  std::function<bool()> read_;
};

}  // namespace holdfast::program
