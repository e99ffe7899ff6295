#include "storage/files/unpack.h"

#include <array>

#include "base/strings.h"
#include "storage/files/archive_entries.h"

namespace holdfast {
namespace {

std::unexpected<Error> damaged_input(const Archive& from) {
  return archive_error("the archive is damaged", from.get(), ErrorCode::invalid_argument);
}

// Reads the current entry, and adds its size to `total`.
Result<std::string> read_limited(const Archive& from, size_t bytes_max, size_t* total) {
  std::string content;
  std::array<char, 16384> part{};
  while (const la_ssize_t size = archive_read_data(from.get(), part.data(), part.size())) {
    if (size < 0) return damaged_input(from);
    *total += static_cast<size_t>(size);
    if (*total > bytes_max)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("the unpacked data exceed the limit of {} MiB", bytes_max >> 20));
    content.append(part.data(), static_cast<size_t>(size));
  }
  return content;
}

Result<std::string> decompressed(std::string data, size_t bytes_max) {
  const Archive from(archive_read_new());
  archive_read_support_filter_bzip2(from.get());
  archive_read_support_filter_gzip(from.get());
  archive_read_support_filter_xz(from.get());
  archive_read_support_filter_zstd(from.get());
  archive_read_support_format_raw(from.get());
  archive_read_support_format_empty(from.get());
  if (archive_read_open_memory(from.get(), data.data(), data.size()) != ARCHIVE_OK)
    return damaged_input(from);
  if (archive_filter_code(from.get(), 0) == ARCHIVE_FILTER_NONE) return data;
  if (archive_entry* entry = nullptr; archive_read_next_header(from.get(), &entry) != ARCHIVE_OK)
    return damaged_input(from);
  size_t total = 0;
  return read_limited(from, bytes_max, &total);
}

}  // namespace

Result<std::vector<UnpackedFile>> unpack(std::string data, const std::string& member, size_t bytes_max) {
  // This separate pass also counts the headers and the unwanted members.
  HOLDFAST_TRY(std::string plain, decompressed(std::move(data), bytes_max));
  std::vector<UnpackedFile> files;
  const Archive from(archive_read_new());
  archive_read_support_format_tar(from.get());
  if (archive_read_open_memory(from.get(), plain.data(), plain.size()) != ARCHIVE_OK) {
    files.push_back({"", std::move(plain)});
    return files;
  }
  size_t total = 0;  // A sparse member can be larger than its archive.
  for (archive_entry* entry = nullptr;;) {
    const int code = archive_read_next_header(from.get(), &entry);
    if (code == ARCHIVE_EOF) return files;
    if (code != ARCHIVE_OK && code != ARCHIVE_WARN) return damaged_input(from);
    if (archive_entry_filetype(entry) != AE_IFREG || archive_entry_size(entry) == 0 ||
        base_name(entry_path(entry)) != member)
      continue;
    HOLDFAST_TRY(std::string content, read_limited(from, bytes_max, &total));
    files.push_back({entry_path(entry), std::move(content)});
  }
}

}  // namespace holdfast
