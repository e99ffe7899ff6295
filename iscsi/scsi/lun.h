// Lun: one nexus to one logical unit, as the quorum and the disks use it: persistent reservations, LUN reset,
// block I/O. The backends are ScsiLun and nvme::NvmeLun. On NVMe a host takes the place of a nexus.
//
// It reports what happened and decides nothing: it never reconnects and never replays. It repeats a command
// only if the command changes nothing, or if the target reported that it was not executed. Rules and
// outcomes: docs/internals/protocols/reservations.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"

namespace holdfast::scsi {

// Type codes of SPC-3, as they travel in PERSISTENT RESERVE commands.
enum class ReservationType : uint8_t {
  none = 0,
  write_exclusive = 1,
  exclusive_access = 3,
  write_exclusive_registrants_only = 5,
  exclusive_access_registrants_only = 6,
  write_exclusive_all_registrants = 7,
  exclusive_access_all_registrants = 8,
};
std::string_view to_string(ReservationType type);

// READ RESERVATION. With an all-registrants type the key is 0 and every registrant holds.
struct Reservation {
  ReservationKey key;
  ReservationType type = ReservationType::none;
  uint32_t generation = 0;
  bool held() const { return type != ReservationType::none; }
  bool operator==(const Reservation&) const = default;
};

// READ KEYS. A key appears once for each nexus that registered it: twins are visible.
struct RegisteredKeys {
  uint32_t generation = 0;
  std::vector<ReservationKey> keys;
};

struct FullStatusEntry {
  ReservationKey key;
  bool holder = false;
  ReservationType type = ReservationType::none;
  uint16_t relative_port = 0;
  std::string transport_id;  // iSCSI: "iqn…,i,0x<isid>"; NVMe: the host id; others: "protocol N: <hex>"
};

// Who answers a LUN reset on a path: docs/internals/protocols/reservations.md, "A reset that does not arrive".
enum class ResetRoute : uint8_t {
  direct,     // the target, because this node has the session
  unknown,    // a host adapter, which should pass the reset on
  swallowed,  // an emulated adapter that reports success, but cancels only the commands of its own guest
};

struct Capabilities {
  uint32_t block_size = 0;
  uint64_t block_count = 0;
  std::string vendor, product, revision;
  std::vector<std::string>
      identities;  // VPD 0x83 designators of the unit: naa.…, eui.…, t10.…, scsi-name.…, best first
  std::string serial;        // VPD 0x80
  bool dpofua = false;       // WRITE honours Force Unit Access
  bool write_cache = false;  // WCE of the caching mode page; true when the target does not say
  bool write_protected = false;
  bool persistent_reservations = false;
  bool preempt_and_abort = false;
  bool read_full_status = false;
  bool aptpl_capable = false;  // registrations can survive a power loss of the target
  bool aptpl_active = false;
  bool all_target_ports = false;
  bool compare_and_write = false;
  bool specifies_initiators = false;  // a registration may name other initiator ports (SPEC_I_PT)
  uint16_t types_mask = 0;            // bit n = type code n is supported; 0: the target does not say
  struct Nvme {
    std::string host_id;           // to which the registration of this session belongs; empty on SCSI
    bool has_own_host_id = false;  // no other session, earlier or later, has this host id
    std::string fabric;            // "tcp", "fc" or "rdma"
    std::string advice;            // about a setting of the connection; may be empty
  } nvme;
  bool is_nvme() const { return !nvme.host_id.empty(); }
  // A SCSI disk is written through several nexuses. An NVMe host is the holder on all its paths.
  ReservationType data_disk_type() const {
    return is_nvme() ? ReservationType::write_exclusive : ReservationType::write_exclusive_registrants_only;
  }
  // Whether a victim is taken from the LUN by PREEMPT AND ABORT; else by PREEMPT and LOGICAL UNIT RESET.
  // Linux' own target (LIO) has the command, but one that meets a write may hang it, for all initiators and
  // until it is booted: docs/internals/decisions/0005.
  bool may_abort() const { return preempt_and_abort && !is_linux_target(); }
  // By what it answers: many appliances ship it under their own name.
  bool is_linux_target() const;
  // Like is_linux_target(), but only by its vendor and identity, which no other target has.
  bool is_named_linux_target() const;
  // A type that the target does not deny; whoever reserves finds out.
  bool supports(ReservationType type) const {
    return types_mask == 0 || ((types_mask >> static_cast<int>(type)) & 1) != 0;
  }
};

// Where a LUN is and who we are.
struct Attachment {
  enum class Kind : uint8_t { none, iscsi, block_device, nvme_tcp };

  // Reads "iscsi://[LOGIN@]HOST:PORT/IQN/LUN" or "/dev/…" (a whole disk). The host is numeric, because a
  // name lookup would block. LOGIN is "USER%PASSWORD", or
  // "user=…,password=…[,target_user=…,target_password=…]" with percent-encoded values. Errors:
  // invalid_argument, which never quotes the text.
  static Result<Attachment> parse(std::string_view text);

  // The same, and "iscsi://[user%pass@]HOST:PORT,HOST:PORT/IQN/LUN": one for each portal.
  static Result<std::vector<Attachment>> parse_all(std::string_view text);

