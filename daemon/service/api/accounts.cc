#include "service/api/accounts.h"

#include <grp.h>

#include <utility>

#include "base/process/users.h"

namespace holdfast {
namespace {

constexpr const char* administrators = "holdfast-admin";
constexpr size_t buffer_bytes = 1 << 20;  // groups of a directory have thousands of members

Account account_of(uid_t uid, const std::vector<gid_t>& ids) {
  Account out;
  out.user = user_name(uid);
  std::vector<char> buffer(buffer_bytes);
  group entry, *found = nullptr;
  for (gid_t id : ids)
    if (getgrgid_r(id, &entry, buffer.data(), buffer.size(), &found) == 0 && found)
      out.groups.emplace_back(found->gr_name);
  out.administrator = is_in(administrators, out.groups);
  // Also who became a member since it logged in.
  if (!out.administrator && getgrnam_r(administrators, &entry, buffer.data(), buffer.size(), &found) == 0 &&
      found)
    for (char** member = found->gr_mem; member && *member; ++member)
      out.administrator = out.administrator || out.user == *member;
  return out;
}

}  // namespace

void Accounts::look_up(const ucred& who, std::vector<gid_t> groups, std::function<void(Account)> found) {
  if (who.uid == 0) return found({"root", {}, true});
  groups.push_back(who.gid);
  pool_.post(std::to_string(who.uid),
             [results = results_, uid = who.uid, groups = std::move(groups), found = std::move(found)] {
               results.post([found, account = account_of(uid, groups)] { found(account); });
             });
}

}  // namespace holdfast
