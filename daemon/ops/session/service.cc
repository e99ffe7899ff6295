#include "ops/session/service.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "base/text/pasted.h"
#include "holdfast/elsewhere.h"
#include "model/properties/property.h"
#include "model/properties/secret_text.h"
#include "ops/session/output.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

std::string next_step_of(const Error& error) {
  if (!error.hint.empty()) return error.hint;
  if (error.code == ErrorCode::no_quorum) return "Check the quorum with: holdfast quorum status";
  if (error.code == ErrorCode::internal)
    return "If this happens again, collect the data for a bug report with: holdfast report";
  return {};
}

// Blanks can be significant in a secret, in free text, and in a parameter that only its plug-in knows.
std::string typed_value(const std::string& name, const std::string& value) {
  const bool is_known = std::ranges::count(core::all_properties(), name, &core::Property::name) != 0;
  if (!is_known || core::is_secret_name(name) || name == "Description") return value;
  std::string trimmed = trim_pasted(value);
  return trimmed.ends_with('\\') ? value : trimmed;  // A command line can end with an escaped blank.
}

}  // namespace

int report(Context& context, const Error& error, int exit_code) {
  const std::string hint = next_step_of(error), message = core::without_secrets_in(error.message);
  if (context.json) {
    keep_exact(context.err);
    print_json(context.err, Json{{"error", std::string(to_string(error.code))},
                                 {"message", message},
                                 {"errno", error.os_errno},
                                 {"hint", hint},
                                 {"exit_code", exit_code}});
    return exit_code;
  }
  Error plain = error;
  plain.message = message;
  plain.hint.clear();
  context.err << "holdfast: " << in_one_line(plain.text()) << "\n";
  if (!hint.empty()) context.err << "  next: " << in_one_line(hint) << "\n";
  return exit_code;
}

void print_warning(Context& context, const std::string& text) {
  const std::string shown = core::without_secrets_in(text);
  if (context.json)
    context.err << Json{{"warning", shown}}.dump(-1, ' ', false, Json::error_handler_t::replace) << "\n";
  else
    context.err << "holdfast: Warning: " << in_one_line(shown) << "\n";
}

int confirm(Context& context, const std::string& question) {
  if (context.yes) return exit_ok;
  if (!context.interactive)
    return report(context,
                  {ErrorCode::invalid_argument, 0,
                   fmt::format("{}. Cannot ask for confirmation without a terminal", question),
                   "Repeat the command with --yes"},
                  exit_usage);
  context.err << fmt::format("{}. Continue? [y/N] ", in_one_line(core::without_secrets_in(question)))
              << std::flush;
  std::string answer;
  std::getline(context.in, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return exit_ok;
  return report(context, {ErrorCode::cancelled, 0, "Cancelled: nothing was changed", ""});
}

std::string socket_here(const Context& context) {
  if (!context.socket.empty()) return context.socket;
  // Another runtime folder in the configuration means another socket; without a readable file, the usual one.
  if (!getenv("HOLDFAST_SOCKET"))
    if (auto config = load_node_config(context.config_path)) return config->socket_path();
  return client::default_socket();
}

namespace {

Result<client::Client> connect_here(const Context& context) {
  return client::Client::connect(socket_here(context), service_timeout, context.program);
}

// Returns the cause while systemd has queued the start of the local holdfastd behind other units.
std::optional<Error> wait_at_boot(const Context& context) {
  if (!context.socket.empty() || !context.node.empty() || context.config_path != default_config_path ||
      !context.environment.has_systemd || !context.environment.has_systemd())
    return std::nullopt;
  const auto jobs =
      context.environment.run({"systemctl", "list-jobs", "--no-legend", "--full"}, Duration::seconds(3));
  bool is_queued = false;
  std::vector<std::string> running;
  std::istringstream words(jobs.exit_code == 0 ? jobs.output : "");
  for (std::string number, unit, type, state; words >> number >> unit >> type >> state;) {
    is_queued = is_queued || (unit == "holdfastd.service" && type == "start" && state == "waiting");
    if (state == "running") running.push_back(unit);
  }
  if (!is_queued) return std::nullopt;
  for (const auto& unit : running)
    if (is_in(unit, core::Names{"open-iscsi.service", "iscsi.service", "nvmf-autoconnect.service"}))
      return Error{ErrorCode::unreachable, 0,
                   fmt::format("holdfastd has not started yet: {} waits for the array", unit),
                   "Check the array and its network. holdfastd starts when that unit finishes or gives up, "
                   "and repeats the logins"};
  return Error{ErrorCode::unreachable, 0,
               with_reason("holdfastd has not started yet",
                           running.empty() ? "" : "systemd waits for " + join(running)),
               "Show the progress of the boot with: systemctl list-jobs"};
}

void say_who_answers(Context& context, const std::string& node, const std::string& why) {
  if (std::exchange(context.answered_elsewhere, node) == node) return;
  const std::string text = fmt::format("The local holdfastd is unavailable; using node {}: {}", node, why);
  if (context.json)
    context.err << Json{{"node", node}, {"notice", text}}.dump(-1, ' ', false, Json::error_handler_t::replace)
                << "\n";
  else
    context.err << "holdfast: " << in_one_line(text) << "\n";
}

}  // namespace

Result<client::Client> connect(Context& context, Whom whom) {
  if (whom == Whom::here || !context.socket.empty()) return connect_here(context);
  const client::Wish wish{context.config_path, context.node, whom == Whom::member};
  std::string why;
  auto client = client::connect_anywhere(wish, service_timeout, context.program, &why);
  if (client && context.node.empty() && !client->node().empty())
    say_who_answers(context, client->node(), wait_at_boot(context).value_or(Error{.message = why}).message);
  return client;
}

std::string own_name(const Context& context, const api::Status& status) {
  if (context.node.empty() && context.answered_elsewhere.empty()) return status.node_name();
  auto config = load_node_config(context.config_path);
  return config ? config->node_name : status.node_name();
}

int exit_code_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::unreachable:
    case ErrorCode::connection_lost:
      return exit_unreachable;
    case ErrorCode::timeout:
      return exit_timeout;
    default:
      return exit_failed;
  }
}

