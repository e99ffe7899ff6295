// disk dismount: takes a file system off this node, whoever holds it, by the same steps as the resource type
// filesystem. For people who have to do by hand what the cluster does not own.
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "fs-hooks/dismount/above.h"
#include "fs-hooks/dismount/dismount.h"
#include "fs-hooks/dismount/hidden.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

constexpr Duration gone_within = Duration::seconds(1);

struct Picture {
  std::vector<fs::Mount> mounts;
  std::vector<fs::ForeignMount> foreign;
  std::vector<fs::Above> above;
  std::vector<fs::Holder> holders;
  bool active = false;  // mounted, or still in use without it
  bool mounted() const { return !mounts.empty() || !foreign.empty(); }
};

Picture look(dev_t device) {
  Picture p{{}, fs::find_foreign_mounts(device), fs::find_above(device), fs::find_holders(device), false};
  p.active = !fs::is_gone(device);
  if (p.active)
    for (auto& holder : fs::find_hidden_holders(device)) p.holders.push_back(std::move(holder));
  // Who holds only what lies on it ends with that.
  for (const auto& above : p.above)
    for (auto& holder : above.device == 0 ? std::vector<fs::Holder>() : fs::find_holders(above.device)) {
      holder.how += " on " + above.name;
      p.holders.push_back(std::move(holder));
    }
  for (auto& mount : fs::read_mounts())
    if (mount.device == device) p.mounts.push_back(std::move(mount));
  return p;
}

Json to_json(const std::string& device, const Picture& p) {
  Json mounts = Json::array(), above = Json::array(), holders = Json::array();
  for (const auto& m : p.mounts)
    mounts.push_back({{"mount_point", m.mount_point}, {"type", m.type}, {"pid", 0}});
  for (const auto& m : p.foreign)
    mounts.push_back({{"mount_point", m.mount.mount_point}, {"type", m.mount.type}, {"pid", m.pid}});
  for (const auto& a : p.above) above.push_back(a.text());
  for (const auto& h : p.holders)
    holders.push_back({{"pid", h.process.pid},
                       {"command", h.process.command},
                       {"unit", h.unit},
                       {"how", h.how},
                       {"untouchable", h.untouchable}});
  return {
      {"device", device}, {"active", p.active}, {"mounts", mounts}, {"above", above}, {"holders", holders}};
}

void print(std::ostream& out, const std::string& device, const Picture& p) {
  if (!p.mounted()) {
    out << device << (p.active ? " is not mounted, but still in use\n" : " is not mounted\n");
    if (!p.active) return;
  }
  Table mounts({"MOUNT POINT", "TYPE", "SEEN BY"});
  for (const auto& m : p.mounts) mounts.row({m.mount_point, m.type, "everybody"});
  for (const auto& m : p.foreign)
    mounts.row({m.mount.mount_point, m.mount.type, fmt::format("the namespace of pid {}", m.pid)});
  if (p.mounted()) mounts.print(out);
  for (const auto& a : p.above) out << fmt::format("Used by: {}\n", a.text());
  if (p.holders.empty()) {
    out << "No process uses the file system.\n";
    return;
  }
  out << "\n";
  Table holders({"PID", "COMMAND", "UNIT", "HOLDS"});
  for (const auto& h : p.holders)
    holders.row({std::to_string(h.process.pid), h.process.command, h.unit,
                 std::string(h.how) + (h.untouchable ? " (protected)" : "")});
  holders.print(out);
}

// The cluster ends its own file systems itself, and would take this for a failure.
Result<std::string> resource_with(Context& context, dev_t device) {
  HOLDFAST_TRY(auto client, client::Client::connect(context.socket, service_timeout, "holdfast"));
  HOLDFAST_TRY(auto status, client.status(service_timeout));
  for (const auto& resource : status.resources())
    for (const auto& text : resource.published())
      if (text.starts_with("Device=/dev/"))
        if (auto number = fs::block_device_number(text.substr(7)); number && *number == device)
          return resource.name();
  return std::string();
}

}  // namespace

int disk_dismount(Context& context, const DismountOptions& given) {
  DismountOptions o = given;
  if (const int no = expand_disk_suffix(context, o.explain ? DiskAccess::read : DiskAccess::write, &o.device))
    return no;
  if (!o.device.starts_with('/') && !is_lun_url(o.device))
    if (const auto found = disk::find_paths(disk::identify(o.device).value_or(""))) o.device = found->node();
  auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot dismount {}: {}", shown_device(o.device), error.message);
    return report(context, error);
  };
  if (is_lun_url(o.device))
    return refuse(
        {ErrorCode::invalid_argument, 0, "an iscsi:// URL has no block device", "Specify a device in /dev"});
  auto device = fs::block_device_number(o.device);
  if (!device) {
    if (device.error().hint.empty())
      device.error().hint = o.device.starts_with('/')
                                ? "Specify the device, not its mount point. Show both with: findmnt"
                                : "List the disks with: holdfast disk list --local";
    return refuse(device.error());
  }
  const Picture before = look(*device);
  if (o.explain || !before.mounted()) {
    if (context.json)
      print_json(context.out, to_json(o.device, before));
    else
      print(context.out, o.device, before);
    if (o.explain || !before.active) return exit_ok;
    context.err << fmt::format(
        "Cannot dismount {}: the device is in use without a mount. Stop its users. If the file system was "
        "unmounted while frozen, mount it again and run: fsfreeze --unfreeze MOUNTPOINT\n",
        shown_device(o.device));
    return exit_failed;
  }
  if (auto config = load_node_config(context.config_path); config && context.socket.empty())
    context.socket = config->socket_path();
  if (auto resource = resource_with(context, *device); resource && !resource->empty() && !o.force)
    return refuse(Error{ErrorCode::busy, 0, fmt::format("the device belongs to resource '{}'", *resource),
                        fmt::format("Add --force to bypass the cluster, or run: holdfast resource offline {}",
                                    shell_word(*resource))});
  if (int no = confirm(context, fmt::format("This dismounts {}, which is used by {}{}", o.device,
                                            before.holders.empty() ? "no process" : describe(before.holders),
                                            o.kill ? ". Processes that do not exit are killed"
                                                   : ". Processes whose files cannot be closed are killed")))
    return no;
  fs::DismountSettings settings;
  settings.detach = true;
  if (o.kill) settings.take = {};
  settings.progress = [&](const std::string& text) { context.err << text << "\n"; };
  auto outcome = fs::dismount(*device, settings);
  if (!outcome) return refuse(outcome.error());
  const bool free = fs::wait_until_gone(*device, gone_within);
  if (!free && !outcome->shut_down)
    return refuse(Error{ErrorCode::busy, 0,
                        fmt::format("the file system is unmounted, but still in use. {}", outcome->text),
                        ""});
  if (context.json)
    print_json(
        context.out,
        Json{{"device", o.device}, {"forced", outcome->forced}, {"free", free}, {"text", outcome->text}});
  else
    context.out << o.device << (free ? " is free. " : " is dismounted. ") << outcome->text << "\n";
  return exit_ok;
}

}  // namespace holdfast::cli
