// Access control for application keys.
//
// The list value `Access` applies to its key and to all descendants that have no closer `Access`:
//   "user:postgres=rw"  "group:dba=r"  "*=r"
// Without any `Access`, all users can read and only administrators can write. The same applies to the
// cluster's own keys. Administrators (root and the group holdfast-admin) have all rights, and only they can
// set `Access`.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

inline constexpr std::string_view access_name = "Access";

// The client, as the socket credentials identify it.
struct Asker {
  bool administrator = false;
  std::string user;
  std::vector<std::string> groups;
  bool elsewhere = false;  // on another node
};

bool may_read(const Tree& tree, std::string_view key, const Asker& who);
// Returns true if every user may read the key.
bool is_public(const Tree& tree, std::string_view key);

// Read access before an update. Old values stay protected even if the same update removes the protection.
class AccessBefore {
 public:
  // `after` is the tree after the update that `notices` describe.
  AccessBefore(const Tree& after, const std::vector<ChangeNotice>& notices);
  bool may_read(std::string_view key, const Asker& who) const;

 private:
  const Tree& after_;
  std::map<std::string, Value, std::less<>> changed_;  // the old `Access`; has no kind if there was none
};

// Maximum number of preconditions in a transaction of a non-administrator.
inline constexpr int expectations_max = 4096;

// Fails with `permission` if `who` lacks a right, `invalid_argument` for a malformed `Access`, and `full` for
// too many preconditions. Adds the consulted `Access` values as preconditions, so that a concurrent
// revocation takes effect.
Status hold_to_access(const Tree& tree, const Asker& who, Transaction* transaction);

// Refuses the requests that only administrators may make. Transactions are checked key by key instead.
Status check_permission(const api::Request& request, const Asker& asker);

}  // namespace holdfast::core
