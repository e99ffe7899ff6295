// holdfast resource wait. It polls, because the copy of a mirror can outlast the longest wait of holdfastd.
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "frontends/cli/common/actions.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"
#include "ops/session/service.h"
#include "proto/published.h"

namespace holdfast::cli {

int resource_wait(Context& context, const ShowOptions& options) {
  auto client = connect(context);
  if (!client) return report_service(context, client.error());
  const Instant deadline = uptime_now() + Duration::seconds(context.wait_seconds);
  const std::string action = fmt::format("Cannot wait for resource '{}'", options.object);
  for (;; sleep_for(Duration::milliseconds(500))) {
    const auto status = client->overview(service_timeout);
    if (!status) return report_service(context, status.error());
    const auto* resource = client::find_named(status->resources(), options.object);
    if (resource == nullptr)
      return report(context, {ErrorCode::not_found, 0, action + ": it does not exist",
                              "List the resources with: holdfast resource list"});
    std::string missing = "the resource is " + resource->state_text();
    if (resource->state_text() == "Online")
      missing = core::only_copy_of({resource->published().begin(), resource->published().end()}).empty()
                    ? ""
                    : published(*resource, "Warning");
    if (missing.empty()) break;
    if (uptime_now() >= deadline)
      return report(context,
                    {ErrorCode::timeout, 0,
                     fmt::format("{} longer than {} s: {}", action, context.wait_seconds, missing),
                     "Wait longer with: holdfast --wait 6h resource wait " + shell_word(options.object)},
                    exit_timeout);
  }
  if (context.json)
    print_json(context.out, client::Json{{"done", true}, {"object", options.object}});
  else
    context.out << in_one_line(fmt::format("resource '{}' is online and complete", options.object)) << "\n";
  return exit_ok;
}

}  // namespace holdfast::cli
