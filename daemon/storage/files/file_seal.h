// FileSeal: archives of files as they lie on the quorum LUN, sealed with the cluster's key. Where the cluster
// has none they lie there as they are; those can always be opened. docs/internals/protocols/checkpoints.md.
// Blocking; an object belongs to one thread.
#pragma once

#include <string>

#include "base/error.h"
#include "pki/sealed_box.h"

namespace holdfast {

// In the tls folder of each node.
constexpr char checkpoint_key_file[] = "checkpoint.key";

class FileSeal {
 public:
  explicit FileSeal(const std::string& tls_dir) : path_(tls_dir + "/" + checkpoint_key_file) {}

  // Reads the key file again, so that another key counts at once. When that cannot be done, the keys of
  // before go on counting, and the error says so.
  Status refresh();
  // That seals; "": none.
  std::string key_name() const { return keys_.name(); }
  // An error where there should be a key and is none: nothing is left open by mistake.
  Result<std::string> seal(const std::string& archive) const;
  // corrupt, version; not_found: the key is not here, and what to do about it.
  Result<std::string> open(const std::string& stored) const;
  // The key file for a new node; "": the cluster has none.
  Result<std::string> text() const;

 private:
  const std::string path_;
  pki::BoxKeys keys_;
  std::string text_;
  Status usable_ = fail(ErrorCode::internal, "checkpoint.key has not been read yet");
};

}  // namespace holdfast
