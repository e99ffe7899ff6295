// Disks that the kernel attached (SAS, FC, kernel iSCSI): SCSI commands by SG_IO, which the kernel never
// repeats; reads by O_DIRECT. SG_IO may sit in the kernel beyond its own timeout; who cannot afford that uses
// make_helper_lun().
#include <cstdint>  // the header of libiscsi needs it and does not say so

#include <fcntl.h>
#include <linux/fs.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>

#include <iscsi/scsi-lowlevel.h>
#undef static_assert  // libiscsi 1.20 defines a macro that breaks the C++ headers.

#include "base/stable_id.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/scsi/sense.h"
#include "iscsi/scsi/transport.h"
#include "iscsi/transports/block_queue.h"
#include "iscsi/transports/kernel_reset.h"
#include "iscsi/transports/reset_route.h"

namespace holdfast::scsi {
namespace {

// Host status bytes of include/scsi/scsi_status.h, which user space does not get.
constexpr unsigned host_no_connect = 0x01;
constexpr unsigned host_time_out = 0x03;
// Bus busy, parity error, internal error, reset, soft error, immediate retry and requeue.
constexpr std::array<unsigned, 7> host_interruptions{0x02, 0x06, 0x07, 0x08, 0x0b, 0x0c, 0x0d};
constexpr unsigned driver_sense = 0x08;
// SCSI_IOCTL_GET_BUS_NUMBER of scsi/scsi.h, whose other macros clash with libiscsi.
constexpr unsigned long get_host_number = 0x5386;

class SgTransport : public Transport {
 public:
  explicit SgTransport(const Attachment& attachment)
      : name_(attachment.device), is_quorum_(attachment.is_quorum) {}
  ~SgTransport() override { close(); }

  Status open(const Deadline& deadline) override;
  void close() override;
  bool is_open() const override { return fd_ >= 0; }
  Result<Completion> execute(const Command& command, const Deadline& deadline) override;
  Status lun_reset(const Deadline& deadline) override;
  ResetRoute reset_route() const override { return reset_route_; }
  bool has_block_reads() const override { return true; }
  Status read_blocks(uint64_t offset, void* buffer, size_t size, const Deadline& deadline) override {
    return queue_->read(offset, buffer, size, deadline);
  }
  size_t transfer_bytes_max() const override { return transfer_bytes_max_; }

 private:
  Status refuse_indirect(dev_t device) const;
  std::unexpected<Error> lost(ErrorCode code, const std::string& command, const std::string& why,
                              int os_errno = 0);

