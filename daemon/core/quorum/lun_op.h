// LunOp, LunResult: the primitive commands that the core orders on the quorum LUN, and their completions. The
// adapter executes them one after the other on one nexus, never repeats one, and never reconnects by itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

inline constexpr uint8_t first_slot = 0;      // starts with the device in holdfast.toml
inline constexpr uint8_t successor_slot = 1;  // the new LUN of `quorum replace`
inline constexpr uint8_t slots_max = 20;      // the remaining slots serve further witnesses

struct LunOp {
  enum class Kind : uint8_t {
    open,
    close,
    register_key,
    register_ignore,
    reserve,
    preempt,
    read_keys,
    read_reservation,
    lun_reset,
    read,
    write
  };
  uint64_t token = 0;
  Kind kind = Kind::open;
  // Each slot has its own session, and must not wait for other slots.
  uint8_t slot = first_slot;
  std::string device;     // open: empty for the one that the node is configured with
  ReservationKey own;     // register_key: the existing key
  ReservationKey other;   // register_key: the wanted one; preempt: the victim
  bool abort = false;     // preempt: also abort the victim's commands in flight
  bool may_mark = false;  // preempt: all nodes know marked NVMe keys. The node runtime sets it.
  uint64_t offset_bytes = 0;
  uint64_t size_bytes = 0;  // read
  std::string data;         // write: whole blocks; durable when it completes
  // write: then read the reservation as well, unless the session was lost. The result's code is that of the
  // write when `holder_known`, else that of the reading; unit_attention also when one came with the reading.
  bool then_read_reservation = false;
  Duration deadline = lun_command_max;
};

struct LunResult {
  uint64_t token = 0;
  ErrorCode code = ErrorCode::ok;
  std::string message;
  std::string data;                         // read
  uint64_t open_count = 0;                  // read: grows with the sessions of all clients; 0 if unknown
  ReservationKey holder;                    // read_reservation: 0 = none
  bool write_exclusive = false;             // read_reservation: of type 1
  bool holder_known = false;                // the reservation was read
  std::vector<ReservationKey> keys;         // read_keys
  uint64_t lun_bytes = 0;                   // open
  bool preempt_and_abort = false;           // open: the target has the command
  bool swallows_reset = false;              // open: the adapter does not pass a LUN reset to the target
  std::optional<Error> fencing_problem;     // open: why a takeover cannot stop the writes of the last owner
  bool write_protected = false;             // open
  std::vector<std::string> identities;      // open
  std::vector<std::string> storage_system;  // open: the names of the array
  bool ok() const { return code == ErrorCode::ok; }
  // True if the session broke, so that the outcome is unknown.
  bool session_lost() const {
    return code == ErrorCode::timeout || code == ErrorCode::connection_lost ||
           code == ErrorCode::unreachable || code == ErrorCode::cancelled || code == ErrorCode::io;
  }
};

}  // namespace holdfast::core
