// Who may read and change the keys of applications.
//
// The value `Access` of a key, a list, holds for it and for everything below it, up to a key that has its
// own:
//   "user:postgres=rw"  "group:dba=r"  "*=r"
// Where no key above has one, everybody may read and only administrators may change. Administrators (root and
// the group holdfast-admin) may do everything, and only they set `Access`. The keys of the cluster itself can
// be read by everybody and changed by administrators.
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
  // `after`: the tree with the update, which the notices tell.
  AccessBefore(const Tree& after, const std::vector<ChangeNotice>& notices);
  bool may_read(std::string_view key, const Asker& who) const;

 private:
  const Tree& after_;
  std::map<std::string, Value, std::less<>> changed_;  // `Access` as it was; without a kind: there was none
};

// Maximum number of preconditions in a transaction of a non-administrator.
inline constexpr int expectations_max = 4096;

// permission when `who` may not do all of it; invalid_argument for an `Access` that cannot be understood;
// full when it expects too much. What the answer relied on becomes a precondition, so that rights that are
// being taken away do not count any more.
Status hold_to_access(const Tree& tree, const Asker& who, Transaction* transaction);

// Refuses the requests that only administrators may make. Transactions are checked key by key instead.
Status check_permission(const api::Request& request, const Asker& asker);

}  // namespace holdfast::core
