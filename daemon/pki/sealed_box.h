// Sealed boxes: bytes that lie where others can read them, and that only the nodes of a cluster can open.
// AES-256-GCM; docs/internals/formats/sealed-box.md.
//
// The same bytes under the same key give the same box: its nonce is a keyed hash of them. So no nodes have to
// agree on who used which nonce, and a box can be recognised without opening it. What it tells a stranger is
// that two boxes hold the same, and how large it is. It does not keep anybody who can write from putting an
// older box in its place.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast::pki {

constexpr size_t box_overhead_bytes = 48;

bool is_box(const std::string& bytes);
// Which key sealed it; "": it is no box.
std::string box_key_name(const std::string& bytes);

class BoxKeys {
 public:
  // None at all.
  BoxKeys() = default;
  // Of a key file: 64 hex digits a line. The first seals, all open. Empty lines and those that begin with #
  // do not count. invalid_argument: another line, or no key.
  static Result<BoxKeys> parse(const std::string& text);

  bool empty() const { return keys_.empty(); }
  // A name for the key that seals, 16 hex digits that tell nothing of it; "" without one.
  std::string name() const { return keys_.empty() ? "" : keys_.front().name; }

  // not_found: there is no key; full: more than 1 GiB.
  Result<std::string> seal(const std::string& bytes) const;
  // corrupt: it is no box, not whole, or not as it was sealed; version: of a newer release; not_found: none
  // of these keys is the one.
  Result<std::string> open(const std::string& box) const;

 private:
  struct Key {
    std::string name, encryption, nonces;
  };
  std::vector<Key> keys_;
};

// A new key as a line of a key file.
std::string make_box_key();

}  // namespace holdfast::pki
