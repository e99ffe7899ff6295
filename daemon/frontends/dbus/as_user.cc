#include "frontends/dbus/as_user.h"

#include <grp.h>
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

}  // namespace

// The functions of the C library change all threads of a process. Only the effective ids, which is what the
// other end of a socket sees: a user must not be able to send signals to this process.
Status become(uid_t id) {
  if (id == geteuid()) return {};
  const User user = find_user(user_name(id)).value_or(User{id, no_group, {}, user_name(id)});
  if (syscall(SYS_setgroups, user.groups.size(), user.groups.data()) != 0 ||
      syscall(SYS_setresgid, -1, user.gid, -1) != 0 || syscall(SYS_setresuid, -1, id, -1) != 0)
    return fail(ErrorCode::internal, fmt::format("Cannot connect to holdfastd as user {}", user.name), errno,
                "Run holdfast-dbus as root");
  return {};
}

Result<api::Response> ask_as(uid_t user, const std::string& program, const api::Request& request,
                             Duration timeout) {
  RETURN_IF_ERROR(become(user));
  HOLDFAST_TRY(auto service, client::Client::connect(client::default_socket(), timeout, program));
  return service.call(request, timeout);
}

api::Request access_probe() {
  api::Request request;
  request.mutable_history()->set_limit(1);
  return request;
}

Result<std::string> run_as(uid_t user, const std::string& program, const Operation& operation) {
  RETURN_IF_ERROR(become(user));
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
