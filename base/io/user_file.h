// Reads the files that users supply. Every function has a size limit, because the file may be a disk image or
// an endless stream. docs/reference/input-files.md states the limits.
#pragma once

#include <cstddef>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

#include "base/error.h"

namespace holdfast {

// For holdfast.toml, templates, credentials and the value of one property.
constexpr size_t small_file_bytes_max = size_t{1} << 20;
// For a whole configuration or database. Escapes can make an export six times as large as the database.
constexpr size_t document_bytes_max = size_t{64} << 20;

// Receives the first kilobyte of a file. An error stops the read.
using HeadCheck = std::function<Status(std::string_view head)>;

// Returns the file unchanged. Errors include the path: not_found, permission, io, and invalid_argument for a
// file that is larger than `bytes_max`.
Result<std::string> read_bytes(const std::string& path, size_t bytes_max, const HeadCheck& check_head = {});
// Reads `in` to its end. `name` appears in errors.
Result<std::string> read_bytes(std::istream& in, const std::string& name, size_t bytes_max);

// Like read_bytes(), followed by text_of().
Result<std::string> read_text(const std::string& path, size_t bytes_max = small_file_bytes_max);
Result<std::string> read_text(std::istream& in, const std::string& name, size_t bytes_max);

}  // namespace holdfast
