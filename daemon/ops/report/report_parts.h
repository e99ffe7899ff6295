// Collects the parts of one node's report, each in its own file. A missing part is listed with its reason. A
// stopped holdfastd is not an error.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"
#include "ops/session/output.h"

namespace holdfast::ops {

// Removes secrets from everything that it stores.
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

// Stores the answers of holdfastd, or the error in `client`.
void collect_from_service(Result<client::Client> client, Collection& parts);
// Collects the state of this machine. If `around` is not 0, adds the journal around that time.
void collect_here(Context& context, int64_t around, Collection& parts);

}  // namespace holdfast::ops
