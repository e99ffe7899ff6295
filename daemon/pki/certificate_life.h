// How long the certificate of a node lives, when it is due for renewal, and how it is kept with its key.
#pragma once

#include <cstdint>
#include <string>

#include "base/time/time.h"
#include "pki/pki.h"

namespace holdfast::pki {

// Clocks of nodes may differ, and a battery-less clock may be behind: certificates are valid from so long
// before they are made.
constexpr Duration backdated = Duration::seconds(86400);

struct CertificateLife {
  int64_t issued_unix = 0, ends_unix = 0;
};
// invalid_argument: it is no certificate.
Result<CertificateLife> life_of(const std::string& certificate_pem);
// After two thirds of its life, or of `longest` if that is shorter.
int64_t renewal_due_unix(const CertificateLife& certificate, Duration longest);

// As sign_csr() of pki.h, for a life that need not be days.
Result<std::string> sign_csr(const KeyPair& authority, const std::string& csr_pem,
                             const std::string& node_name, NodeId node, const std::string& cluster_id,
                             Duration life);

// What node.key holds since the first renewal: the certificate behind its key. One file is replaced as a
// whole, so there is never one of them without the other. node.pem is a copy for people. `own` is new: a key
// that was loaded may have its certificate behind it already.
std::string key_file_text(const KeyPair& own);

}  // namespace holdfast::pki
