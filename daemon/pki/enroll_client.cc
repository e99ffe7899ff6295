#include "pki/enroll_client.h"

#include "base/io/frame.h"
#include "base/time/clock.h"
#include "pki/openssl.h"
#include "pki/sealed_box.h"
#include "pki/tls_client.h"
#include "proto/transport.pb.h"

namespace holdfast::pki {
namespace {

// The authority is known only by its fingerprint.
Status check_server(const TlsClient& server, const Token& token) {
  std::string authority;
  for (const auto& certificate : server.chain())
    if (fingerprint(certificate) == token.authority_fingerprint) authority = certificate;
  if (authority.empty())
    return fail(
        ErrorCode::permission,
        fmt::format("Cannot join the cluster: the node at {} does not use the CA that the join token names",
                    server.address()),
        0, "Create a new token on a cluster node with 'holdfast node add'");
  HOLDFAST_TRY(NodeIdentity identity, server.identity(authority));
  if (identity.cluster_id != token.cluster_id)
    return fail(ErrorCode::permission,
                fmt::format("Cannot join the cluster: the node at {} belongs to another cluster, with id {}",
                            server.address(), identity.cluster_id),
                0, "Create a new token on a cluster node with: holdfast node add");
  return {};
}

Result<std::string> receive(TlsClient& server, Instant deadline) {
  std::string body(frame_prefix_bytes, '\0');
  RETURN_IF_ERROR(server.read_all(body.data(), body.size(), deadline));
  size_t size = frame_length(body);
  if (size > enroll_bytes_max)
    return fail(ErrorCode::corrupt,
                fmt::format("Cannot join the cluster: the response from {} is too long ({} bytes)",
                            server.address(), size),
                0, "Install the same release of Holdfast as on the cluster, and try again");
  body.resize(size);
  RETURN_IF_ERROR(server.read_all(body.data(), size, deadline));
  return body;
}

Result<EnrollAnswer> enroll_at(const std::string& address, const Token& token, const std::string& csr_pem,
                               Instant deadline) {
  HOLDFAST_TRY(TlsClient server, TlsClient::connect(address, enroll_alpn, nullptr, deadline));
  RETURN_IF_ERROR(check_server(server, token));
  transport::EnrollRequest request;
  request.set_node_name(token.node_name);
  request.set_node(static_cast<uint32_t>(token.node.value));
  request.set_secret(token.secret);
  request.set_csr_pem(csr_pem);
  RETURN_IF_ERROR(server.write(make_frame(request.SerializeAsString()), deadline));
  HOLDFAST_TRY(std::string body, receive(server, deadline));
  return check_enroll_answer(token, csr_pem, body);
}

// After these another address of the cluster may do better; after any other the answer is final.
bool worth_another_address(ErrorCode code) {
  return code == ErrorCode::unreachable || code == ErrorCode::timeout || code == ErrorCode::connection_lost ||
         code == ErrorCode::busy;
}

}  // namespace

Result<EnrollAnswer> check_enroll_answer(const Token& token, const std::string& csr_pem,
                                         const std::string& body) {
  transport::EnrollReply reply;
  if (!reply.ParseFromString(body))
    return fail(ErrorCode::corrupt, "Cannot join the cluster: its response is malformed", 0,
                "Install the same release of Holdfast as on the cluster, and try again");
  if (reply.error() != 0)
    return fail(error_code_from(reply.error()), fmt::format("Cannot join the cluster: {}", reply.message()));
  EnrollAnswer answer{reply.certificate_pem(), reply.authority_pem(), reply.config_text(),
                      reply.checkpoint_key()};
  if (fingerprint(answer.authority_pem) != token.authority_fingerprint)
    return fail(ErrorCode::corrupt,
                "Cannot join the cluster: the CA in its response does not match the join token", 0,
                "Create a new token on a cluster node with: holdfast node add");
  if (const Status issued = check_signed_by(answer.certificate_pem, answer.authority_pem); !issued)
    return fail("Cannot use the node certificate that the cluster sent", issued.error());
  X509Ptr leaf = parse_certificate(answer.certificate_pem);
  X509ReqPtr request = parse_request(csr_pem);
  if (!request || EVP_PKEY_eq(X509_get0_pubkey(leaf.get()), X509_REQ_get0_pubkey(request.get())) != 1)
    return fail(ErrorCode::corrupt,
                "Cannot join the cluster: the certificate in its response does not match the private key of "
                "this node",
                0, "Create a new token on a cluster node with: holdfast node add");
  if (!answer.checkpoint_key.empty() && !BoxKeys::parse(answer.checkpoint_key))
    return fail(ErrorCode::corrupt,
                "Cannot join the cluster: the checkpoint key in its response is malformed", 0,
                "Install the same release of Holdfast as on the cluster, and try again");
  return answer;
}

Result<EnrollAnswer> enroll(const Token& token, const std::string& csr_pem, Duration timeout) {
  Instant end = uptime_now() + timeout;
  Result<EnrollAnswer> result =
      fail(ErrorCode::invalid_argument, "Cannot join the cluster: the join token contains no node address", 0,
           "Create a new token on a cluster node with: holdfast node add");
  for (size_t i = 0; i < token.addresses.size(); ++i) {
    // A dead address may use up its share only, so that the last one still gets a chance.
    Instant now = uptime_now();
    Instant deadline = now + (end - now) / static_cast<int64_t>(token.addresses.size() - i);
    result = enroll_at(token.addresses[i], token, csr_pem, deadline);
    if (result || !worth_another_address(result.error().code)) return result;
  }
  return result;
}

}  // namespace holdfast::pki
