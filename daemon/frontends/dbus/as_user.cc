#include "frontends/dbus/as_user.h"

#include <grp.h>
#include <pwd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/service.h"

namespace holdfast::dbus {
namespace {

constexpr gid_t no_group = 65534;
constexpr size_t groups_max = 1024;

struct User {
  std::string name;
  gid_t group = no_group;
  std::vector<gid_t> groups;
};

User look_up(uid_t id) {
  char buffer[16384];
  passwd entry, *found = nullptr;
  if (getpwuid_r(id, &entry, buffer, sizeof buffer, &found) != 0 || found == nullptr)
    return {"uid " + std::to_string(id), no_group, {}};
  User out{found->pw_name, found->pw_gid, std::vector<gid_t>(groups_max)};
  int count = groups_max;
  if (getgrouplist(found->pw_name, found->pw_gid, out.groups.data(), &count) < 0) count = 0;
  out.groups.resize(static_cast<size_t>(count));
  return out;
}

}  // namespace

// The functions of the C library change all threads of a process. Only the effective ids, which is what the
// other end of a socket sees: a user must not be able to send signals to this process.
Status become(uid_t id) {
  if (id == geteuid()) return {};
  const User user = look_up(id);
  if (syscall(SYS_setgroups, user.groups.size(), user.groups.data()) != 0 ||
      syscall(SYS_setresgid, -1, user.group, -1) != 0 || syscall(SYS_setresuid, -1, id, -1) != 0)
    return fail(ErrorCode::internal, "cannot ask the cluster service as " + user.name, errno,
                "holdfast-dbus has to run as root");
  return {};
}

std::string user_name(uid_t user) {
  return look_up(user).name;
}

Result<api::Response> ask_as(uid_t user, const std::string& program, const api::Request& request,
                             Duration timeout) {
  HOLDFAST_CHECK(become(user));
  HOLDFAST_TRY(auto service, client::Client::connect(client::default_socket(), timeout, program));
  return service.call(request, timeout);
}

Result<std::string> run_as(uid_t user, const std::string& program, const Operation& operation) {
  HOLDFAST_CHECK(become(user));
  ops::Context context{.socket = client::default_socket(),
                       .program = program,
                       .out = std::cerr,
                       .err = std::cerr,
                       .in = std::cin,
                       .environment = ops::real_environment()};
  if (const char* config = getenv("HOLDFAST_CONFIG")) context.config_path = config;
  HOLDFAST_TRY(auto service, ops::connect(context));
  return operation(context, service);
}

}  // namespace holdfast::dbus
