#include "iscsi/block/nvme_controllers.h"

#include <algorithm>

#include "base/io/read_file.h"
#include "iscsi/block/disk_name.h"

namespace holdfast::disk {
namespace {

// `address` is a list such as "traddr=192.0.2.9,trsvcid=4420".
std::string address_field(const std::string& address, const std::string& name) {
  for (const auto& field : split(address, ','))
    if (field.starts_with(name + "=")) return field.substr(name.size() + 1);
  return {};
}

NvmeController read_controller(const std::string& sys, const std::string& disk) {
  const std::string block = fmt::format("{}/block/{}/", sys, disk);
  const auto value = [&](const char* name) { return attribute(block + "device/" + name); };
  const auto is_set = [&](const char* name) { return !value(name).empty() && value(name) != "none"; };
  std::error_code gone;
  NvmeController out;
  out.name = std::filesystem::canonical(block + "device", gone).filename();
  out.disk = disk;
  out.fabric = value("transport");
  const std::string address = value("address");
  out.address = address_field(address, "traddr");
  out.port = address_field(address, "trsvcid");
  out.source_address = address_field(address, "host_traddr");
  out.interface = address_field(address, "host_iface");
  out.subsystem = value("subsysnqn");
  out.host_nqn = value("hostnqn");
  out.host_id = value("hostid");
  out.keep_alive = Duration::seconds(to_number<int32_t>(value("kato")).value_or(0));
  const bool was_live = value("state") == "live";
  out.secured = is_set("dhchap_secret") || is_set("tls_key") || is_set("tls_configured_key");
  out.live = was_live && value("state") == "live";  // tls_key is empty while the controller reconnects
  const std::string access = attribute(block + "ana_state");
  out.works = out.live && (access.empty() || access.ends_with("optimized"));
  out.fails_fast = to_number<uint32_t>(value("fast_io_fail_tmo")).has_value();
  return out;
}

}  // namespace

bool is_nvme(const std::string& device) {
  return base_name(device).starts_with("nvme");
}

std::vector<NvmeController> nvme_controllers(const std::string& device, const std::string& sys) {
  if (!is_nvme(device)) return {};
  const std::string name = base_name(device), parent = fmt::format("{}/block/{}/device", sys, name);
  if (!attribute(parent + "/transport").empty()) return {read_controller(sys, name)};
  // With native multipath the parent is a subsystem. The path of nvme0n1 through nvme3 is nvme0c3n1.
  const size_t namespace_at = name.rfind('n');
  std::vector<NvmeController> out;
  for (const auto& entry : names_in(parent)) {
    if (!is_nvme(entry)) continue;
    const std::string path =
        fmt::format("{}c{}{}", name.substr(0, namespace_at), entry.substr(std::string_view("nvme").size()),
                    name.substr(namespace_at));
    if (auto controller = read_controller(sys, path); !controller.fabric.empty())
      out.push_back(std::move(controller));
  }
  return out;
}

Status check_keep_alive(Duration keep_alive, std::string_view connection) {
  if (keep_alive.ns > 0 && keep_alive <= nvme_keep_alive_max) return {};
  return fail(ErrorCode::unsupported,
              fmt::format("{} has a keep-alive time of {} s, but a takeover needs 1 to {} s", connection,
                          keep_alive.ms() / 1000, nvme_keep_alive_max.ms() / 1000),
              0, "Connect again with: nvme connect --keep-alive-tmo=5");
}

Status check_nvme_host(const std::vector<NvmeController>& controllers) {
  for (const auto& controller : controllers) {
    if (controller.fabric == "pcie")
      return fail(
          ErrorCode::unsupported,
          fmt::format("controller {} is attached by PCIe, where Linux sets no host id for reservations",
                      controller.name),
          0, "Use NVMe over TCP, Fibre Channel or RDMA");
    if (controller.host_id.find_first_not_of("0-") == std::string::npos)
      return fail(
          ErrorCode::unsupported,
          fmt::format("controller {} has the host id 0, which cannot identify a node", controller.name), 0,
          how_to_set_host_id);
    if (const auto& first = controllers.front(); controller.host_id != first.host_id)
      return fail(ErrorCode::unsupported,
                  fmt::format("controllers {} and {} have different host ids, {} and {}", first.name,
                              controller.name, first.host_id, controller.host_id),
                  0, "Connect all paths with the host id in /etc/nvme/hostid");
    RETURN_IF_ERROR(check_keep_alive(controller.keep_alive, "controller " + controller.name));
  }
  return {};
}

std::string nvme_advice(const std::vector<NvmeController>& controllers) {
  const auto waits = std::ranges::find(controllers, false, &NvmeController::fails_fast);
  if (waits == controllers.end()) return {};
  return fmt::format(
      "controller {0} has no fast_io_fail_tmo, so a file system hangs for minutes if all paths fail. Add the "
      "udev rule of the NVMe guide, and run: echo 30 >/sys/class/nvme/{0}/fast_io_fail_tmo",
      waits->name);
}

std::string nvme_host_id(const std::string& sys) {
  for (const auto& name : names_in(sys + "/class/nvme"))
    if (std::string id = attribute(fmt::format("{}/class/nvme/{}/hostid", sys, name)); !id.empty()) return id;
  return {};
}

}  // namespace holdfast::disk
