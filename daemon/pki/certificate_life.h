// The validity period of a node certificate, its renewal time, and its storage with the private key.
#pragma once

#include <cstdint>
#include <string>

#include "base/time/time.h"
#include "pki/pki.h"

namespace holdfast::pki {

// A certificate is valid from this long before its creation, because the clocks of nodes may differ, and a
// clock without a battery may be behind.
constexpr Duration backdated = Duration::seconds(86400);

struct CertificateValidity {
  int64_t issued_unix = 0, expires_unix = 0;
};
// Returns `invalid_argument` if the text is not a certificate.
Result<CertificateValidity> validity_of(const std::string& certificate_pem);
// Renewal is due after two thirds of the validity period, or of `longest` if that is shorter.
int64_t renewal_due_unix(const CertificateValidity& certificate, Duration longest);

// Like sign_csr() in pki.h, for a lifetime that need not be whole days.
Result<std::string> sign_csr(const KeyPair& authority, const std::string& csr_pem,
                             const std::string& node_name, NodeId node, const std::string& cluster_id,
                             Duration lifetime);

// Returns the content of node.key after a renewal: the key, followed by the certificate. One file can be
// replaced atomically, so the two always match. node.pem is only a copy for administrators. `own` must be a
// new pair, because a loaded key may already include its certificate.
std::string key_file_text(const KeyPair& own);

}  // namespace holdfast::pki
