// The controllers through which the kernel reaches an NVMe namespace, as /sys shows them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::disk {

// A target waits up to twice the keep-alive time of a dead host before it finishes a takeover.
constexpr Duration nvme_keep_alive_max = Duration::seconds(30);

constexpr const char* how_to_set_host_id =
    "Run 'cat /proc/sys/kernel/random/uuid >/etc/nvme/hostid; nvme gen-hostnqn >/etc/nvme/hostnqn', and "
    "connect "
    "again";

struct NvmeController {
  std::string name;    // "nvme0"
  std::string disk;    // the block device of this path, which native multipath hides: "nvme0c0n1"
  std::string fabric;  // "tcp", "fc", "rdma" or "pcie"
  std::string address, port, source_address, interface;
  std::string subsystem, host_nqn, host_id;
  Duration keep_alive;
  bool live = false;        // connected
  bool works = false;       // connected, and the namespace is accessible
  bool secured = false;     // uses TLS or authentication
  bool fails_fast = false;  // requests fail after some time without a connection
};

// `device` is a kernel name, or a path that ends with one.
bool is_nvme(const std::string& device);

// Returns nothing for other disks. `sys` is /sys, or a copy in tests.
std::vector<NvmeController> nvme_controllers(const std::string& device, const std::string& sys = "/sys");

// Errors: unsupported if reservations cannot fence a host that is connected in this way.
Status check_nvme_host(const std::vector<NvmeController>& controllers);
Status check_keep_alive(Duration keep_alive, std::string_view connection);

// Returns advice about a setting that delays a failover, or an empty string.
std::string nvme_advice(const std::vector<NvmeController>& controllers);

// Returns the host id of this machine's connections to NVMe targets, or an empty string without any.
std::string nvme_host_id(const std::string& sys = "/sys");

}  // namespace holdfast::disk
