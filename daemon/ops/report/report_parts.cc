#include "ops/report/report_parts.h"

#include <nlohmann/json.hpp>
#include <sstream>

#include "base/io/read_file.h"
#include "base/system/distribution.h"
#include "base/version.h"
#include "model/database/access.h"
#include "model/properties/secrets.h"
#include "ops/history/events.h"
#include "ops/session/files.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"
#include "storage/quorum/witness_survey.h"

namespace holdfast::ops {

void Collection::text(const std::string& name, const std::string& content) {
  store(name, redact(content));
}

void Collection::json(const std::string& name, Json content) {
  redact(content);
  std::ostringstream out;
  print_json(out, content);
  store(name, out.str());
}

void Collection::missing(const std::string& name, const std::string& why) {
  missing_.push_back({name, redact(why)});
}

void Collection::file(const std::string& name, const std::string& path) {
  auto content = read_file(path);
  content ? text(name, *content) : missing(name, content.error().text());
}

void Collection::program(const std::string& name, const std::vector<std::string>& argv) {
  auto result = context_.environment.run(argv, Duration::seconds(20));
  if (!result.output.empty()) text(name, result.output);
  if (result.exit_code == 127)
    missing(name, fmt::format("the program {} was not found", argv[0]));
  else if (result.exit_code != 0)
    missing(name, fmt::format("{} exited with {}{}", argv[0], result.exit_code,
                              result.output.empty() ? "" : ", but its output is included"));
}

void Collection::store(const std::string& name, const std::string& content) {
  auto written = write_new_file(folder_ + "/" + name, content, 0600);
  if (written)
    stored_.push_back(name);
  else
    missing(name, written.error().text());
}

namespace {

// The period before and after a failover that a report includes.
constexpr int64_t before_s = 900, after_s = 900;

// The recipient of a report must not see keys with restricted access.
void hide_what_is_not_public(tree::Tree* proto) {
  core::Tree tree;
  const bool known = tree.load(*proto).has_value();
  for (auto& key : *proto->mutable_keys()) {
    if (!known || !core::is_public(tree, key.path())) key.clear_values();
    for (auto& [name, value] : *key.mutable_values())
      value = core::for_everybody(tree, key.path(), name, value);
  }
}

void collect_device(Context& context, const NodeConfig& config, const std::string& file, Collection& parts) {
  auto q = context.environment.inspect_quorum(config);
  if (!q) {
    parts.missing(file, q.error().text());
    return;
  }
  parts.json(file, Json{{"device", config.quorum.device},
                        {"hardware", q->device},
                        {"blank", q->blank},
                        {"foreign", q->foreign},
                        {"cluster_id", q->cluster_id},
                        {"cluster_name", q->cluster_name},
                        {"epoch", q->epoch},
                        {"beacon_moves", q->alive},
                        {"orderly_shutdown", q->orderly},
                        {"reservation", q->reservation},
                        {"registered_keys", q->registered_keys},
                        {"superblock", q->superblock_text}});
}

void collect_quorum(Context& context, Collection& parts) {
  const auto config = load_node_config(context.config_path);
  if (!config) return parts.missing("quorum.json", config.error().text());
  collect_device(context, *config, "quorum.json", parts);
  NodeConfig other = *config;
  int number = 1;
  for (const auto& device : config->quorum.witnesses) {
    if (device == public_device_name(*config)) continue;
    other.quorum = quorum_on(*config, device);
    collect_device(context, other, fmt::format("quorum-{}.json", ++number), parts);
  }
}

void collect_host(Collection& parts) {
  parts.text("versions.txt", "holdfast " + version_text() + "\n");
  parts.program("uname.txt", {"uname", "-a"});
  parts.file("os-release.txt", "/etc/os-release");
  auto list_packages = split(distribution_value("list-packages"), ' ');
  list_packages.insert(list_packages.end(), {"holdfast*", "libiscsi*", "*protobuf-lite*",
                                             list_packages.front() == "rpm" ? "kernel*" : "linux-image-*"});
  parts.program("packages.txt", list_packages);
  parts.program("service.txt", {"systemctl", "status", "--no-pager", "--lines=0", "holdfastd.service"});
  parts.program("journal.txt", {"journalctl", "--no-pager", "-o", "short-precise", "-n", "20000", "-u",
                                "holdfastd.service"});
  parts.program("ip-address.txt", {"ip", "-d", "address"});
  parts.program("ip-route.txt", {"ip", "route", "show", "table", "all"});
  parts.program("neighbours.txt", {"ip", "neighbour"});
  parts.file("mounts.txt", "/proc/self/mountinfo");
  parts.program("disks.txt",
                {"lsblk", "-o", "NAME,KNAME,TYPE,SIZE,FSTYPE,UUID,WWN,VENDOR,MODEL,MOUNTPOINTS"});
  parts.program("device-mapper.txt", {"dmsetup", "status"});
  parts.program("iscsi-sessions.txt", {"iscsiadm", "-m", "session", "-P", "1"});
  parts.file("modules.txt", "/proc/modules");
  parts.program("kernel-log.txt", {"sh", "-c", "dmesg -T | tail -n 2000"});
  for (const char* name : {"cpu", "memory", "io"})
    parts.file(std::string("pressure-") + name + ".txt", std::string("/proc/pressure/") + name);
}

// Selects only the services that the cluster depends on.
std::vector<std::string> journal_around(int64_t time) {
  std::vector<std::string> out{"journalctl",
                               "--no-pager",
                               "-o",
                               "short-precise",
                               "--since",
                               "@" + std::to_string(time - before_s),
                               "--until",
                               "@" + std::to_string(time + after_s),
                               "_PID=1",
                               "+",
                               "_TRANSPORT=kernel"};
  for (const char* unit : {"holdfastd", "holdfast-alert", "iscsid", "multipathd", "systemd-networkd",
                           "NetworkManager", "networking", "systemd-timesyncd", "chrony"})
    out.insert(out.end(), {"+", std::string("_SYSTEMD_UNIT=") + unit + ".service"});
  return out;
}

}  // namespace

void collect_from_service(Result<client::Client> client, Collection& parts) {
  if (!client) {
    for (const char* name : {"status.json", "database.json", "events.txt"})
      parts.missing(name, client.error().text());
    return;
  }
  auto status = client->status(service_timeout);
  if (status) core::hide_secrets(&*status);
  status ? parts.json("status.json", to_json(*status)) : parts.missing("status.json", status.error().text());
  auto tree = client->read_tree("", service_timeout);
  if (tree) hide_what_is_not_public(&*tree);
  tree ? parts.json("database.json", to_json(*tree)) : parts.missing("database.json", tree.error().text());
  std::ostringstream events;
  const Status sent = read_events(*client, *select_events({}, true), false, [&](const api::Event& event) {
    print_event(events, event);
    return true;
  });
  sent ? parts.text("events.txt", events.str()) : parts.missing("events.txt", sent.error().text());
}

void collect_here(Context& context, int64_t around, Collection& parts) {
  parts.file("holdfast.toml", context.config_path);
  collect_from_service(connect(context, Whom::here), parts);
  collect_quorum(context, parts);
  collect_host(parts);
  if (around != 0) parts.program("journal-around.txt", journal_around(around));
}

}  // namespace holdfast::ops