  Kind kind = Kind::none;
  std::string host;  // iSCSI: numeric address without brackets
  uint16_t port = 3260;
  bool is_one_of_several = false;  // there are other paths: a silent one is given up sooner
  bool is_quorum = false;          // its resets go before those of other kernel disks
  std::string target;
  uint16_t lun = 0;
  std::string user, password;                // CHAP; both empty = none
  std::string target_user, target_password;  // mutual CHAP: the credentials that the target must present
  std::string device;                        // block device: the path as given

  // iSCSI only. Together they name our end of the nexus, so they must differ between nodes and between the
  // paths of one node, and must be the same after every restart: a registration belongs to them.
  std::string initiator_name;
  uint32_t isid_qualifier = 0;

  // Ask that registrations survive a power loss of the target (APTPL) whenever the target can. Off: LIO
  // refuses the registration when its /var/target/pr is missing, and amnesia is judged by the superblock
  // anyway.
  bool persist_through_power_loss = false;

  // NVMe/TCP only, besides `host`, `port` and `target`. These attachments come from nvme::tcp_paths().
  struct Nvme {
    uint32_t namespace_id = 0;
    std::string identity, host_nqn;
    std::string host_id;                    // empty: a new host id for each session
    std::string source_address, interface;  // may be empty
  } nvme;

  // iSCSI: "192.0.2.1:3260", "[fd00::1]:3260".
  std::string portal() const;
  // For messages: never contains the password.
  std::string text() const;
};

// Blocking calls, each with the longest time it may take. Not thread-safe: one thread owns a Lun.
// After an error that is uncertain(), or `unreachable`, the session is dead: is_open() is false. Call open()
// again (the target sees the same initiator port) and verify keys, holder and generation before any I/O.
class Lun {
 public:
  virtual ~Lun() = default;

  // Connects, logs in, consumes pending unit attentions, learns size and caching. Executes nothing that
  // matters, so its failures are never uncertain: unreachable, permission (CHAP), not_found, unsupported,
  // invalid_argument.
  virtual Status open(Duration deadline) = 0;
  // Drops the session without a logout. Never blocks.
  virtual void close() = 0;
  virtual bool is_open() const = 0;
  Status ensure_open(Duration deadline) { return is_open() ? Status{} : open(deadline); }

  virtual Result<Capabilities> capabilities(Duration deadline) = 0;
  // Also answers the pings of an iSCSI target, which drops sessions that stay silent: LIO after 15 to 30 s.
  virtual Status test_unit_ready(Duration deadline) = 0;

  // REGISTER; `wanted` 0 unregisters. conflict: `existing` is not our key.
  virtual Status register_key(ReservationKey existing, ReservationKey wanted, Duration deadline) = 0;
  // REGISTER AND IGNORE EXISTING KEY.
  virtual Status register_ignore(ReservationKey wanted, Duration deadline) = 0;
  virtual Status reserve(ReservationKey own, ReservationType type, Duration deadline) = 0;
  virtual Status release(ReservationKey own, ReservationType type, Duration deadline) = 0;
  virtual Status clear(ReservationKey own, Duration deadline) = 0;
  // PREEMPT or PREEMPT AND ABORT. conflict: we are not registered with `own`, or nobody has `victim`.
  // unsupported: the target has no PREEMPT AND ABORT.
  virtual Status preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool abort,
                         Duration deadline) = 0;
  virtual Result<RegisteredKeys> read_keys(Duration deadline) = 0;
  virtual Result<Reservation> read_reservation(Duration deadline) = 0;
  virtual Result<std::vector<FullStatusEntry>> read_full_status(Duration deadline) = 0;
  // LOGICAL UNIT RESET: every command in flight, of every initiator, is gone when it returns, unless
  // reset_route() is `swallowed`.
  // unsupported: the target or the host adapter has no reset, or refuses it. busy: another reset is in the
  // way. timeout: the target may still finish the reset. Unlike other timeouts, this one can leave the
  // session open. A kernel disk may also wait up to `deadline` for its turn. Most callers need
  // reset_and_wait() of reset.h.
  virtual Status lun_reset(Duration deadline) = 0;

  // `offset_bytes` and `size` are multiples of 4096 and inside the LUN, else invalid_argument.
  virtual Status read(uint64_t offset_bytes, void* buffer, size_t size, Duration deadline) = 0;
  // Durable when it returns ok: FUA where the target has it, else SYNCHRONIZE CACHE when it has a write
  // cache.
  virtual Status write(uint64_t offset_bytes, const void* buffer, size_t size, Duration deadline) = 0;
  virtual uint64_t size_bytes() const = 0;
  // Asks for the size again: a LUN may have grown since open().
  virtual Result<uint64_t> measure(Duration) { return size_bytes(); }

  // This path stands by (ALUA): it takes reservations, but neither reads nor writes. As of open().
  virtual bool stands_by() const { return false; }
  // How many unit attentions were met since creation: a change means "somebody reset, preempted or resized:
  // look".
  virtual uint64_t unit_attention_count() const { return 0; }
  // The number of those unit attentions that reported a LUN reset by any initiator.
  virtual uint64_t reset_attention_count() const { return 0; }
  // As of open().
  virtual ResetRoute reset_route() const { return ResetRoute::direct; }
};

// A closed Lun of the right backend. Never null; what is wrong with the attachment is told by open().
std::unique_ptr<Lun> make_lun(const Attachment& attachment);

}  // namespace holdfast::scsi
