// Finds the groups and resources that a command must be checked against.
//
// For a single command, each query scans the tree. A batch would repeat these scans for thousands of
// commands, so it builds an index first. Both ways lead to the same plan.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core {

class ObjectLookup {
 public:
  // `tree` must outlive this object.
  explicit ObjectLookup(const Tree& tree) : tree_(tree) {}

  // Builds the index. From then on, call update() after each change of the tree.
  void begin_batch();
  void update(const Transaction& applied);
  bool in_batch() const { return in_batch_; }

  // Returns the groups that may depend on `group`. The caller must still compare them.
  std::vector<std::string> maybe_after_group(const std::string& group) const;

  // These return the same as the functions of the same name in model/.
  std::vector<std::string> dependents_of(const std::string& resource) const;
  std::vector<std::string> connected_with(const std::string& resource, bool providers_too = true) const;
  bool protects_from_new_resources(const std::string& group);

 private:
  void reindex(std::string_view root, const std::string& name);
  std::vector<std::string> with_term(const std::string& term) const;
  bool has_term(const std::string& term) const;

  const Tree& tree_;
  mutable std::optional<std::vector<std::string>> ordered_groups_;  // A cache, outside a batch.
  bool in_batch_ = false;
  std::set<std::pair<std::string, std::string>> index_;       // search term, object name
  std::map<std::string, std::vector<std::string>> terms_of_;  // by key
  std::map<std::string, bool> protects_;                      // results of protects_from_new_resources()
};

}  // namespace holdfast::core
