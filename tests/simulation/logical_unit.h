// LogicalUnit: a disk as its target shows it: SCSI commands in, status, sense and data out, with persistent
// reservations as SPC-4 5.13 describes them and the differences of real targets
// (docs/internals/protocols/reservations.md). It knows no time: whoever uses it decides when a command
// arrives, and when a write that was accepted lands. Between the two the write is in flight, where only
// PREEMPT AND ABORT, a reset or a restart of the target can stop it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time/time.h"
#include "iscsi/scsi/lun.h"
#include "iscsi/scsi/transport.h"

namespace holdfast::sim {

using Nexus = uint32_t;  // one initiator port and one target port

// What is written: many hands pass it on, none changes it.
using Bytes = std::shared_ptr<const std::string>;

// How targets differ.
struct TargetKind {
  bool preempt_and_abort = true;
  bool same_nexus = true;  // a session that comes back with its ISID is the same nexus; else the old one is a
                           // dead twin that stays registered
  bool persistent = false;  // APTPL: reservations survive a restart
  // False: the host adapter has no LUN reset. PREEMPT AND ABORT of the sender's own key then also aborts the
  // sender's writes. Other targets are assumed not to do that, because Holdfast must not rely on it there.
  bool has_reset = true;

  // An NVMe namespace has no reset and no unit attentions, and its nexuses are hosts.
  // Only TCP offers further host ids, unless the array maps its namespaces to known host ids.
  enum class Nvme : uint8_t { no, tcp, fixed_host_ids };
  Nvme nvme = Nvme::no;
  // What Preempt and Abort does with the writes of its victims. The last two do not conform.
  enum class Abort : uint8_t { waits, discards, missing, ignored };
  Abort abort = Abort::waits;
  // After this time a waiting preempt ends with Command Interrupted (21h), as on SPDK. 0: no limit.
  Duration abort_limit;
  bool serializes = true;  // Other reservation commands wait for that preempt.
  bool lax = false;        // Some preempts succeed without any effect, as on SPDK and older Linux.
  bool replace_needs_registration = false;  // also if the command ignores the existing key
  bool same_key_counts = true;              // Replacing a key by itself raises the generation.
  bool lists_each_controller = false;       // The report has several entries for a host.
  bool separate_gateways = false;           // The second portal has reservations of its own.
  bool is_nvme() const { return nvme != Nvme::no; }
};

TargetKind nvme_kind(TargetKind::Nvme fabric);

// An NVMe reservation command travels in a CDB with this operation code. Byte 1 is its opcode, byte 2 its
// portal, and bytes 4 to 7 are its dword 10.
constexpr uint8_t nvme_in_cdb = 0xc0;
// These NVMe statuses take the place of the SCSI status in an Answer.
constexpr uint8_t nvme_invalid_field = 0x03, nvme_interrupted = 0x21;
std::string host_id_of(Nexus host);

// Memory of a disk, all zero in the beginning. It goes from one world to the next, and only what was written
// is cleared: most of a history's page faults otherwise.
class Medium {
 public:
  explicit Medium(uint64_t bytes);
  ~Medium();
  Medium(const Medium&) = delete;
  Medium& operator=(const Medium&) = delete;
  const char* at(uint64_t offset_bytes) const { return pages_ + offset_bytes; }
  void write(uint64_t offset_bytes, std::string_view data);
  // How many of these bytes, from their end, were never written.
  uint64_t blank_end(uint64_t offset_bytes, uint64_t size) const;

 private:
  const uint64_t bytes_;
  char* pages_;
  std::vector<bool> written_;  // by part of part_bytes
};

// A command on its way to the unit.
struct Request {
  std::array<uint8_t, 16> cdb{};
  size_t room_bytes = 0;  // for the answer
  Bytes data;             // that goes out with it
  std::string by;         // who writes, for the checkers
};

struct Answer {
  uint8_t status = 0, sense_key = 0;
  uint16_t sense_code = 0;
  std::string data;
  uint64_t write = 0;  // accepted, and in flight until it lands
  // That follow `data`. Most of a log is blank, and copying it twice was a twentieth of all work.
  size_t zeros = 0;
  std::vector<uint64_t> awaited;  // The answer is sent when these writes are no longer in flight.

