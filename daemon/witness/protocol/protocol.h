// Constants and certificate checks that holdfast-witness and its clients share.
#pragma once

#include <string>

#include "base/time/time.h"
#include "pki/pki.h"
#include "proto/witness.pb.h"

namespace holdfast::witness {

inline constexpr uint16_t witness_port = 7422;
inline constexpr const char* default_directory = "/var/lib/holdfast-witness";
inline constexpr const char* socket_name = "witness.sock";
inline constexpr uint64_t data_bytes = 128 << 20;  // the size of a witness
inline constexpr size_t block_bytes = 4096;
inline constexpr size_t transfer_bytes_max = 1 << 20;
inline constexpr size_t greeting_bytes_max = 16 << 10;  // a message before the client is authenticated
inline constexpr size_t message_bytes_max = transfer_bytes_max + greeting_bytes_max;
inline constexpr Duration token_lifetime = Duration::seconds(3600);

inline Request request_of(Request::Kind kind) {
  Request request;
  request.set_kind(kind);
  return request;
}

// These convert the reply of READ to the reply of READ_SPARSE, and back. The data consists of whole blocks.
void omit_zeros(Reply* reply);
Status restore_zeros(Reply* reply);

// Fails unless `trust` admits the certificate. As between nodes, validity dates do not count.
Status check_trusted(const std::string& certificate_pem, const Trust& trust);

// `fingerprint` is that of the witness's certificate.
Result<Endorsement> endorse(const pki::KeyPair& node, const std::string& fingerprint);
Result<pki::NodeIdentity> endorser_of(const Endorsement& endorsement, const std::string& fingerprint,
                                      const std::string& authority_pem);

}  // namespace holdfast::witness
