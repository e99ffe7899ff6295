// Sends commands with the passthrough ioctl. The kernel never repeats them, unlike ordinary writes.
#include <fcntl.h>
#include <linux/nvme_ioctl.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "base/io/local_socket.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/transport.h"

namespace holdfast::nvme {
namespace {

// A timeout in the kernel resets the controller, which stops all its namespaces for seconds.
constexpr Duration kernel_timeout_min = Duration::seconds(30);

class KernelTransport : public Transport {
 public:
  explicit KernelTransport(std::string device) : device_(std::move(device)) {}

  Result<Connection> open(const Deadline&) override {
    close();
    std::error_code missing;
    const std::string node = std::filesystem::weakly_canonical(device_, missing);
    const auto controllers = disk::nvme_controllers(node);
    if (auto usable = disk::check_nvme_host(controllers); !usable)
      return fail("Cannot use " + device_, std::move(usable.error()));
    if (std::ranges::none_of(controllers, &disk::NvmeController::works))
      return fail(ErrorCode::unreachable,
                  fmt::format("Cannot open {}: no path to the namespace works", device_), 0,
                  "Check the paths with: nvme list-subsys");
    // Root may send any command through a read-only descriptor, whose close does not trigger udev.
    Descriptor opened(::open(node.c_str(), O_RDONLY | O_CLOEXEC));
    const int namespace_id = opened.get() < 0 ? -1 : ioctl(opened.get(), NVME_IOCTL_ID);
    if (namespace_id <= 0) {
      const int error = errno;
      return fail(error == EACCES || error == EPERM ? ErrorCode::permission : ErrorCode::unreachable,
                  "Cannot open " + device_, error);
    }
    fd_ = std::move(opened);
    return Connection{static_cast<uint32_t>(namespace_id), controllers.front().host_id, false,
                      controllers.front().fabric, disk::nvme_advice(controllers)};
  }
  void close() override { fd_ = Descriptor(); }
  bool is_open() const override { return fd_.get() >= 0; }

  Result<Completion> execute(const Command& command, const Deadline& deadline) override {
    nvme_passthru_cmd call{};
    call.opcode = command.opcode;
    call.nsid = command.namespace_id;
    call.addr = reinterpret_cast<uintptr_t>(command.data);
    call.data_len = command.size;
    call.cdw10 = command.words[0];
    call.cdw11 = command.words[1];
    call.cdw12 = command.words[2];
    call.cdw13 = command.words[3];
    call.cdw14 = command.words[4];
    call.cdw15 = command.words[5];
    call.timeout_ms = static_cast<uint32_t>(std::max(deadline.left(), kernel_timeout_min).ms());
    const int status = ioctl(fd_.get(), command.admin ? NVME_IOCTL_ADMIN_CMD : NVME_IOCTL_IO_CMD, &call);
    if (status >= 0) return Completion{static_cast<uint16_t>(status & status_mask), call.result};
    const int error = errno;
    close();
    // EAGAIN: native multipath has no path. After any other error the command may have run.
    return fail(error == EAGAIN                     ? ErrorCode::unreachable
                : error == EACCES || error == EPERM ? ErrorCode::permission
                                                    : ErrorCode::connection_lost,
                fmt::format("Cannot send {} to {}", command.name, device_), error,
                "Check the paths with: nvme list-subsys");
  }

 private:
  const std::string device_;
  Descriptor fd_;
};

}  // namespace

std::unique_ptr<Transport> make_kernel_transport(std::string device) {
  return std::make_unique<KernelTransport>(std::move(device));
}

}  // namespace holdfast::nvme
