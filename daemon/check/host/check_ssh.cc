// Implements `holdfast cluster check --ssh`. Each machine inspects itself through the administrator's ssh,
// and they test the cluster port with each other.
#include <algorithm>
#include <future>

#include "base/system/distribution.h"
#include "base/text/plain_name.h"
#include "base/time/clock.h"
#include "check/host/check_host.h"
#include "config/node_config.h"

namespace holdfast::ops {
namespace {

constexpr Duration look_limit = Duration::seconds(90);

// Rejects a name that ssh would read as an option.
bool is_machine(const std::string& name) {
  return !name.empty() && name.front() != '-' && is_alphanumeric(name, ".-_@:");
}

// Splits the comma-separated lists.
std::vector<std::string> each_machine(const std::vector<std::string>& given) {
  std::vector<std::string> out;
  for (const auto& text : given) {
    for (auto& name : split(text + ",", ',')) out.push_back(name);
  }
  return out;
}

// Fills in why the host gave no answer, and the remedy.
void explain(const ProgramResult& result, CheckedHost* host) {
  std::string said = result.output.substr(0, result.output.find_last_not_of("\r\n") + 1);
  said = said.substr(said.rfind('\n') + 1);
  if (result.exit_code == 127 && said.empty()) {
    host->trouble = "ssh is not installed on the local machine";
    host->remedy = "Run: " + install_command("ssh");
  } else if (result.exit_code == 127) {
    host->trouble = "Holdfast is not installed on the machine";
    host->remedy = "Copy the package to the machine, then run: " + distribution_value("install-holdfast");
  } else if (result.exit_code == 2) {
    host->trouble = "The installed release does not support 'holdfast host check'";
    host->remedy = release_hint();
  } else if (result.exit_code == 255) {
    host->trouble = fmt::format("Cannot reach the machine by ssh: {}", said);
    host->remedy =
        fmt::format("Set up ssh without a prompt: ssh-copy-id {}; ssh {} true", host->name, host->name);
  } else {
    host->trouble = fmt::format("'holdfast host check' gave no result on the machine: {}", said);
    host->remedy = fmt::format("Try it as root: ssh {} holdfast host check", host->name);
  }
}

CheckedHost ask(const Context& c, const std::string& name, const std::string& more, Duration limit) {
  CheckedHost out;
  out.name = name;
  const ProgramResult result = c.environment.run({"ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10",
                                                  "--", name, "holdfast host check --json" + more},
                                                 limit);
  auto facts = read_host_facts(result.output);
  if (!facts) {
    explain(result, &out);
    return out;
  }
  out.facts = std::move(*facts);
  out.clock_ahead_ms = out.facts.time_ms - c.environment.unix_time() * 1000;
  return out;
}

// Builds the --peer arguments. The values come from other machines and reach a shell, so only plain names and
// addresses are passed.
std::string peers_of(size_t i, const std::vector<CheckedHost>& hosts) {
  std::string out;
  for (const CommonNetwork& network : shared_networks(hosts))
    for (size_t other = 0; other < hosts.size(); ++other) {
      const HostFacts& facts = hosts[other].facts;
      if (other == i || network.own[i] == nullptr || network.own[other] == nullptr ||
          !facts.cluster.empty() || !facts.port_error.empty() || !is_plain_name(facts.name) ||
          !check_ip_address(network.own[other]->address))
        continue;
      out += " --peer " + facts.name + "=" + network.own[other]->address;
    }
  return out;
}

// Runs on all machines at once. `slowest` is the longest login so far, for which the others must wait.
void let_them_meet(const Context& c, Duration slowest, std::vector<CheckedHost>* hosts) {
  const int64_t seconds = std::clamp<int64_t>(3 + 2 * slowest.ms() / 1000, 5, 60);
  std::vector<std::future<CheckedHost>> asked(hosts->size());
  for (size_t i = 0; i < hosts->size(); ++i) {
    const CheckedHost& host = (*hosts)[i];
    const std::string peers = peers_of(i, *hosts);
    if (!host.trouble.empty() || !host.facts.cluster.empty() || peers.empty()) continue;
    asked[i] = std::async(std::launch::async, [&c, name = host.name, peers, seconds] {
      return ask(c, name, " --seconds " + std::to_string(seconds) + peers,
                 look_limit + Duration::seconds(seconds));
    });
  }
  for (size_t i = 0; i < hosts->size(); ++i) {
    if (!asked[i].valid()) continue;
    const CheckedHost again = asked[i].get();
    (*hosts)[i].facts.peers = again.facts.peers;
    (*hosts)[i].trouble = again.trouble;
    (*hosts)[i].remedy = again.remedy;
  }
}

}  // namespace

int check_by_ssh(Context& c, const CheckOptions& o) {
  const std::vector<std::string> names = each_machine(o.ssh);
  for (const auto& name : names)
    if (!is_machine(name))
      return report(
          c,
          {ErrorCode::invalid_argument, 0, fmt::format("Cannot use '{}' as a host name for ssh", name),
           "Separate the names with commas: --ssh n1,root@n2,10.0.1.3"},
          exit_usage);
  const Instant begun = uptime_now();
  std::vector<std::future<CheckedHost>> asked;
  for (const auto& name : names)
    asked.push_back(std::async(std::launch::async, [&c, &name] { return ask(c, name, "", look_limit); }));
  std::vector<CheckedHost> hosts;
  for (auto& answer : asked) hosts.push_back(answer.get());
  let_them_meet(c, uptime_now() - begun, &hosts);
  return show_check(c, validate_hosts(hosts), "Machines for a cluster", o.html);
}

}  // namespace holdfast::ops
