// Transport: carries one SCSI command at a time to one logical unit. ScsiLun builds the commands, a Transport
// moves them: libiscsi (iscsi_transport.h) or SG_IO (sg_transport.h).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/error.h"
#include "iscsi/scsi/deadline.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

enum class Direction : uint8_t { none, in, out };

struct Command {
  std::string name;  // for messages: "PREEMPT", "READ(16)"
  std::array<uint8_t, 16> cdb{};
  size_t cdb_size = 0;
  Direction direction = Direction::none;
  void* data = nullptr;  // `size` bytes; a Direction::out command only reads them
  size_t size = 0;
  bool changes_nothing = false;  // for a command that is not Direction::in, but as safe to repeat
};

// What the target answered. Every answer is a Completion, also a refusal.
struct Completion {
  uint8_t status = 0;       // SAM status byte
  uint8_t sense_key = 0;    // valid with CHECK CONDITION
  uint16_t sense_code = 0;  // ASC << 8 | ASCQ
  size_t transferred = 0;
  uint8_t host_status = 0;  // not 0: the host adapter interrupted the command, and the path still works
};

class Transport {
 public:
  virtual ~Transport() = default;
  virtual Status open(const Deadline& deadline) = 0;
  virtual void close() = 0;
  virtual bool is_open() const = 0;
  // Errors mean that there was no answer (timeout, connection_lost, unreachable); the transport is closed
  // then.
  virtual Result<Completion> execute(const Command& command, const Deadline& deadline) = 0;
  // Like Lun::lun_reset(). The transport stays open after a timeout.
  virtual Status lun_reset(const Deadline& deadline) = 0;
  virtual ResetRoute reset_route() const { return ResetRoute::direct; }

  // A transport that has a better way than READ(16) says so. For writes there is none: the block layer of the
  // kernel repeats one that met a unit attention, which may have told that the reservation is gone.
  virtual bool has_block_reads() const { return false; }
  virtual Status read_blocks(uint64_t, void*, size_t, const Deadline&) {
    return fail(ErrorCode::internal, "this transport has no block I/O of its own");
  }
  // The longest transfer of one command.
  virtual size_t transfer_bytes_max() const { return SIZE_MAX; }
};

std::unique_ptr<Transport> make_iscsi_transport(const Attachment& attachment);
std::unique_ptr<Transport> make_sg_transport(const Attachment& attachment);

struct SilentSession {
  bool was_ended = false;  // by the target, after an unanswered ping
  unsigned portal_group = 1;
};
// Logs in to an iSCSI target, and then behaves like a failed node for at most `limit`. Sends no SCSI command.
Result<SilentSession> stay_silent(const Attachment& attachment, Duration login_limit, Duration limit);

}  // namespace holdfast::scsi
