// Resource type network-name: the name that clients use for a group, kept in the domain name system by
// dynamic updates. The service takes back what no resource stands for any more
// (daemon/service/host/name_keeper.h).
#include <unistd.h>

#include <cerrno>
#include <map>
#include <tuple>

#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/registration.h"
#include "netaddr/names/update.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::names {
namespace {

// Records vanish when somebody edits the zone or old ones are scavenged.
constexpr Duration look_again = Duration::seconds(30);
constexpr Duration try_again = Duration::seconds(15);
constexpr Duration preflight_limit = Duration::seconds(4);

struct Settings : Registration {
  std::string resource;
  bool require_dns = false;
  Duration limit;

  static Result<Settings> read(const sdk::Context& context) {
    Settings s;
    HOLDFAST_TRY(s.records.name, context.required("Name"));
    if (!is_host_name(s.records.name))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use Name '{}': expected a host name with its domain", s.records.name),
                  0, "Write for example db.example.com");
    HOLDFAST_TRY(s.records.ttl_s, context.number("TimeToLive", 60, 0, 604800));
    HOLDFAST_TRY(s.records.reverse, context.boolean("ReverseRecords", true));
    s.records.server = context.text("DnsServer");
    s.records.zone = context.text("DnsZone");
    for (const auto& word : {s.records.server, s.records.zone})
      if (word.find_first_of("\n;") != std::string::npos)
        return fail(
            ErrorCode::invalid_argument,
            fmt::format("Cannot use '{}' as DnsServer or DnsZone: the name has invalid characters", word));
    s.key_file = context.text("KeyFile");
    s.resource = context.resource();
    s.hosts_file = context.text("HostsFile");
    if (!s.hosts_file.empty() && !s.hosts_file.starts_with("/"))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use HostsFile '{}': expected an absolute path", s.hosts_file), 0,
                  "Write for example /etc/hosts");
    HOLDFAST_TRY(s.require_dns, context.boolean("RequireDNS", false));
    HOLDFAST_TRY(s.limit, context.milliseconds("UpdateTimeout", 10000, 100, 600000));
    for (const auto& text : context.all_provided("Address", "ip-address")) {
      HOLDFAST_TRY(auto address, netaddr::Address::parse(text));
      s.records.addresses.push_back(address);
    }
    return s;
  }
};

