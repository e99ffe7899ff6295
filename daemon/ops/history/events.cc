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
  RETURN_IF_ERROR(client.subscribe(selection, service_timeout));
  // The history is complete when the stream falls silent.
  const Duration timeout = follow ? Duration::seconds(3600) : Duration::milliseconds(300);
  while (true) {
    const auto event = client.next_event(timeout);
    if (!event && event.error().code != ErrorCode::timeout) return fail(event.error());
    if (event ? !consume(*event) : !follow) return {};
  }
}

std::string json_line(const api::Event& event) {
  return to_json(event).dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace holdfast::ops
