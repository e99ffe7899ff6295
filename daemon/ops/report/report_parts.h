// The parts of a report about one node, each in a file of its own. None has to be there: what could not be
// had is noted with the reason, and a stopped service is the usual case, not an error.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"
#include "ops/session/output.h"

namespace holdfast::ops {

// Takes secrets out of what it stores.
class Collection {
 public:
  Collection(const Context& context, std::string folder) : context_(context), folder_(std::move(folder)) {}

  void text(const std::string& name, const std::string& content);
  void json(const std::string& name, Json content);
  void missing(const std::string& name, const std::string& why);
  void file(const std::string& name, const std::string& path);
  void program(const std::string& name, const std::vector<std::string>& argv);

  const std::vector<std::string>& stored() const { return stored_; }
  const std::vector<std::pair<std::string, std::string>>& missing() const { return missing_; }

 private:
  void store(const std::string& name, const std::string& content);

  const Context& context_;
  std::string folder_;
  std::vector<std::string> stored_;
  std::vector<std::pair<std::string, std::string>> missing_;
};

// What the service of a node says of the cluster; `client`: or why there is none.
void collect_from_service(Result<client::Client> client, Collection& parts);
// Everything about this machine. `around`: the time of a failover, with the whole journal of which; 0: none.
void collect_here(Context& context, int64_t around, Collection& parts);

}  // namespace holdfast::ops
