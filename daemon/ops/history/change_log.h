// The history of configuration changes.
#pragma once
#include <string>
#include "holdfast/api_json.h"
#include "holdfast/client.h"

namespace holdfast::ops {

constexpr uint32_t log_limit_max = 10000;

struct LogOptions {
  std::string key;
  uint64_t after = 0, before = 0;
  uint32_t limit = 20;
  bool applications = false;
};

struct ChangeLog {
  api::History history;  // newest first
  api::Status status;
  // Returns the name of the node that proposed the update, or an empty string.
  std::string origin(const tree::PastUpdate& update) const;
};

Result<ChangeLog> read_change_log(client::Client& client, const LogOptions& options);
client::Json to_json(const ChangeLog& log);

}  // namespace holdfast::ops
