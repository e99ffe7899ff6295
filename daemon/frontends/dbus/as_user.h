// Asks the cluster service as the user who called on D-Bus. The service sees that user at the other end of
// its socket, so its own access control decides, key by key, and this process is no way around it.
#pragma once

#include <sys/types.h>

#include <string>

#include "base/error.h"
#include "base/process/users.h"
#include "base/time/time.h"
#include "holdfast/client.h"
#include "ops/session/context.h"
#include "proto/api.pb.h"

namespace holdfast::dbus {

// Gives the calling thread, and no other, the rights of `user`, with the groups of the user database. Blocks.
Status become(uid_t user);

// Connects as `user`, and waits for the answer. Blocks, and the calling thread keeps the user's rights: it
// must have no other work afterwards. `program` names the caller in causes. Errors: those of client::Client,
// and of the service.
Result<api::Response> ask_as(uid_t user, const std::string& program, const api::Request& request,
                             Duration timeout);

// Returns a cheap request that holdfastd answers only for a user who may change the cluster.
api::Request access_probe();

using Operation = std::function<Result<std::string>(const ops::Context&, client::Client&)>;
// Like ask_as(), for a function of the operations library.
Result<std::string> run_as(uid_t user, const std::string& program, const Operation& operation);

}  // namespace holdfast::dbus
