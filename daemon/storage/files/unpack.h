// Reads compressed files and tar archives that users supply, in memory.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast {

struct UnpackedFile {
  std::string path;  // empty unless the file is a member of an archive
  std::string content;
};

// Removes any bzip2, gzip, xz or zstd compression. Returns the regular files of a tar archive whose base name
// is `member`, and any other data as one file. Fails as soon as the unpacked data exceed `bytes_max`.
Result<std::vector<UnpackedFile>> unpack(std::string data, const std::string& member, size_t bytes_max);

}  // namespace holdfast
