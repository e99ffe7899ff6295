#include "base/io/read_file.h"
#include "base/io/file_io.h"

#include <cerrno>
#include <cstdio>
#include <memory>

namespace holdfast {
namespace {

tl::unexpected<Error> failed(const std::string& path, int why) {
  const ErrorCode code = why == ENOENT || why == ENOTDIR ? ErrorCode::not_found
                         : why == EACCES || why == EPERM ? ErrorCode::permission
                                                         : ErrorCode::io;
  return fail(code, fmt::format("Cannot read {}", path), why,
              code == ErrorCode::permission ? "Run the command as root" : "");
}

}  // namespace

Result<std::string> read_file(const std::string& path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "re"), fclose);
  if (!file) return failed(path, errno);
  std::string text;
  char part[1024];  // a monitor has hundreds of threads, and their stacks are locked
  while (const size_t size = fread(part, 1, sizeof part, file.get())) text.append(part, size);
  if (ferror(file.get())) return failed(path, errno);  // also if the path is a directory
  return text;
}

std::vector<std::string> read_lines(const std::string& path) {
  return split(read_file(path).value_or(""), '\n');
}

std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> out;
  std::error_code gone;
  for (std::filesystem::directory_iterator it(directory, gone), end; !gone && it != end; it.increment(gone))
    out.push_back(it->path());
  return out;
}

std::vector<std::string> names_in(const std::string& directory) {
  return list_directory(directory).value_or(std::vector<std::string>());
}

}  // namespace holdfast