  size_t copy_to(void* room, size_t room_bytes) const;  // how many bytes it took
};

Request write_request(uint64_t offset_bytes, Bytes data, std::string by);

class LogicalUnit {
 public:
  struct Write {
    uint64_t id = 0;
    Nexus nexus = 0;
    uint64_t offset_bytes = 0;
    Bytes data;
    size_t size = 0;  // less than all of `data` when the rest was torn off
    std::string by;
    // Its nexus took the reservation by a PREEMPT that aborts nothing, and there was no reset since.
    // On NVMe: another write was in flight when it was accepted.
    bool unfenced = false;
  };

  // `name`: the last bytes of its NAA identity, in hexadecimal digits.
  LogicalUnit(uint64_t bytes, TargetKind kind, std::string name);

  const TargetKind& kind() const { return kind_; }
  uint64_t bytes() const { return bytes_; }
  const std::string& name() const { return name_; }

  void login(Nexus nexus);
  // Takes effect at once.
  Answer execute(Nexus nexus, const Request& request);
  // True if the command must wait for an earlier preempt.
  bool defers(const Request& request) const;
  bool is_any_in_flight(const std::vector<uint64_t>& writes) const;
  // The preempt that waited for `writes` has ended.
  void stop_awaiting(const std::vector<uint64_t>& writes);
  Answer reset(Nexus nexus);
  // Something that changes nothing about reservations; told once.
  void tell(Nexus nexus, uint16_t sense_code) { raise(nexus, sense_code); }
  // False: it was aborted. `part` of the blocks only: the rest was torn off.
  bool land(uint64_t id, double part = 1.0);
  bool lose(uint64_t id) { return flying_.erase(id) != 0; }
  void misdirect(uint64_t id, uint64_t offset_bytes);
  // Told of every write that lands.
  std::function<void(const Write&)> on_landed;
  std::vector<uint64_t> flying() const;

  // What the reservation says.
  ReservationKey holder_key() const;
  void give_away();
  // What 'holdfast disk reserve' does. Does nothing if the LUN is reserved.
  void reserve_idle(ReservationKey key, scsi::ReservationType type);

  // The target restarts. `image`: the reservations it comes back with, null = none. What is in flight is
  // gone, unless the other half of a redundant controller has it and puts it down.
  struct Image {
    std::map<Nexus, ReservationKey> keys;
    Nexus holder = 0;
    scsi::ReservationType type = scsi::ReservationType::none;
  };
  Image image() const { return {keys_, holder_, type_}; }
  void restart(const Image* image, bool writes_survive = false);

  // Straight at the medium, for formatting and for damage.
  const Medium& medium() const { return medium_; }
  void poke(uint64_t offset_bytes, std::string_view data);
  std::string peek(uint64_t offset_bytes, uint64_t size) const;

 private:
  Answer inquire(const Request& request) const;
  Answer capacity() const;
  Answer reserve_in(const Request& request) const;
  Answer reserve_out(Nexus nexus, const Request& request);
  Answer enroll(Nexus nexus, ReservationKey key);
  Answer preempt(Nexus nexus, ReservationKey victim, scsi::ReservationType type, bool abort);
  // nvme_unit.cc
  Answer execute_nvme(Nexus host, const Request& request);
  Answer nvme_register(Nexus host, uint8_t word, ReservationKey given, ReservationKey wanted);
  Answer nvme_report() const;
  Answer nvme_preempt(Nexus host, ReservationKey victim);
  Answer transfer(Nexus nexus, const Request& request);
  void raise(Nexus nexus, uint16_t sense_code);
  bool may_write(Nexus nexus) const;
  void drop(Nexus nexus, bool abort);
  void release(Nexus by);

  TargetKind kind_;
  uint64_t bytes_;
  const std::string name_;
  Medium medium_;
  std::map<Nexus, ReservationKey> keys_;
  std::map<Nexus, std::vector<uint16_t>> attentions_;  // those that wait, oldest first
  Nexus holder_ = 0;
  Nexus owes_reset_ = 0;
  scsi::ReservationType type_ = scsi::ReservationType::none;
  uint32_t generation_ = 0;
  uint64_t next_write_ = 1;
  std::map<uint64_t, Write> flying_;
  std::vector<uint64_t> awaited_;                // by the last preempt that waits
  std::unique_ptr<LogicalUnit> second_gateway_;  // only its reservations are used
};

}  // namespace holdfast::sim
