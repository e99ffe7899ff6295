// The users of this machine. A lookup can block on a directory service.
#pragma once
#include <sys/types.h>
#include <string>
#include <vector>
#include "base/error.h"

namespace holdfast {

struct User {
  uid_t uid = 0;
  gid_t gid = 0;
  std::vector<gid_t> groups;
  std::string name, home, shell;
};
Result<User> find_user(const std::string& name);
// Returns "uid N" for an unknown user.
std::string user_name(uid_t uid);

}  // namespace holdfast