int report_service(Context& context, const Error& error) {
  if (error.code != ErrorCode::unreachable) return report(context, error, exit_code_of(error));
  // The service does not start without a valid configuration.
  const auto config = load_node_config(context.config_path);
  if (!config && config.error().code == ErrorCode::invalid_argument)
    return report(context, config.error(), exit_unreachable);
  if (!config && config.error().code == ErrorCode::not_found && context.socket.empty())
    return report(context,
                  {error.code, 0,
                   fmt::format("This host is not part of a cluster: {} does not exist", context.config_path),
                   "Create a cluster, or add this host to a cluster, with: holdfast setup HOST HOST..."},
                  exit_unreachable);
  if (const auto waiting = wait_at_boot(context)) return report(context, *waiting, exit_unreachable);
  return report(context, error, exit_unreachable);
}

Result<std::vector<api::Property>> parse_properties(const std::vector<std::string>& given,
                                                    const std::vector<std::string>& unset) {
  std::vector<api::Property> out;
  for (const auto& text : given) {
    auto equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse '{}': expected Name=Value", text), 0,
                  "Write for example RestartThreshold=3, PreferredOwners=n1,n2 or 'CommandLine=/usr/bin/app "
                  "--port 80'");
    out.emplace_back().set_name(text.substr(0, equals));
    out.back().set_value(typed_value(out.back().name(), text.substr(equals + 1)));
  }
  for (const auto& name : unset) {
    out.emplace_back().set_name(name);
    out.back().set_unset(true);
  }
  return out;
}

client::Json command_json(const std::string& object, const api::Response& response) {
  return {{"done", true},
          {"object", object},
          {"message", response.message()},
          {"text", response.text()},
          {"sequence", response.sequence()}};
}

int run_command(Context& context, api::Command command, bool waits, const std::string& done,
                const Remark& where) {
  auto client = connect(context);
  if (!client) return report_service(context, client.error());
  if (waits) command.set_wait_ms(context.wait_seconds * 1000);
  if (waits && !context.json)
    client->on_progress([&](const std::string& text) {
      context.err << in_one_line(text) << "\n" << std::flush;
    });
  auto response = client->command(command, service_timeout);
  if (!response) {
    Error error = response.error();
    // What the service refuses is no matter of reaching it, even when a device behind it does not answer.
    bool answered = client->descriptor() >= 0;
    if (error.code == ErrorCode::timeout && error.hint.empty())
      error.hint = "The operation may still finish. Check it with: holdfast cluster status";
    return report(context, error,
                  answered && error.code != ErrorCode::timeout ? exit_failed : exit_code_of(error));
  }
  if (context.json) {
    print_json(context.out, command_json(command.object(), *response));
    return exit_ok;
  }
  bool asked_only = waits && context.wait_seconds == 0;
  context.out << in_one_line(core::without_secrets_in(done));
  if (asked_only) context.out << " (requested, without waiting for the result)";
  // A node that was stopped may have been the one that answered; then it has been said all the same.
  if (where && !asked_only)
    if (const auto remark = where(*client)) context.out << in_one_line(*remark);
  context.out << "\n";
  if (!response->message().empty())
    context.out << "  " << in_one_line(core::without_secrets_in(response->message())) << "\n";
  return exit_ok;
}

std::string published(const api::ResourceStatus& resource, const std::string& name) {
  return published_value(resource.published(), name);
}

}  // namespace holdfast::ops
