#include "base/io/read_file.h"
#include "base/io/file_io.h"

#include <cstdint>

#include "base/io/user_file.h"

namespace holdfast {

Result<std::string> read_file(const std::string& path) {
  return read_bytes(path, SIZE_MAX);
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
