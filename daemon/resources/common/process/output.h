// What a program writes: lines for whoever logs them, and the last of them for error messages.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "resources/common/process/read_watch.h"

namespace holdfast::program {

class Output {
 public:
  // `line` is called on another thread, which reads for all programs and must not be kept, until the
  // destructor has returned; it may be empty. Longer lines are cut into several; of who babbles some are
  // dropped, and counted.
  static Result<std::unique_ptr<Output>> make(std::function<void(std::string)> line, size_t line_max = 2000);
  // Reads what has arrived. Who writes later gets SIGPIPE.
  ~Output();
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  // For the program. Close it here when the program has it.
  int write_end() const { return write_end_; }
  void close_write_end();
  // The last lines of what was written until now. Others that still write do not delay it by more than 100
  // ms.
  std::vector<std::string> last_lines();
  void forget_lines();

 private:
  Output(int read_end, int write_end, std::function<void(std::string)> line, size_t line_max);
  enum class Read : uint8_t { some, nothing, end };
  Read read_some();
  void tell(std::string text);

  int read_end_, write_end_;
  std::function<void(std::string)> line_;
  const size_t line_max_;
  std::mutex mutex_;  // guards what follows, and that what was read is in it
  std::string unfinished_;
  std::deque<std::string> last_;
  Instant period_;  // of whoever reads, as what follows
  int told_ = 0;
  uint64_t dropped_ = 0;
  ReadWatch watch_;
};

}  // namespace holdfast::program
