#include "ops/history/events.h"
#include <algorithm>
#include <nlohmann/json.hpp>
#include "ops/history/event_kinds.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::ops {

Result<api::Subscribe> select_events(const std::vector<std::string>& kinds, bool with_history) {
  api::Subscribe selection;
  selection.set_history(with_history);
  for (const auto& kind : kinds) {
    if (std::ranges::count(event_kinds(), kind, &EventKind::name) == 0)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot select events: '{}' is not an event kind", kind), 0,
                  "List the kinds with: holdfast events --kinds");
    selection.add_kinds(kind);
  }
  return selection;
}

Status read_events(client::Client& client, const api::Subscribe& selection, bool follow,
                   const std::function<bool(const api::Event&)>& consume) {
  if (follow) {
    RETURN_IF_ERROR(client.subscribe(selection, service_timeout));
    return client.for_each_event(consume);
  }
  HOLDFAST_TRY(const auto events, client.past_events(selection, service_timeout));
  for (const auto& event : events)
    if (!consume(event)) break;
  return {};
}

std::string json_line(const api::Event& event) {
  return to_json(event).dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace holdfast::ops
