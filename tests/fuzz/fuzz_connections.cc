// The lists of client connections that another node sends.
#include <sys/socket.h>

#include "input.h"
#include "service/tickle/connection_exchange.h"
#include "target.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace holdfast;
  size_t sent = 0;
  ConnectionExchange exchange([&](NodeId, const std::string&) { ++sent; });
  const Status received = exchange.receive(NodeId{2}, std::string(fuzz::as_text(data, size)));
  HOLDFAST_ASSERT(sent <= 1);
  HOLDFAST_ASSERT(exchange.stored_count() <= (received ? size / 8 : 0));
  return 0;
}

namespace holdfast::fuzz {

std::vector<std::string> seeds() {
  std::vector<std::string> out;
  ConnectionExchange exchange([&](NodeId, const std::string& payload) { out.push_back(payload); });
  const netaddr::Address v4{AF_INET, {10, 0, 0, 1}}, v6{AF_INET6, {0xfd, 1}};
  exchange.share({{v4, {{v4, 40000, 5432}, {v4, 40001, 5432}}}, {v6, {{v6, 700, 2049}}}});
  exchange.connected(NodeId{2});
  HOLDFAST_ASSERT(exchange.receive(NodeId{2}, std::string(out.front())).has_value());
  return out;
}

}  // namespace holdfast::fuzz