class NetworkName : public sdk::Instance {
 public:
  static Result<std::unique_ptr<NetworkName>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context).transform([](auto&&) {}));
    return std::unique_ptr<NetworkName>(new NetworkName(host));
  }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(Settings settings, Settings::read(context));
    if (settings.records.addresses.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot start '{}': it depends on no ip-address", context.resource()), 0,
                  "Add a virtual IP of the group to Dependencies");
    if (!settings.hosts_file.empty())
      RETURN_IF_ERROR(put_into_hosts(settings.hosts_file, settings.resource, settings.records));
    auto told = tell(settings, host_.pending("Registering " + settings.records.name + "."));
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    if (!told && settings.require_dns) return fail(told.error());
    settings_ = settings;
    problem_.clear();
    record_result(told);
    return told ? settings.records.name + " is registered." : "";
  }

  // Follows the addresses that are online. Changed properties wait for the next start.
  Status review(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings configured, Settings::read(context));
    const auto& addresses = configured.records.addresses;
    if (!addresses.empty() && addresses != settings_.records.addresses && host_.lease_valid()) {
      settings_.records.addresses = addresses;
      record_result(tell(settings_, [this] { return !host_.cancelled(); }));
    }
    RETURN_IF_ERROR(is_alive());
    if (configured.require_dns && !problem_.empty())
      return fail(ErrorCode::unreachable, "RequireDNS is set, and the name is not registered");
    return {};
  }

  static Result<std::string> preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    if (!settings.key_file.empty() && access(settings.key_file.c_str(), R_OK) != 0)
      return fail(ErrorCode::not_found,
                  fmt::format("the key {} for the DNS server is missing", settings.key_file), errno,
                  sdk::how_to_copy(settings.key_file));
    RETURN_IF_ERROR(sdk::installed(context, "nsupdate", "nsupdate"));
    const Status answers = answers_updates(settings);
    if (!answers && settings.require_dns) return fail(answers.error());
    return answers ? "" : answers.error().text();
  }

  // Records and entries stay: the addresses that they name go where the group goes.
  Result<sdk::Ended> offline() override { return sdk::Ended{}; }
  Result<sdk::Ended> terminate() override { return sdk::Ended{}; }

  Status looks_alive() override { return {}; }

  // A name server that is down does not block the caller who knows the address: no failure.
  Status is_alive() override {
    // One that may not act must not take the name back from its next owner.
    if (uptime_now() < next_look_ || !host_.lease_valid()) return {};
    const KeepWaiting keep_waiting = [this] { return !host_.cancelled(); };
    if (problem_.empty() && run(settings_, forward_question(settings_.records), keep_waiting)) {
      next_look_ = uptime_now() + look_again;
      return {};
    }
    const Status registered = tell(settings_, keep_waiting);
    if (registered)
      host_.warn(
          fmt::format("Registered {} again, because the DNS server had different records. If this repeats, "
                      "find the other program that updates the name",
                      settings_.records.name));
    record_result(registered);
    return {};
  }

 private:
  explicit NetworkName(sdk::Host host) : host_(host) {}

  // holdfastd corrects the hosts file and withdraws old records by the published values.
  void record_result(const Status& registered) {
    next_look_ = uptime_now() + (registered ? look_again : try_again);
    if (registered) {
      problem_.clear();
    } else if (problem_.empty()) {
      problem_ = fmt::format("{} is not registered: {}", settings_.records.name, registered.error().text());
      host_.warn(fmt::format("{}; trying again every {} s", problem_, try_again.ms() / 1000));
    }
    host_.publish_if_set("Warning", problem_);
    for (const auto& item : settings_.to_published()) {
      const size_t equals = item.find('=');
      host_.publish(item.substr(0, equals).c_str(), item.substr(equals + 1));
    }
  }

  Status tell(const Settings& settings, const KeepWaiting& keep_waiting) {
    RETURN_IF_ERROR(run(settings, forward_update(settings.records), keep_waiting));
    if (!settings.records.reverse) return {};
    for (const auto& address : settings.records.addresses)
      if (auto done = run(settings, reverse_update(settings.records, address), keep_waiting); !done)
        host_.warn(fmt::format("Cannot update the reverse record of {}, ignoring: {}", address.to_string(),
                               done.error().text()));
    return {};
  }

  // Each server and key once for all names: a preflight has a process of its own, and one time limit for all.
  static Status answers_updates(const Settings& settings) {
    static std::map<std::tuple<std::string, std::string, std::string>, bool> asked;
    const Records& records = settings.records;
    const std::string zone =
        records.zone.empty() ? records.name.substr(records.name.find('.') + 1) : records.zone;
    const auto [answer, fresh] = asked.try_emplace({records.server, zone, settings.key_file});
    if (fresh)
      answer->second =
          tell_server(empty_update(records), settings.key_file, preflight_limit, zone, {}).has_value();
    if (answer->second) return {};
    return fail(ErrorCode::unreachable,
                fmt::format("the DNS server accepts no update of {} from this node", zone), 0,
                fmt::format("Check whether the server is unreachable or refuses the key: nsupdate -d{}",
                            (settings.key_file.empty() ? "" : " -k " + shell_word(settings.key_file))));
  }

  static Status run(const Settings& settings, const std::string& script, const KeepWaiting& keep_waiting) {
    return tell_server(script, settings.key_file, settings.limit, settings.records.name, keep_waiting);
  }

  sdk::Host host_;
  Settings settings_;
  Instant next_look_;
  std::string problem_;  // why the name is not registered
};

}  // namespace
}  // namespace holdfast::names

HOLDFAST_PLUGIN(holdfast::names::NetworkName, "network-name", "Registers a name in DNS", 0)
