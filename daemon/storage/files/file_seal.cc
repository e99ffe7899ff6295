#include "storage/files/file_seal.h"

#include "base/io/user_file.h"
#include "base/text/shell_word.h"
#include "build_config.h"

namespace holdfast {

Status FileSeal::refresh() {
  auto text = read_text(path_);
  // A cluster that was created without one.
  if (!text && text.error().code == ErrorCode::not_found && keys_.empty()) {
    usable_ = Status();
    return usable_;
  }
  auto keys = text ? pki::BoxKeys::parse(*text) : fail(text.error());
  if (keys) {
    keys_ = std::move(*keys);
    text_ = std::move(*text);
    usable_ = Status();
    return usable_;
  }
  Error error = keys.error();
  if (text) error.message = fmt::format("Cannot load {}: {}", path_, error.message);
  if (!keys_.empty()) error.message += "; holdfastd keeps using the previous key until it restarts";
  usable_ = fail(std::move(error));
  return usable_;
}

Result<std::string> FileSeal::seal(const std::string& archive) const {
  if (!keys_.empty()) return keys_.seal(archive);
  RETURN_IF_ERROR(usable_);
  return archive;
}

Result<std::string> FileSeal::open(const std::string& stored) const {
  if (!pki::is_box(stored)) return stored;
  auto archive = keys_.open(stored);
  if (archive || archive.error().code != ErrorCode::not_found) return archive;
  Error error = archive.error();
  if (!usable_) error.message += "; " + usable_.error().message;
  error.hint = fmt::format(
      "See " HOLDFAST_DOC_DIR
      "/guides/checkpoint-key.md. Copy the key file from a node that has the key with: scp -p NODE:{} {}",
      shell_word(path_), shell_word(path_));
  return fail(std::move(error));
}

Result<std::string> FileSeal::text() const {
  RETURN_IF_ERROR(usable_);
  return text_;
}

}  // namespace holdfast
