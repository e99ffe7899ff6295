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

// Who asks, by the credentials of the socket.
struct Asker {
  bool administrator = false;
  std::string user;
  std::vector<std::string> groups;
  bool elsewhere = false;  // on another node
};

bool may_read(const Tree& tree, std::string_view key, const Asker& who);
// Everybody may: what happens to it can be told to anybody.
bool is_public(const Tree& tree, std::string_view key);

// Who might read a key before an update. What was guarded then is told to nobody else, though the same update
// has taken the guard away.
class AccessBefore {
 public:
  // `after`: the tree with the update, which the notices tell.
  AccessBefore(const Tree& after, const std::vector<ChangeNotice>& notices);
  bool may_read(std::string_view key, const Asker& who) const;

 private:
  const Tree& after_;
  std::map<std::string, Value, std::less<>> changed_;  // `Access` as it was; without a kind: there was none
};

// Who is no administrator may expect so much in one transaction, which the core judges itself.
inline constexpr int expectations_max = 4096;

// permission when `who` may not do all of it; invalid_argument for an `Access` that cannot be understood;
// full when it expects too much. What the answer relied on becomes a precondition, so that rights that are
// being taken away do not count any more.
Status hold_to_access(const Tree& tree, const Asker& who, Transaction* transaction);

// Refuses the requests that only administrators may make. Transactions are checked key by key instead.
Status check_permission(const api::Request& request, const Asker& asker);

}  // namespace holdfast::core
