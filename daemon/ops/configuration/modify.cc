#include "ops/configuration/modify.h"

#include <algorithm>

#include "base/time/clock.h"
#include "model/configuration/expected.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::ops {

Result<api::Response> read_then_write(client::Client& client, const std::string& root,
                                      const std::function<Result<api::Response>(const core::Tree&)>& write) {
  constexpr Duration pause = Duration::milliseconds(20);  // The other update may not have reached this node.
  // The time counts from the first conflict, because `write` may wait for the user.
  for (Instant until = Instant::infinite();; sleep_for(pause)) {
    HOLDFAST_TRY(const core::Tree read, read_database(client, root));
    auto response = write(read);
    if (response || response.error().code != ErrorCode::conflict || uptime_now() >= until) return response;
    until = std::min(until, uptime_now() + service_timeout);
  }
}

Result<api::Response> modify(client::Client& client, const std::string& root,
                             const std::function<Result<api::Command>(const core::Tree&)>& derive) {
  return read_then_write(client, root, [&](const core::Tree& read) -> Result<api::Response> {
    HOLDFAST_TRY(api::Command command, derive(read));
    core::expect_replaced_values(read, &command);
    return client.command(command, service_timeout);
  });
}

}  // namespace holdfast::ops
