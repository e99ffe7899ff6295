#include "frontends/cli/setup/host_shell.h"

#include <sys/utsname.h>

#include <future>

#include "ops/session/remote.h"

namespace holdfast::setup {
namespace {

constexpr Duration script_timeout = Duration::seconds(1860);  // The lock, the script and a margin.
constexpr size_t script_output_max = 16 << 20;

// Collects the output, so that a closed connection cannot kill the script with SIGPIPE.
constexpr const char* script_wrapper = R"sh(
[ "$(id -u)" = 0 ] || { echo 'the login is not root'; exit 255; }
export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
lock=/run/holdfast-setup.lock
(umask 077; : >>$lock)
output=$(flock -o $lock timeout -v -k 10 900 sh -c "$1" 2>&1)
status=$?
printf '%s\n' "$output"
[ $status = 0 ])sh";

bool is_this_machine(const std::string& host) {
  utsname system{};
  uname(&system);
  const std::string name = system.nodename;
  return host == name || host == name.substr(0, name.find('.'));
}

Result<Host> inspect_host(ops::Context& context, const Options& options, const std::string& name) {
  const int64_t begin_ms = context.environment.unix_time() * 1000;
  HOLDFAST_TRY(const auto outcome, run_on_host(context, options, name, facts_script(options.portals)));
  if (outcome.exit_code != 0) {
    const std::string output = trim(outcome.output);
    return fail(ErrorCode::io,
                fmt::format("Cannot inspect {}: {}", name, output.substr(output.rfind('\n') + 1)), 0,
                "Run there: holdfast host check");
  }
  HOLDFAST_TRY(Host host, parse_facts(name, outcome.output));
  // A slow answer must not count as a clock difference.
  const int64_t end_ms = std::max<int64_t>(begin_ms, context.environment.unix_time() * 1000);
  host.clock_ahead_ms = host.facts.time_ms - std::clamp(host.facts.time_ms, begin_ms, end_ms);
  return host;
}

}  // namespace

Result<ProgramOutcome> run_on_host(ops::Context& context, const Options& options, const std::string& host,
                                   const std::string& script, const std::string& input) {
  std::vector<std::string> command{"setsid", "--fork", "--wait", "sh", "-c", script_wrapper, "sh", script};
  if (!is_this_machine(host) || !context.environment.is_root()) {
    // ssh uses the first value of an option. A terminal would echo the secrets in the input.
    std::vector<std::string> ssh{"StrictHostKeyChecking=yes", "RequestTTY=no"};
    ssh.insert(ssh.end(), options.ssh.begin(), options.ssh.end());
    ssh.emplace_back("User=root");
    command = ops::Remote(context, ssh).command(host, command);
  }
  std::string output;
  const OutputSink collect = [&](std::string_view part) {
    if (output.size() < script_output_max) output += part;
  };
  const auto outcome = run_program(command, script_timeout, {}, {.input = input, .on_output = collect});
  if (outcome && outcome->exit_code != ops::ssh_failed) return ProgramOutcome{outcome->exit_code, output};
  // Only the last line is from ssh. Earlier lines can contain a token.
  const auto lines = split(trim(output), '\n');
  const std::string cause = !outcome ? outcome.error().message : lines.empty() ? "ssh failed" : lines.back();
  return fail(
      ErrorCode::unreachable, fmt::format("Cannot run a command on {}: {}", host, cause), 0,
      fmt::format("Make sure that this works without a prompt, and repeat setup: ssh root@{} true", host));
}

Result<Hosts> inspect_hosts(ops::Context& context, const Options& options) {
  std::vector<std::future<Result<Host>>> answers;
  for (const auto& name : options.hosts)
    answers.push_back(
        std::async(std::launch::async, [&, name] { return inspect_host(context, options, name); }));
  Hosts hosts;
  for (auto& answer : answers) {
    HOLDFAST_TRY(Host host, answer.get());
    hosts.push_back(std::move(host));
  }
  return hosts;
}

}  // namespace holdfast::setup