  const std::string name_;
  const bool is_quorum_;
  int fd_ = -1;
  size_t transfer_bytes_max_ = 0;
  ResetRoute reset_route_ = ResetRoute::unknown;
  std::unique_ptr<BlockQueue> queue_;
  std::optional<KernelReset> reset_;
};

// A reservation belongs to a path. On a partition or a device-mapper device the kernel would choose the path,
// or send the command to one of several.
Status SgTransport::refuse_indirect(dev_t device) const {
  namespace fs = std::filesystem;
  fs::path sys = "/sys/dev/block/" + std::to_string(major(device)) + ":" + std::to_string(minor(device));
  std::error_code ignored;
  if (fs::exists(sys / "partition", ignored))
    return fail(ErrorCode::invalid_argument, fmt::format("Device {} is a partition", name_), 0,
                "Use the whole disk");
  if (!fs::exists(sys / "dm", ignored) && !fs::exists(sys / "md", ignored)) return {};
  std::string below;
  for (const auto& slave : fs::directory_iterator(sys / "slaves", ignored))
    below += (below.empty() ? "/dev/" : ", /dev/") + slave.path().filename().string();
  return fail(ErrorCode::invalid_argument,
              fmt::format("Device {} is a mapped device, on which reservations cannot be placed", name_), 0,
              below.empty() ? "Use an underlying disk" : fmt::format("Use the underlying paths: {}", below));
}

Status SgTransport::open(const Deadline&) {
  close();
  struct stat about {};
  if (stat(name_.c_str(), &about) != 0) {
    int why = errno;
    return fail(why == ENOENT ? ErrorCode::not_found : ErrorCode::unreachable,
                fmt::format("Device {} cannot be found", name_), why);
  }
  if (!S_ISBLK(about.st_mode))
    return fail(ErrorCode::invalid_argument, fmt::format("{} is not a block device", name_));
  RETURN_IF_ERROR(refuse_indirect(about.st_rdev));
  fd_ = ::open(name_.c_str(), O_RDWR | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
  if (fd_ < 0) {
    int why = errno;
    bool refused = why == EACCES || why == EPERM || why == EROFS;
    return fail(refused ? ErrorCode::permission : ErrorCode::unreachable,
                fmt::format("Device {} cannot be opened", name_), why);
  }
  queue_ = std::make_unique<BlockQueue>(fd_, name_);
  reset_route_ = reset_route_of(name_);
  // What the host adapter takes in one command; one that does not say takes this much.
  constexpr unsigned short modest_sectors = 256;
  unsigned short sectors = 0;
  if (ioctl(fd_, BLKSECTGET, &sectors) != 0 || sectors == 0) sectors = modest_sectors;
  transfer_bytes_max_ = size_t{sectors} * 512;
  return {};
}

void SgTransport::close() {
  queue_.reset();
  reset_.reset();
  if (fd_ >= 0) ::close(fd_);
  fd_ = -1;
}

std::unexpected<Error> SgTransport::lost(ErrorCode code, const std::string& command, const std::string& why,
                                         int os_errno) {
  close();
  return fail(code, fmt::format("{} on device {}: {}", command, name_, why), os_errno);
}

std::unexpected<Error> disk_not_open(const std::string& name) {
  return fail(
      ErrorCode::unreachable,
      fmt::format("Cannot send a command to disk {}: the disk is not open, probably after a path failure",
                  name),
      0, "Check the paths with: multipath -ll");
}

Result<Completion> SgTransport::execute(const Command& command, const Deadline& deadline) {
  if (!is_open()) return disk_not_open(name_);
  if (deadline.passed())
    return lost(ErrorCode::unreachable, command.name, "the deadline passed before the command was sent");
  if (reset_ && command.direction != Direction::in && !command.changes_nothing)
    reset_->forget_earlier_resets();
  auto cdb = command.cdb;
  uint8_t sense[64] = {};
  sg_io_hdr_t io{};
  io.interface_id = 'S';
  io.dxfer_direction = command.direction == Direction::in    ? SG_DXFER_FROM_DEV
                       : command.direction == Direction::out ? SG_DXFER_TO_DEV
                                                             : SG_DXFER_NONE;
  io.cmd_len = static_cast<unsigned char>(command.cdb_size);
  io.cmdp = cdb.data();
  io.dxferp = command.data;
  io.dxfer_len = static_cast<unsigned>(command.size);
  io.sbp = sense;
  io.mx_sb_len = sizeof sense;
  io.timeout = static_cast<unsigned>(std::max<int64_t>(1, deadline.left().ms()));
  if (ioctl(fd_, SG_IO, &io) != 0) {
    int why = errno;
    if (why == ENOTTY || why == EINVAL)
      return lost(ErrorCode::unsupported, command.name, "this is not a SCSI disk", why);
    // The kernel refuses without sending: filtered command, or the disk is gone.
    return lost(why == EPERM || why == EACCES ? ErrorCode::permission : ErrorCode::connection_lost,
                command.name, "the kernel refused the command", why);
  }
  Completion out;
  out.status = io.status & 0x7e;  // the rest of the byte is vendor's
  size_t left_over = io.resid > 0 ? static_cast<size_t>(io.resid) : 0;
  out.transferred = command.size - std::min(left_over, command.size);
  if (out.status != status_good) {
    if (out.status == status_check_condition) {
      scsi_sense parsed{};
      scsi_parse_sense_data(&parsed, sense);
      out.sense_key = static_cast<uint8_t>(parsed.key);
      out.sense_code = static_cast<uint16_t>(parsed.ascq);
    }
    return out;
  }
  if (std::ranges::count(host_interruptions, io.host_status) != 0) {
    out.host_status = static_cast<uint8_t>(io.host_status);
    return out;
  }
  if (io.host_status == host_no_connect)
    return lost(ErrorCode::connection_lost, command.name, "the path to the disk is down");
  if (io.host_status == host_time_out)
    return lost(ErrorCode::timeout, command.name, "no answer in time; it may have been executed");
  if (io.host_status != 0 || (io.driver_status & 0x0f & ~driver_sense) != 0)
    return lost(ErrorCode::connection_lost, command.name,
                fmt::format("the host adapter reported host status {}", io.host_status));
  return out;
}

Status SgTransport::lun_reset(const Deadline& deadline) {
  if (!is_open()) return disk_not_open(name_);
  if (!reset_) {
    int host = 0;
    if (ioctl(fd_, get_host_number, &host) != 0)
      return lost(ErrorCode::connection_lost, "LOGICAL UNIT RESET", "the disk has no host adapter", errno);
    using Support = KernelReset::Support;
    std::error_code ignored;
    const std::string device = std::filesystem::weakly_canonical(name_, ignored);
    const std::string identity = disk::identity_of("/sys", base_name(device)),
                      driver = disk::attribute(fmt::format("/sys/class/scsi_host/host{}/proc_name", host));
    reset_.emplace(KernelReset::Options{
        .device = name_,
        .turn_file = fmt::format("/run/holdfast/resets/host{}", host),
        .success_file = "/run/holdfast/resets/lun-" + stable_id(identity.empty() ? device : identity),
        .goes_first = is_quorum_,
        .support = is_on_linux_iscsi_target(device)  ? Support::certain
                   : is_driver_without_reset(driver) ? Support::absent
                                                     : Support::unknown,
        .send = [this](Duration limit) { return send_kernel_reset(fd_, limit); }});
  }
  return reset_->run(deadline.left());
}

}  // namespace

std::unique_ptr<Transport> make_sg_transport(const Attachment& attachment) {
  return std::make_unique<SgTransport>(attachment);
}

}  // namespace holdfast::scsi
