// Talking to the service from a verb.
#pragma once

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

constexpr Duration service_timeout = Duration::seconds(10);

// Which service will do.
enum class Whom {
  member,   // one that is in the cluster, if any can be reached: this node's first, then the others'
  anybody,  // this node's also when it is not in the cluster: it knows why
  here,     // this node's alone: the matter is this machine
};
// Root gets another node when this one's service cannot help, and is told on stderr. --socket: only that one.
Result<client::Client> connect(Context& context, Whom whom = Whom::member);
// Where the service of this machine listens.
std::string socket_here(const Context& context);
// The name of this node, whoever answered with `status`.
std::string own_name(const Context& context, const api::Status& status);
// The right exit code of an error that came through the client.
int exit_code_of(const Error& error);
int report_service(Context& context, const Error& error);
// Prints one line to stderr, which is a JSON object with --json.
void print_warning(Context& context, const std::string& text);

// "Name=Value" to properties; the value may hold anything, also '='. Lists stay text ("a,b"): the service
// knows which properties are lists.
Result<std::vector<api::Property>> parse_properties(const std::vector<std::string>& given,
                                                    const std::vector<std::string>& unset = {});

// The --json output of a command that succeeded.
client::Json command_json(const std::string& object, const api::Response& response);

// What the service adds to the words for a person.
using Remark = std::function<Result<std::string>(client::Client&)>;
// Sends it, waits for its effect up to --wait when `waits`, prints `done` (or JSON). `where` is asked when
// the effect was waited for.
int run_command(Context& context, api::Command command, bool waits, const std::string& done,
                const Remark& where = {});

// Returns a value that an online resource publishes, or an empty string.
std::string published(const api::ResourceStatus& resource, const std::string& name);

}  // namespace holdfast::ops
