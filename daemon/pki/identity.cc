// Reading certificates, and the files that a node has.
#include <openssl/err.h>

#include <algorithm>
#include <charconv>

#include "base/io/read_file.h"
#include "build_config.h"
#include "pki/certificate_life.h"
#include "pki/openssl.h"
#include "pki/pki.h"

namespace holdfast::pki {
namespace {

// The only entry of this kind, or empty: a name with two would be read differently by different readers.
std::string only_entry(X509_NAME* name, int nid) {
  int index = X509_NAME_get_index_by_NID(name, nid, -1);
  if (index < 0 || X509_NAME_get_index_by_NID(name, nid, index) >= 0) return {};
  unsigned char* utf8 = nullptr;
  int size = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, index)));
  if (size < 0) return {};
  std::string out(reinterpret_cast<char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  return out.find('\0') == std::string::npos ? out : std::string();
}

int64_t to_unix(const ASN1_TIME* time) {
  tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? static_cast<int64_t>(timegm(&parts)) : 0;
}

}  // namespace

Result<Credentials> load_credentials(const std::string& tls_dir) {
  Credentials out;
  for (auto [name, to] : {std::pair{"/authority.pem", &out.authority_pem},
                          {"/node.key", &out.own.private_key_pem},
                          {"/node.pem", &out.own.certificate_pem}}) {
    // Behind the key since the first renewal: key_file_text().
    if (const X509Ptr renewed = parse_certificate(out.own.private_key_pem)) {
      out.own.certificate_pem = certificate_to_pem(renewed.get());
      break;
    }
    auto text = read_file(tls_dir + name);
    if (!text && text.error().code == ErrorCode::not_found)
      text.error().hint =
          "Restore the file from a backup. On a new node, run 'holdfast cluster create' or 'holdfast cluster "
          "join'";
    if (!text) return fail(text.error());
    *to = std::move(*text);
  }
  return out;
}

std::string key_file_text(const KeyPair& own) {
  return own.private_key_pem + own.certificate_pem;
}

Result<CertificateValidity> validity_of(const std::string& certificate_pem) {
  const X509Ptr certificate = parse_certificate(certificate_pem);
  if (!certificate) return fail(ErrorCode::invalid_argument, "the data is not a certificate in PEM format");
  return CertificateValidity{to_unix(X509_get0_notBefore(certificate.get())) + backdated.ms() / 1000,
                             to_unix(X509_get0_notAfter(certificate.get()))};
}

int64_t renewal_due_unix(const CertificateValidity& certificate, Duration longest) {
  const int64_t own = certificate.expires_unix - certificate.issued_unix;
  return certificate.issued_unix + std::min(longest.ms() / 1000, own) * 2 / 3;
}

Result<NodeIdentity> read_identity(const std::string& certificate_pem) {
  X509Ptr certificate = parse_certificate(certificate_pem);
  if (!certificate) return fail(ErrorCode::invalid_argument, "the data is not a certificate in PEM format");
  X509_NAME* subject = X509_get_subject_name(certificate.get());
  NodeIdentity out;
  out.cluster_id = only_entry(subject, NID_organizationName);
  out.node_name = only_entry(subject, NID_commonName);
  out.fingerprint = fingerprint_of(certificate.get());
  out.not_after_unix = to_unix(X509_get0_notAfter(certificate.get()));
  std::string unit = only_entry(subject, NID_organizationalUnitName);
  static constexpr std::string_view prefix = "node-";
  if (unit.compare(0, prefix.size(), prefix) == 0) {
    const char* end = unit.data() + unit.size();
    auto [rest, error] = std::from_chars(unit.data() + prefix.size(), end, out.node.value);
    if (error != std::errc{} || rest != end || out.node.value > nodes_max) out.node = {};
  }
  if (out.cluster_id.empty() || out.node_name.empty() || out.node.is_none())
    return fail(ErrorCode::invalid_argument, "the certificate does not identify a Holdfast node");
  return out;
}

std::string fingerprint(const std::string& certificate_pem) {
  X509Ptr certificate = parse_certificate(certificate_pem);
  return certificate ? fingerprint_of(certificate.get()) : std::string();
}

std::vector<std::string> certificates_in(const std::string& pem) {
  std::vector<std::string> out;
  for (const auto& certificate : parse_certificates(pem))
    out.push_back(certificate_to_pem(certificate.get()));
  return out;
}

Status check_signed_by(const std::string& certificate_pem, const std::string& authority_pem) {
  const X509Ptr leaf = parse_certificate(certificate_pem);
  const auto roots = parse_certificates(authority_pem);
  if (!leaf || roots.empty())
    return fail(ErrorCode::invalid_argument, "the node certificate or the CA certificate is malformed");
  X509StorePtr store(X509_STORE_new());
  X509StoreCtxPtr context(X509_STORE_CTX_new());
  const auto add = [&](const X509Ptr& root) { return X509_STORE_add_cert(store.get(), root.get()) == 1; };
  if (!store || !context || !std::all_of(roots.begin(), roots.end(), add) ||
      X509_STORE_CTX_init(context.get(), store.get(), leaf.get(), nullptr) != 1)
    return fail(ErrorCode::internal,
                fmt::format("OpenSSL cannot verify the certificate: {}", openssl_error()));
  X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_NO_CHECK_TIME);
  if (X509_verify_cert(context.get()) == 1) return {};
  int why = X509_STORE_CTX_get_error(context.get());
  ERR_clear_error();
  return fail(ErrorCode::permission,
              fmt::format("the certificate was not issued by the CA of this cluster: {}",
                          X509_verify_cert_error_string(why)));
}

Status check_matches_key(const std::string& certificate_pem, const std::string& private_key_pem) {
  X509Ptr leaf = parse_certificate(certificate_pem);
  EvpKeyPtr key = parse_private_key(private_key_pem);
  bool ok = leaf && key && X509_check_private_key(leaf.get(), key.get()) == 1;
  ERR_clear_error();
  if (!ok) return fail(ErrorCode::invalid_argument, "the private key does not match the certificate");
  return {};
}

Status check_credentials(const Credentials& credentials, const std::string& tls_dir) {
  const auto wrong = [&](const char* file, const Error& error) {
    return fail(error.code, fmt::format("Cannot use {}{}: {}", tls_dir, file, error.message), 0,
                "Restore the file from a backup, or join this node again as described in " HOLDFAST_DOC_DIR
                "/guides/replace-a-node.md");
  };
  const std::string &own = credentials.own.certificate_pem, &authority = credentials.authority_pem;
  if (fingerprint(authority).empty())
    return wrong("/authority.pem",
                 {ErrorCode::invalid_argument, 0, "the data is not a certificate in PEM format", ""});
  if (auto identity = read_identity(own); !identity) return wrong("/node.pem", identity.error());
  if (auto issued = check_signed_by(own, authority); !issued) return wrong("/node.pem", issued.error());
  if (auto fits = check_matches_key(own, credentials.own.private_key_pem); !fits)
    return wrong("/node.key", fits.error());
  return {};
}

}  // namespace holdfast::pki
