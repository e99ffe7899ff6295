// Reads the database, derives a change from it, and writes that change without losing a concurrent one.
#pragma once

#include <functional>
#include <string>

#include "holdfast/client.h"
#include "model/database/tree.h"

namespace holdfast::ops {

// Calls `write` with the keys at and below `root`. While `write` fails with `conflict`, reads the keys and
// calls it again, for up to service_timeout.
Result<api::Response> read_then_write(client::Client& client, const std::string& root,
                                      const std::function<Result<api::Response>(const core::Tree&)>& write);

// Like read_then_write(), for one command. The command commits only if the values that it replaces are still
// those that `derive` saw. `derive` can name further values with core::expect_value().
Result<api::Response> modify(client::Client& client, const std::string& root,
                             const std::function<Result<api::Command>(const core::Tree&)>& derive);

}  // namespace holdfast::ops
