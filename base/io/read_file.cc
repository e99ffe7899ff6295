#include "base/io/read_file.h"

#include <cerrno>
#include <cstdio>
#include <memory>

namespace holdfast {
namespace {

tl::unexpected<Error> failed(const std::string& path, int why) {
  const ErrorCode code = why == ENOENT || why == ENOTDIR ? ErrorCode::not_found
                         : why == EACCES || why == EPERM ? ErrorCode::permission
                                                         : ErrorCode::io;
  return fail(code, "cannot read " + path, why, code == ErrorCode::permission ? "run it as root" : "");
}

}  // namespace

Result<std::string> read_file(const std::string& path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "re"), fclose);
  if (!file) return failed(path, errno);
  std::string text;
  char part[1024];  // a monitor has hundreds of threads, and their stacks are locked
  while (const size_t size = fread(part, 1, sizeof part, file.get())) text.append(part, size);
  if (ferror(file.get())) return failed(path, errno);  // a folder too
  return text;
}

}  // namespace holdfast
