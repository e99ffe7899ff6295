#include "check/node/run_probe.h"

#include <sys/mman.h>
#include <unistd.h>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast {
namespace {

// A memory file that the child opens by name. Parameters may contain secrets, so they stay off the disk.
class MemoryFile {
 public:
  MemoryFile() : fd_(memfd_create("holdfast-question", MFD_CLOEXEC)) {}
  ~MemoryFile() { close(fd_); }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  bool write(const std::string& bytes) const {
    return ::write(fd_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size());
  }
  std::string path() const { return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(fd_); }

 private:
  const int fd_;
};

}  // namespace

MonitorAnswer ask_monitor(const std::string& program, const std::string& verb,
                          const google::protobuf::MessageLite& question, Duration limit) {
  MonitorAnswer out;
  const MemoryFile asked, answered;
  if (!asked.write(question.SerializeAsString())) {
    out.ended = fail(ErrorCode::internal, "Cannot create a memory file for the check", errno);
    return out;
  }
  const auto outcome = run_program({program, verb, asked.path(), answered.path()}, limit);
  if (!outcome)
    out.ended = fail(outcome.error());
  else if (outcome->exit_code != 0)
    out.ended = fail(ErrorCode::internal,
                     program + " " + verb + ": " + outcome->output.substr(0, outcome->output.find('\n')));
  if (auto text = read_file(answered.path()))
    out.text = std::move(*text);
  else if (out.ended)
    out.ended = fail(text.error());
  return out;
}

}  // namespace holdfast
