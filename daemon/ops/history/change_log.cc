#include "ops/history/change_log.h"
#include <nlohmann/json.hpp>
#include "model/configuration/past.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::ops {

std::string ChangeLog::origin(const tree::PastUpdate& update) const {
  return update.origin() == 0 ? "" : node_name(status, update.origin());
}

Result<ChangeLog> read_change_log(client::Client& client, const LogOptions& options) {
  api::HistoryRequest wanted;
  wanted.set_prefix(options.key);
  wanted.set_after(options.after);
  wanted.set_before(options.before);
  wanted.set_limit(options.limit);
  wanted.set_applications(options.applications);
  ChangeLog log;
  HOLDFAST_TRY(log.history, client.history(wanted, service_timeout));
  HOLDFAST_TRY(log.status, client.overview(service_timeout));
  return log;
}

Json to_json(const ChangeLog& log) {
  Json out = Json::array();
  for (const auto& update : log.history.updates()) {
    Json changes = Json::array();
    for (const auto& change : update.changes()) changes.push_back(to_json(change));
    out.push_back({{"sequence", update.sequence()},
                   {"wall_time_ms", update.wall_time_ms()},
                   {"node", log.origin(update)},
                   {"cause", update.cause()},
                   {"changes", std::move(changes)}});
    if (const auto gap = core::gap_of(update))
      out.back()["gap"] = {{"first", gap->first()}, {"last", gap->last()}};
  }
  return out;
}

}  // namespace holdfast::ops
