// Reads the events of the cluster.
#pragma once
#include <functional>
#include <string>
#include <vector>
#include "holdfast/client.h"

namespace holdfast::ops {

// Returns a subscription to these kinds of events, or to all kinds if `kinds` is empty.
Result<api::Subscribe> select_events(const std::vector<std::string>& kinds, bool with_history);
// Passes events to `consume` until it returns false. Without `follow`, also returns after the history.
// The connection cannot be used for anything else afterwards.
Status read_events(client::Client& client, const api::Subscribe& selection, bool follow,
                   const std::function<bool(const api::Event&)>& consume);
std::string json_line(const api::Event& event);

}  // namespace holdfast::ops
