// Names and tokens of witnesses, and any request of a client that has no token.
#include "target.h"
#include "witness/client/names.h"
#include "witness/server/clusters.h"

using namespace holdfast;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(fuzz::as_text(data, size));
  if (const auto name = witness::OutsideName::parse(text))
    HOLDFAST_ASSERT(text.find_first_of(", @") == std::string::npos);
  if (const auto token = witness::Token::parse(text))
    HOLDFAST_ASSERT(witness::Token::parse(token->text())->secret == token->secret);

  witness::Request request;
  if (!request.ParseFromString(text)) return 0;
  static const std::string id(36, 'a');
  static const auto ca = pki::create_authority("test", id, 1).value();
  static const auto node = pki::issue_node(ca, "n1", NodeId{1}, id, 1).value();
  HOLDFAST_ASSERT(!witness::endorser_of(request.cluster().endorsement(), "pin", ca.certificate_pem));
  witness::Clusters clusters({.directory = "/nonexistent"});
  witness::Session session{.id = 1, .certificate_pem = node.certificate_pem};
  const ErrorCode code = error_code_from(clusters.handle(session, request, Instant{1}).error());
  HOLDFAST_ASSERT((code == ErrorCode::permission || code == ErrorCode::not_found) && !session.cluster);
  return 0;
}

std::vector<std::string> holdfast::fuzz::seeds() {
  const std::string name = "witness://[2001:db8::1]:7422/" + std::string(32, 'a');
  return {name, witness::Token{name, "secret"}.text(),
          witness::request_of(witness::Request::JOIN).SerializeAsString(),
          witness::request_of(witness::Request::TOKEN).SerializeAsString()};
}
