#include "ops/session/remote.h"

#include <nlohmann/json.hpp>

#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "ops/session/follow.h"
#include "ops/session/output.h"

namespace holdfast::ops {
namespace {

constexpr const char* answer_mark = "-- holdfast --\n";
constexpr Duration check_limit = Duration::seconds(30);

Error without_way(const std::string& node, const std::string& what) {
  return {ErrorCode::unreachable, 0,
          fmt::format("Cannot reach node {} by ssh: {}", node, in_one_line(cut(what, 300))),
          fmt::format("Use --ssh User=NAME or ~/.ssh/config until this works without a prompt: ssh -o "
                      "BatchMode=yes {} true",
                      node)};
}

ProgramResult run_with_input(const std::vector<std::string>& words, Duration limit,
                             const std::string& input) {
  ProgramResult result;
  const ProgramEnd end = run_to(
      words, limit, [&](std::string_view part) { result.output.append(part); }, input);
  if (end.late) return {ssh_failed, "the command timed out"};
  result.exit_code = end.exit_code;
  return result;
}

}  // namespace

std::vector<std::string> Remote::command(const std::string& node,
                                         const std::vector<std::string>& words) const {
  // ssh uses the first value of an option. BatchMode comes first because no user can answer a prompt.
  std::vector<std::string> out{"ssh", "-o", "BatchMode=yes"};
  for (const auto& option : options_) out.insert(out.end(), {"-o", option});
  for (const char* option :
       {"ConnectTimeout=10", "ServerAliveInterval=15", "ServerAliveCountMax=4", "LogLevel=ERROR"})
    out.insert(out.end(), {"-o", option});
  std::string line;
  for (const auto& word : words) append_item(line, " ", shell_word(word));
  out.insert(out.end(), {"--", node, line});
  return out;
}

Result<std::string> Remote::ask(const std::string& node, const std::string& script, Duration limit,
                                const std::string& input) const {
  const std::string marked = std::string("printf '%s\\n' '-- holdfast --'; ") + script;
  const auto words = command(node, {"sh", "-c", marked});
  const ProgramResult done =
      input.empty() ? context_.environment.run(words, limit) : run_with_input(words, limit, input);
  if (done.exit_code == 127 && done.output.empty())
    return fail(ErrorCode::not_found, "Cannot reach other nodes: ssh is not installed", 0,
                "Install it with: " + install_command("ssh"));
  const size_t mark = done.output.find(answer_mark);
  if (done.exit_code == ssh_failed || mark == std::string::npos)
    return fail(without_way(node, trim(done.output)));
  std::string answer = done.output.substr(mark + std::string(answer_mark).size());
  if (done.exit_code != 0)
    return fail(ErrorCode::io,
                fmt::format("Cannot run a command on node {}: {}", node, in_one_line(cut(trim(answer), 300))),
                0, "Check that you can log in to that node with ssh");
  return answer;
}

Status Remote::check(const std::string& node, const std::string& cluster_id) const {
  HOLDFAST_TRY(const auto answer,
               ask(node, "holdfast --json cluster status 2>/dev/null || true", check_limit));
  const Json status = Json::parse(answer, nullptr, false);
  const auto text = [&](const char* name) {
    return status.is_object() && status.contains(name) && status[name].is_string()
               ? status[name].get<std::string>()
               : std::string();
  };
  if (text("cluster_id") == cluster_id && text("node_name") == node) return {};
  return fail(ErrorCode::conflict,
              fmt::format("Cannot reach node {}: ssh connects to another machine, and {}", node,
                          text("node_name").empty()
                              ? "no holdfastd of this cluster answers there"
                              : fmt::format("node {} answers there", in_one_line(text("node_name")))),
              0, fmt::format("Add the right address to ~/.ssh/config: Host {}, HostName ADDRESS", node));
}

}  // namespace holdfast::ops
