#include "iscsi/nvme/records.h"

#include <sys/stat.h>

#include <cerrno>

#include "base/io/file_io.h"
#include "base/io/read_file.h"

namespace holdfast::nvme {

Records records_in(const std::string& state_dir, std::function<void(const std::string&)> warn) {
  const std::string directory = records_dir(state_dir);
  const auto load = [directory](const std::string& name) -> Result<std::string> {
    auto text = read_file(directory + "/" + name);
    return !text && text.error().code == ErrorCode::not_found ? std::string() : text;
  };
  const auto save = [directory](const std::string& name, const std::string& text) -> Status {
    if (text.empty()) return remove_file(directory + "/" + name);
    if (mkdir(directory.c_str(), 0700) == 0) {
      RETURN_IF_ERROR(sync_parent(directory));
    } else if (errno != EEXIST) {
      return file_error("create", directory);
    }
    return replace_file(directory + "/" + name, text, 0600);
  };
  return {load, save, std::move(warn)};
}

}  // namespace holdfast::nvme
