#include "base/io/user_file.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <istream>
#include <memory>

#include "base/text/saved_text.h"

namespace holdfast {
namespace {

constexpr size_t read_part_bytes = 1024;  // a monitor has hundreds of threads, and their stacks are locked

std::unexpected<Error> cannot_read(const std::string& path, int why) {
  const ErrorCode code = why == ENOENT || why == ENOTDIR ? ErrorCode::not_found
                         : why == EACCES || why == EPERM ? ErrorCode::permission
                                                         : ErrorCode::io;
  return fail(code, fmt::format("Cannot read {}", path), why,
              code == ErrorCode::permission ? "Run the command as root" : "");
}

std::unexpected<Error> too_large(const std::string& name, const std::string& found, size_t bytes_max) {
  const bool whole_mib = bytes_max % (size_t{1} << 20) == 0;
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot read {}: the file has {} bytes, but the limit is {} {}", name, found,
                          bytes_max >> (whole_mib ? 20 : 10), whole_mib ? "MiB" : "KiB"),
              0, "Check that you named the right file");
}

}  // namespace

Result<std::string> read_bytes(const std::string& path, size_t bytes_max, const HeadCheck& check_head) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "re"), fclose);
  if (!file) return cannot_read(path, errno);
  std::string bytes;
  char part[read_part_bytes];
  while (const size_t size = fread(part, 1, sizeof part, file.get())) {
    if (bytes.empty() && check_head) RETURN_IF_ERROR(check_head({part, size}));
    struct stat about {};
    if (bytes.empty() && size == sizeof part && fstat(fileno(file.get()), &about) == 0) {
      const auto total = static_cast<size_t>(about.st_size);  // 0 for a pipe or a device
      if (total > bytes_max) return too_large(path, std::to_string(total), bytes_max);
      bytes.reserve(total);
    }
    if (size > bytes_max - bytes.size()) return too_large(path, fmt::format("over {}", bytes_max), bytes_max);
    bytes.append(part, size);
  }
  if (ferror(file.get()) != 0) return cannot_read(path, errno);  // also if the path is a directory
  return bytes;
}

Result<std::string> read_text(const std::string& path, size_t bytes_max) {
  HOLDFAST_TRY(std::string bytes, read_bytes(path, bytes_max));
  return text_of(std::move(bytes), path);
}

Result<std::string> read_bytes(std::istream& in, const std::string& name, size_t bytes_max) {
  std::string bytes;
  char part[read_part_bytes];
  while (const auto size = static_cast<size_t>(in.read(part, sizeof part).gcount())) {
    if (size > bytes_max - bytes.size()) return too_large(name, fmt::format("over {}", bytes_max), bytes_max);
    bytes.append(part, size);
  }
  if (in.bad()) return cannot_read(name, errno);
  return bytes;
}

Result<std::string> read_text(std::istream& in, const std::string& name, size_t bytes_max) {
  HOLDFAST_TRY(std::string bytes, read_bytes(in, name, bytes_max));
  return text_of(std::move(bytes), name);
}

}  // namespace holdfast
