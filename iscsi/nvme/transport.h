// A Transport carries one NVMe command at a time to one namespace. NvmeLun builds the commands.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/error.h"
#include "iscsi/scsi/deadline.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

using scsi::Deadline;

// A controller that has accepted the TCP connection gets at least this long to become usable.
constexpr Duration controller_start_max = Duration::seconds(5);

namespace opcode {
// Admin queue.
constexpr uint8_t get_log_page = 0x02, identify = 0x06, set_features = 0x09, get_features = 0x0a,
                  keep_alive = 0x18, fabrics = 0x7f;
// I/O queue.
constexpr uint8_t write = 0x01, read = 0x02, reservation_register = 0x0d, reservation_report = 0x0e,
                  reservation_acquire = 0x11, reservation_release = 0x15;
}  // namespace opcode

struct Command {
  const char* name = "";  // for messages
  bool admin = false;
  uint8_t opcode = 0;
  uint32_t namespace_id = 0;        // of a fabrics command: its type
  std::array<uint32_t, 6> words{};  // command dwords 10 to 15
  void* data = nullptr;
  uint32_t size = 0;

  bool sends_data() const { return size > 0 && (opcode & 1) != 0; }
};

struct Completion {
  uint16_t status = 0;  // status code type and status code
  uint64_t result = 0;
};
constexpr uint16_t status_mask = 0x7ff;

struct Connection {
  uint32_t namespace_id = 0;
  std::string host_id;           // in the text form of a UUID
  bool has_own_host_id = false;  // no other connection, earlier or later, has this host id
  std::string fabric;
  std::string advice;  // about a setting of the connection; may be empty
};

class Transport {
 public:
  virtual ~Transport() = default;
  virtual Result<Connection> open(const Deadline& deadline) = 0;
  virtual void close() = 0;
  virtual bool is_open() const = 0;
  // An error means that the target has not answered, and closes the transport.
  virtual Result<Completion> execute(const Command& command, const Deadline& deadline) = 0;
};

// Uses the kernel's device, on any fabric. A call can outlast its deadline, so use it in a helper process.
std::unique_ptr<Transport> make_kernel_transport(std::string device);

// Opens a connection of its own, and never reconnects. If `before_write_data` is set, each write waits for
// the target's request for its data, and then calls the function before it sends the data.
std::unique_ptr<Transport> make_tcp_transport(scsi::Attachment attachment,
                                              std::function<void()> before_write_data = {});

}  // namespace holdfast::nvme
