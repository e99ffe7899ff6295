#include "base/process/users.h"
#include <grp.h>
#include <pwd.h>
#include "base/text/utf8.h"

namespace holdfast {
namespace {

constexpr size_t entry_bytes_max = 16384;

}  // namespace

Result<User> find_user(const std::string& name) {
  passwd entry{}, *found = nullptr;
  std::vector<char> buffer(entry_bytes_max);
  const int error = getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found == nullptr)
    return fail(ErrorCode::not_found, fmt::format("user '{}' does not exist on this node", name), error,
                "Create the user with the same id on every possible owner");
  std::vector<gid_t> groups(1024);
  int count = static_cast<int>(groups.size());
  if (getgrouplist(name.c_str(), entry.pw_gid, groups.data(), &count) >= 0)
    groups.resize(count);
  else if (count <= std::ssize(groups))
    return fail(ErrorCode::io, "Cannot list the groups of user '" + name + "'", 0,
                "Check the user with: id USER");
  return User{entry.pw_uid, entry.pw_gid, groups, entry.pw_name, entry.pw_dir, entry.pw_shell};
}

std::string user_name(uid_t uid) {
  std::vector<char> buffer(entry_bytes_max);
  passwd entry, *found = nullptr;
  if (getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found) == 0 && found)
    return to_utf8(found->pw_name);
  return "uid " + std::to_string(uid);
}

}  // namespace holdfast
