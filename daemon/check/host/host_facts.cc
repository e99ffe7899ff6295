#include "check/host/host_facts.h"

#include <nlohmann/json.hpp>
#include <sstream>

#include "base/error.h"

namespace holdfast::ops {
namespace {

template <typename T>
void read(const Json& json, const char* name, T* out) {
  const auto found = json.find(name);
  if (found == json.end()) return;
  if constexpr (std::is_same_v<T, std::string>) {
    if (found->is_string()) *out = found->get<std::string>();
  } else if constexpr (std::is_same_v<T, bool>) {
    if (found->is_boolean()) *out = found->get<bool>();
  } else {
    if (found->is_number_integer()) *out = found->get<T>();
  }
}

// Converts each member that is an object.
template <typename T, typename One>
void read_all(const Json& json, const char* name, std::vector<T>* out, const One& one) {
  const auto found = json.find(name);
  if (found == json.end() || !found->is_array()) return;
  for (const Json& item : *found)
    if (item.is_object()) one(item, &out->emplace_back());
}

HostFacts facts_in(const Json& json) {
  HostFacts out;
  read(json, "name", &out.name);
  read(json, "release", &out.release);
  read(json, "kernel", &out.kernel);
  read(json, "cluster", &out.cluster);
  read(json, "initiator", &out.initiator);
  read(json, "nvme_host_id", &out.nvme_host_id);
  read(json, "time_ms", &out.time_ms);
  read(json, "clock_synchronized", &out.clock_synchronized);
  read(json, "module", &out.module);
  read(json, "free_bytes", &out.free_bytes);
  read(json, "port_error", &out.port_error);
  read_all(json, "networks", &out.networks, [](const Json& from, HostNetwork* to) {
    read(from, "interface", &to->interface);
    read(from, "address", &to->address);
    read(from, "prefix", &to->prefix);
    read(from, "mtu", &to->mtu);
  });
  read_all(json, "disks", &out.disks, [](const Json& from, HostDisk* to) {
    read(from, "device", &to->device);
    read(from, "identity", &to->identity);
    read(from, "size_bytes", &to->size_bytes);
    read(from, "paths", &to->paths);
    read(from, "working_paths", &to->working_paths);
    read(from, "reservations", &to->reservations);
    read(from, "in_use", &to->in_use);
  });
  read_all(json, "peers", &out.peers, [](const Json& from, HostPeer* to) {
    read(from, "name", &to->name);
    read(from, "address", &to->address);
    read(from, "tcp_error", &to->tcp_error);
    read(from, "udp_error", &to->udp_error);
    read(from, "resolves", &to->resolves);
  });
  return out;
}

}  // namespace

Json to_json(const HostFacts& facts) {
  Json networks = Json::array(), disks = Json::array(), peers = Json::array();
  for (const auto& n : facts.networks)
    networks.push_back(
        {{"interface", n.interface}, {"address", n.address}, {"prefix", n.prefix}, {"mtu", n.mtu}});
  for (const auto& d : facts.disks)
    disks.push_back({{"device", d.device},
                     {"identity", d.identity},
                     {"size_bytes", d.size_bytes},
                     {"paths", d.paths},
                     {"working_paths", d.working_paths},
                     {"reservations", d.reservations},
                     {"in_use", d.in_use}});
  for (const auto& p : facts.peers)
    peers.push_back({{"name", p.name},
                     {"address", p.address},
                     {"tcp_error", p.tcp_error},
                     {"udp_error", p.udp_error},
                     {"resolves", p.resolves}});
  return {{"name", facts.name},
          {"release", facts.release},
          {"kernel", facts.kernel},
          {"cluster", facts.cluster},
          {"initiator", facts.initiator},
          {"nvme_host_id", facts.nvme_host_id},
          {"time_ms", facts.time_ms},
          {"clock_synchronized", facts.clock_synchronized},
          {"module", facts.module},
          {"free_bytes", facts.free_bytes},
          {"port_error", facts.port_error},
          {"networks", networks},
          {"disks", disks},
          {"peers", peers}};
}

Result<HostFacts> read_host_facts(const std::string& output) {
  for (size_t at = output.find('{'); at != std::string::npos; at = output.find('{', at + 1)) {
    if (at > 0 && output[at - 1] != '\n') continue;
    std::istringstream rest(output.substr(at));
    Json json;
    try {  // Only stream input accepts text after the value.
      rest >> json;
    } catch (const Json::exception&) {
      continue;
    }
    if (json.is_object() && json.contains("release") && json.contains("disks")) return facts_in(json);
  }
  return fail(ErrorCode::not_found, "the output has no result of 'holdfast host check'", 0,
              "Install the same release of Holdfast on that host");
}

}  // namespace holdfast::ops
