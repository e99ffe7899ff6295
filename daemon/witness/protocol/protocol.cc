#include "witness/protocol/protocol.h"

#include <openssl/err.h>

#include "base/bytes.h"
#include "pki/openssl.h"

namespace holdfast::witness {
namespace {

using DigestPtr = std::unique_ptr<EVP_MD_CTX, pki::OpensslDeleter<EVP_MD_CTX_free>>;

// The prefix makes the signature useless for any other purpose.
std::string endorsed_text(const std::string& fingerprint) {
  return "holdfast witness " + fingerprint;
}

}  // namespace

void omit_zeros(Reply* reply) {
  std::string kept;
  for (size_t at = 0; at < reply->data().size(); at += block_bytes) {
    const auto block = std::string_view(reply->data()).substr(at, block_bytes);
    const size_t length = block.find_last_not_of('\0') + 1;  // npos + 1 is 0
    reply->add_block_lengths(static_cast<uint32_t>(length));
    kept += block.substr(0, length);
  }
  reply->set_data(std::move(kept));
}

Status restore_zeros(Reply* reply) {
  const auto invalid = [] { return fail(ErrorCode::corrupt, "the reply has invalid block lengths"); };
  const auto blocks = static_cast<size_t>(reply->block_lengths_size());
  if (blocks > transfer_bytes_max / block_bytes) return invalid();
  std::string_view kept = reply->data();
  std::string whole;
  whole.reserve(blocks * block_bytes);
  for (const uint32_t length : reply->block_lengths()) {
    if (length > std::min(block_bytes, kept.size())) return invalid();
    whole.append(kept.substr(0, length)).append(block_bytes - length, '\0');
    kept.remove_prefix(length);
  }
  if (!kept.empty()) return invalid();
  reply->set_data(std::move(whole));
  reply->clear_block_lengths();
  return {};
}

Status check_trusted(const std::string& certificate_pem, const Trust& trust) {
  RETURN_IF_ERROR(pki::check_signed_by(certificate_pem, trust.authority_pem()));
  if (is_in(pki::fingerprint(certificate_pem), trust.revoked()))
    return fail(ErrorCode::permission, "the certificate of this node was revoked");
  return {};
}

Result<Endorsement> endorse(const pki::KeyPair& node, const std::string& fingerprint) {
  const auto key = pki::parse_private_key(node.private_key_pem);
  const DigestPtr digest(EVP_MD_CTX_new());
  const std::string text = endorsed_text(fingerprint);
  size_t size = key ? static_cast<size_t>(EVP_PKEY_get_size(key.get())) : 0;
  std::string signature(size, '\0');
  if (!key || !digest || EVP_DigestSignInit(digest.get(), nullptr, EVP_sha256(), nullptr, key.get()) != 1 ||
      EVP_DigestSign(digest.get(), as_u8(signature), &size, as_u8(text), text.size()) != 1)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot sign with the key of this node: {}", pki::openssl_error()));
  Endorsement endorsement;
  endorsement.set_certificate_pem(node.certificate_pem);
  endorsement.set_signature(signature.substr(0, size));
  return endorsement;
}

Result<pki::NodeIdentity> endorser_of(const Endorsement& endorsement, const std::string& fingerprint,
                                      const std::string& authority_pem) {
  const auto certificate = pki::parse_certificate(endorsement.certificate_pem());
  const DigestPtr digest(EVP_MD_CTX_new());
  const std::string text = endorsed_text(fingerprint), &signature = endorsement.signature();
  if (!certificate || !digest ||
      EVP_DigestVerifyInit(digest.get(), nullptr, EVP_sha256(), nullptr,
                           X509_get0_pubkey(certificate.get())) != 1 ||
      EVP_DigestVerify(digest.get(), as_u8(signature), signature.size(), as_u8(text), text.size()) != 1) {
    ERR_clear_error();
    return fail(ErrorCode::permission, "no node has signed the key of the witness");
  }
  RETURN_IF_ERROR(pki::check_signed_by(endorsement.certificate_pem(), authority_pem));
  return pki::read_identity(endorsement.certificate_pem());
}

}  // namespace holdfast::witness
