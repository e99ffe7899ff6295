#include "base/system/selinux.h"

#include <sys/xattr.h>

#include <array>
#include <cerrno>
#include <string_view>

#include "base/io/file_io.h"

namespace holdfast {
namespace {

constexpr const char* label_attribute = "security.selinux";
using LabelBuffer = std::array<char, 4096>;

}  // namespace

Status copy_selinux_label(const std::string& path, int to) {
  LabelBuffer wanted{};
  const ssize_t size = getxattr(path.c_str(), label_attribute, wanted.data(), wanted.size());
  if (size < 0 && (errno == ENODATA || errno == ENOTSUP)) return {};
  if (size < 0) return file_error("read the SELinux label of", path);
  // A file system with the option context= has one label, and refuses to set it.
  LabelBuffer present{};
  if (fgetxattr(to, label_attribute, present.data(), present.size()) == size && present == wanted) return {};
  if (fsetxattr(to, label_attribute, wanted.data(), static_cast<size_t>(size), 0) != 0)
    return file_error("keep the SELinux label of", path);
  return {};
}

bool lacks_selinux_label(const char* path) {
  LabelBuffer buffer{};
  const ssize_t size = getxattr(path, label_attribute, buffer.data(), buffer.size());
  if (size < 0) return errno == ENODATA;
  const std::string_view label(buffer.data(), static_cast<size_t>(size));
  return label.find(":unlabeled_t") != std::string_view::npos ||
         label.find(":file_t") != std::string_view::npos;
}

}  // namespace holdfast
