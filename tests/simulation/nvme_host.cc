#include "simulation/nvme_host.h"

#include <cstring>

#include "base/bytes.h"
#include "iscsi/nvme/nvme_lun.h"
#include "iscsi/scsi/commands.h"
#include "iscsi/scsi/sense.h"
#include "simulation/transport.h"

namespace holdfast::sim {
namespace {

// A connection breaks if an answer takes longer. Slow writes take up to 6 s, so some preempts lose their
// answer.
constexpr Duration connection_timeout = Duration::seconds(4);

// Answers Identify itself, and sends the other commands through a simulated SCSI session.
class NvmeTransport final : public nvme::Transport {
 public:
  NvmeTransport(Process& process, const std::shared_ptr<Session>& session, std::string signature,
                bool kernel_disk, uint32_t portal)
      : session_(make_transport(process, session, std::move(signature), kernel_disk)),
        blocks_(session->target().lun.bytes() / block_bytes),
        portal_(static_cast<uint8_t>(portal)),
        persistent_(session->target().lun.kind().persistent),
        connection_{1, host_id_of(session->nexus()), !kernel_disk, "simulated", ""} {}

  Result<nvme::Connection> open(const scsi::Deadline& deadline) override {
    RETURN_IF_ERROR(session_->open(deadline));
    return connection_;
  }
  void close() override { session_->close(); }
  bool is_open() const override { return session_->is_open(); }

  Result<nvme::Completion> execute(const nvme::Command& command, const scsi::Deadline& deadline) override {
    if (command.admin) return identify(command);
    const bool asks_to_persist =
        command.opcode == nvme::opcode::reservation_register && command.words[0] >> 30 == 3;
    if (asks_to_persist && !persistent_) return nvme::Completion{nvme::status_invalid_field};
    const scsi::Deadline limited(std::min(deadline.left(), connection_timeout));
    HOLDFAST_TRY(const auto done, session_->execute(translate(command), limited));
    if (done.status == scsi::status_good) return nvme::Completion{};
    if (done.status == scsi::status_reservation_conflict) return nvme::Completion{nvme::status_conflict};
    if (done.status == nvme_invalid_field) return nvme::Completion{nvme::status_invalid_field};
    return nvme::Completion{done.status == nvme_interrupted ? uint16_t{nvme_interrupted}
                                                            : nvme::status_not_ready};
  }

 private:
  static constexpr uint32_t block_bytes = 512;

  scsi::Command translate(const nvme::Command& command) const {
    const uint32_t block = command.words[0], count = (command.words[2] & 0xffff) + 1;
    if (command.opcode == nvme::opcode::read)
      return scsi::read_command(block, count, command.data, command.size);
    if (command.opcode == nvme::opcode::write)
      return scsi::write_command(block, count, command.data, command.size, true);
    scsi::Command out{command.name, {nvme_in_cdb, command.opcode, portal_},
                      16,           command.sends_data() ? scsi::Direction::out : scsi::Direction::in,
                      command.data, command.size};
    put_le(&out.cdb[4], command.words[0], 4);
    return out;
  }

  nvme::Completion identify(const nvme::Command& command) const {
    auto* page = static_cast<uint8_t*>(command.data);
    const auto what = static_cast<nvme::Identify>(command.words[0]);
    if (what == nvme::Identify::identities) return {nvme::status_invalid_field};
    if (what == nvme::Identify::controller) {
      page[520] = 0x20;  // reservations
    } else {
      put_le(page, blocks_, 8);
      page[31] = persistent_ ? 0x03 : 0x02;  // Write Exclusive
      page[130] = 9;                         // blocks of 512 bytes
    }
    return {};
  }

  const std::unique_ptr<scsi::Transport> session_;
  const uint64_t blocks_;
  const uint8_t portal_;
  const bool persistent_;
  const nvme::Connection connection_;
};

// Plans name all disks by NAA identities, which NVMe does not have.
class NamedNvmeLun final : public nvme::NvmeLun {
 public:
  NamedNvmeLun(Process& process, const std::shared_ptr<Session>& session, std::string signature,
               bool kernel_disk, uint32_t portal)
      : NvmeLun({},
                std::make_unique<NvmeTransport>(process, session, std::move(signature), kernel_disk, portal)),
        plan_name_("naa." + session->target().lun.name()) {}

  Result<scsi::Capabilities> capabilities(Duration limit) override {
    HOLDFAST_TRY(auto can, NvmeLun::capabilities(limit));
    can.identities = {plan_name_};
    return can;
  }

 private:
  const std::string plan_name_;
};

}  // namespace

std::unique_ptr<scsi::Lun> make_kernel_nvme_lun(Process& process, Target& target, uint32_t path,
                                                std::string signature) {
  return std::make_unique<NamedNvmeLun>(process, process.machine().disk(target, path), std::move(signature),
                                        true, path);
}

std::unique_ptr<scsi::Lun> make_tcp_nvme_lun(Process& process, Target& target, uint32_t path,
                                             const std::string& host_id, std::string signature) {
  const Nexus host =
      host_id.empty() ? target.new_host() : static_cast<Nexus>(get_le(as_u8(*nvme::uuid_bytes(host_id)), 4));
  return std::make_unique<NamedNvmeLun>(process,
                                        std::make_shared<Session>(target, process.machine().id, path, host),
                                        std::move(signature), false, path);
}

nvme::HostFence make_host_fence(Process& process, Target& target, const std::string& disk, uint32_t paths) {
  const auto connect = [&process, &target, paths](const std::string& host_id) {
    Result<std::unique_ptr<scsi::Lun>> out = fail(ErrorCode::permission, "the array admits no other host id");
    for (uint32_t path = 0; !out && path < paths && target.lun.kind().nvme == TargetKind::Nvme::tcp; ++path) {
      auto lun = make_tcp_nvme_lun(process, target, path, host_id, "");
      out = lun->open(Duration::seconds(1)).transform([&] { return std::move(lun); });
    }
    return out;
  };
  auto& files = process.machine().nvme_records;
  return nvme::HostFence(disk, connect,
                         {[&files](const std::string& name) { return files[name]; },
                          [&files](const std::string& name, const std::string& text) {
                            files[name] = text;
                            return Status{};
                          }});
}

}  // namespace holdfast::sim
