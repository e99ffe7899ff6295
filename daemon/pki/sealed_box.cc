#include "pki/sealed_box.h"

#include <openssl/hmac.h>

#include <algorithm>
#include <sstream>

#include "base/bytes.h"
#include "pki/openssl.h"
#include "pki/pki.h"

namespace holdfast::pki {
namespace {

// magic 8 | version 2 | zero 2 | name of the key 8 | nonce 12 | what is sealed | tag 16
constexpr char magic[] = "HFSEALED";
constexpr uint16_t format_version = 1;
constexpr size_t name_at = 12, name_bytes = 8, nonce_at = name_at + name_bytes, nonce_bytes = 12,
                 content_at = nonce_at + nonce_bytes, tag_bytes = 16;
static_assert(content_at + tag_bytes == box_overhead_bytes);
constexpr size_t content_bytes_max = 1 << 30;  // OpenSSL counts in int
constexpr size_t key_digits = 64;

using CipherPtr = std::unique_ptr<EVP_CIPHER_CTX, OpensslDeleter<EVP_CIPHER_CTX_free>>;

std::string keyed_hash(const std::string& key, const std::string& bytes) {
  unsigned char out[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_u8(bytes), bytes.size(), out, &size);
  return {reinterpret_cast<char*>(out), size};
}

std::string from_hex(const std::string& digits) {
  std::string out;
  for (size_t i = 0; i + 1 < digits.size(); i += 2)
    out += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
  return out;
}

std::string shown(const std::string& name) {
  return to_hex(as_u8(name), name.size());
}

// One pass over everything; `out` has room for as many bytes as `in`. The header is part of what is sealed.
bool run(EVP_CIPHER_CTX* cipher, bool seals, const std::string& key, const uint8_t* header, const uint8_t* in,
         size_t size, uint8_t* out) {
  int done = 0;
  return EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, as_u8(key), header + nonce_at, seals) == 1 &&
         EVP_CipherUpdate(cipher, nullptr, &done, header, nonce_at) == 1 &&
         (size == 0 || EVP_CipherUpdate(cipher, out, &done, in, static_cast<int>(size)) == 1);
}

}  // namespace

bool is_box(const std::string& bytes) {
  return bytes.compare(0, 8, magic, 8) == 0;
}

std::string box_key_name(const std::string& bytes) {
  return is_box(bytes) && bytes.size() >= box_overhead_bytes ? shown(bytes.substr(name_at, name_bytes)) : "";
}

std::string make_box_key() {
  return random_token_secret() + "\n";
}

Result<BoxKeys> BoxKeys::parse(const std::string& text) {
  BoxKeys out;
  std::istringstream in(text);
  int number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    while (!line.empty() && isspace(static_cast<unsigned char>(line.back()))) line.pop_back();
    if (line.empty() || line[0] == '#') continue;
    if (line.size() != key_digits ||
        !std::all_of(line.begin(), line.end(), [](unsigned char c) { return isxdigit(c); }))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("line {} is not a key of 64 hexadecimal digits", number), 0,
                  "Copy the file from another node. If the cluster has no key yet, generate one with: "
                  "openssl rand -hex 32");
    // Each use has a key of its own.
    const std::string secret = from_hex(line);
    out.keys_.push_back({shown(keyed_hash(secret, "holdfast sealed box: name").substr(0, name_bytes)),
                         keyed_hash(secret, "holdfast sealed box: encryption"),
                         keyed_hash(secret, "holdfast sealed box: nonces")});
  }
  if (out.empty())
    return fail(ErrorCode::invalid_argument, "the file contains no key", 0,
                "Copy the file from another node. If the cluster has no key yet, generate one with: openssl "
                "rand -hex 32");
  return out;
}

Result<std::string> BoxKeys::seal(const std::string& bytes) const {
  if (keys_.empty())
    return fail(ErrorCode::not_found, "this node has no checkpoint key to encrypt the data with", 0,
                "Copy /etc/holdfast/tls/checkpoint.key from another node");
  if (bytes.size() > content_bytes_max)
    return fail(ErrorCode::full, "the data exceeds the encryption limit of 1 GiB");
  const Key& key = keys_.front();
  std::string out(bytes.size() + box_overhead_bytes, '\0');
  out.replace(0, 8, magic, 8);
  put_le(as_u8(out) + 8, format_version, 2);
  out.replace(name_at, name_bytes, from_hex(key.name));
  out.replace(nonce_at, nonce_bytes, keyed_hash(key.nonces, bytes), 0, nonce_bytes);
  const CipherPtr cipher(EVP_CIPHER_CTX_new());
  uint8_t* const content = as_u8(out) + content_at;
  uint8_t* const tag = content + bytes.size();
  int rest = 0;
  if (!cipher || !run(cipher.get(), true, key.encryption, as_u8(out), as_u8(bytes), bytes.size(), content) ||
      EVP_CipherFinal_ex(cipher.get(), tag, &rest) != 1 ||
      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, tag_bytes, tag) != 1)
    return fail(ErrorCode::internal, fmt::format("OpenSSL cannot encrypt the data: {}", openssl_error()));
  return out;
}

Result<std::string> BoxKeys::open(const std::string& box) const {
  const char* restore_hint = "Restore the data from an earlier version or from a backup";
  if (!is_box(box))
    return fail(ErrorCode::corrupt,
                "Cannot decrypt checkpointed files or the CA key: the encrypted data has no valid header", 0,
                restore_hint);
  if (box.size() < box_overhead_bytes || box.size() > content_bytes_max + box_overhead_bytes)
    return fail(ErrorCode::corrupt,
                fmt::format("Cannot decrypt checkpointed files or the CA key: the encrypted data has an "
                            "invalid size of {} bytes",
                            box.size()),
                0, restore_hint);
  if (const uint64_t version = get_le(as_u8(box) + 8, 2); version != format_version)
    return fail(ErrorCode::version,
                fmt::format("the data is encrypted in format {}, but this release reads only format {}",
                            version, format_version),
                0, "Upgrade Holdfast on this node");
  const std::string name = box_key_name(box);
  const auto key =
      std::find_if(keys_.begin(), keys_.end(), [&](const Key& candidate) { return candidate.name == name; });
  if (key == keys_.end()) {
    std::string known;
    for (const auto& one : keys_) append_item(known, ", ", one.name);
    return fail(
        ErrorCode::not_found,
        fmt::format(
            "the data is encrypted with key {}, which is not in checkpoint.key on this node; keys found: {}",
            name, known.empty() ? "none" : known),
        0, "Copy /etc/holdfast/tls/checkpoint.key from another node");
  }
  std::string out(box.size() - box_overhead_bytes, '\0');
  std::string tag = box.substr(box.size() - tag_bytes);
  const CipherPtr cipher(EVP_CIPHER_CTX_new());
  uint8_t none[tag_bytes];
  int rest = 0;
  if (!cipher ||
      !run(cipher.get(), false, key->encryption, as_u8(box), as_u8(box) + content_at, out.size(), as_u8(out)))
    return fail(ErrorCode::internal, fmt::format("OpenSSL cannot decrypt the data: {}", openssl_error()));
  if (EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, tag_bytes, tag.data()) != 1 ||
      EVP_CipherFinal_ex(cipher.get(), none, &rest) != 1) {
    (void)openssl_error();  // there is none: the tag is simply another
    return fail(
        ErrorCode::corrupt,
        "Cannot decrypt checkpointed files or the CA key: the encrypted data is damaged or was modified", 0,
        restore_hint);
  }
  return out;
}

}  // namespace holdfast::pki
