// The NVMe backend of scsi::Lun. See docs/internals/protocols/nvme.md.
#pragma once

#include "iscsi/nvme/decode.h"
#include "iscsi/nvme/transport.h"

namespace holdfast::nvme {

class NvmeLun : public scsi::Lun {
 public:
  // open() fails unless the namespace has the identity in `attachment`, if that names one. A slow
  // controller can make open() exceed its limit: see controller_start_max.
  NvmeLun(const scsi::Attachment& attachment, std::unique_ptr<Transport> transport);

  Status open(Duration limit) override;
  void close() override { transport_->close(); }
  bool is_open() const override { return transport_->is_open(); }

  Result<scsi::Capabilities> capabilities(Duration limit) override;
  Status test_unit_ready(Duration limit) override;
  Status register_key(ReservationKey existing, ReservationKey wanted, Duration limit) override;
  Status register_ignore(ReservationKey wanted, Duration limit) override;
  Status reserve(ReservationKey own, scsi::ReservationType type, Duration limit) override;
  Status release(ReservationKey own, scsi::ReservationType type, Duration limit) override;
  Status clear(ReservationKey own, Duration limit) override;
  // Always aborts, and confirms the result with a report. Some targets report success without any effect.
  Status preempt(ReservationKey own, ReservationKey victim, scsi::ReservationType type, bool abort,
                 Duration limit) override;
  Result<scsi::RegisteredKeys> read_keys(Duration limit) override;
  Result<scsi::Reservation> read_reservation(Duration limit) override;
  Result<std::vector<scsi::FullStatusEntry>> read_full_status(Duration limit) override;
  Status lun_reset(Duration limit) override;
  Status read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) override;
  Status write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) override;
  uint64_t size_bytes() const override { return known_.block_count * known_.block_size; }
  Result<uint64_t> measure(Duration limit) override;

 private:
  Status run(const Command& command, const Deadline& deadline);
  Status run_with_keys(const char* name, uint8_t code, uint32_t action, std::vector<ReservationKey> keys,
                       const Deadline& deadline);
  Status run_register(uint32_t action, ReservationKey existing, ReservationKey wanted,
                      const Deadline& deadline);
  Result<std::string> identify(Identify what, const Deadline& deadline);
  Status learn_namespace(const Deadline& deadline);
  Result<Report> report(const Deadline& deadline);
  Status transfer(Command command, uint64_t offset_bytes, size_t size, Duration limit);

  const std::string name_, identity_;
  const std::unique_ptr<Transport> transport_;
  uint32_t namespace_id_ = 0;
  size_t transfer_bytes_max_ = 0;
  scsi::Capabilities known_;  // since open()
};

}  // namespace holdfast::nvme
