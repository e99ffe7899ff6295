#include "iscsi/scsi/scsi_lun.h"

#include <algorithm>

#include "base/bytes.h"
#include "iscsi/scsi/sense.h"

namespace holdfast::scsi {
namespace {

// One event raises one unit attention at a nexus: a preempt and the reset after it make two. Five leave room.
constexpr int attempts_max = 5;
// A new nexus may find a whole queue of them.
constexpr int attempts_at_open_max = 32;
// A transient condition is retried after 5, 10, 20, 40 and 80 ms. Callers handle longer conditions.
constexpr Duration first_pause = Duration::milliseconds(5);
constexpr int pauses_max = 5;
// Larger transfers are split: targets and libiscsi both have limits from 1 MiB on.
constexpr size_t chunk_bytes = 512 * 1024;
constexpr size_t alignment_bytes = 4096;
// PERSISTENT RESERVE IN counts its buffer in 16 bits.
constexpr size_t reserve_in_bytes_max = 65528;

}  // namespace

ScsiLun::ScsiLun(Attachment attachment, std::unique_ptr<Transport> transport)
    : attachment_(std::move(attachment)), name_(attachment_.text()), transport_(std::move(transport)) {}

std::unexpected<Error> ScsiLun::drop_if_uncertain(Error error) {
  if (error.uncertain() || error.code == ErrorCode::unreachable) transport_->close();
  return fail(std::move(error));
}

Result<size_t> ScsiLun::run(const Command& command, const Deadline& deadline, int attempts) {
  const bool reads = command.direction == Direction::in || command.changes_nothing;
  for (int attempt = 1, pauses = 0;;) {
    Result<Completion> answer = transport_->execute(command, deadline);
    if (!answer) return drop_if_uncertain(std::move(answer.error()));
    last_ = *answer;
    if (is_unit_attention(*answer)) {
      ++unit_attentions_;
      if (reports_lun_reset(*answer)) ++reset_attentions_;
      shaken_ = shaken_ || shakes_reservation(*answer);
      if (attempt++ < attempts && !deadline.passed()) continue;
    } else if (is_deferred(*answer) || (reads && is_interrupted(*answer))) {
      // Half of the remaining time stays for the command itself.
      if (const Duration pause = first_pause * (1 << pauses);
          pauses++ < pauses_max && pause * 2 < deadline.left()) {
        sleep_for(pause);
        continue;
      }
    }
    Status verdict = judge(*answer, command.name, name_);
    if (!verdict) return drop_if_uncertain(std::move(verdict.error()));
    return answer->transferred;
  }
}

Result<size_t> ScsiLun::run(const Command& command, const Deadline& deadline) {
  return run(command, deadline, attempts_max);
}

Result<size_t> ScsiLun::run_write(const Command& command, const Deadline& deadline) {
  for (int attempt = 1;; ++attempt) {
    auto put = run(command, deadline, 1);
    const bool harmless = !put && put.error().code == ErrorCode::unit_attention && !shaken_;
    if (!harmless || attempt == attempts_max || deadline.passed()) return put;
  }
}

Status ScsiLun::fetch(const Command& command, std::vector<uint8_t>& answer, const Deadline& deadline) {
  HOLDFAST_TRY(size_t got, run(command, deadline));
  answer.resize(std::min(got, answer.size()));
  return {};
}

Status ScsiLun::open(Duration limit) {
  Deadline deadline(limit);
  ready_ = false;
  RETURN_IF_ERROR(transport_->open(deadline));
  Status done = become_ready(deadline);
  if (done) done = learn_basics(deadline);
  if (done) {
    learn_caching(deadline);
    learn_limits(deadline);
    learn_persistence(deadline);
    ready_ = transport_->is_open();
    shaken_ = false;
    if (ready_) return {};
    done = fail(ErrorCode::unreachable, fmt::format("LUN {} stopped answering while it was opened", name_));
  }
  transport_->close();
  Error error = std::move(done.error());
  // Nothing that changes the target was sent, so nothing is uncertain.
  if (error.uncertain()) error.code = ErrorCode::unreachable;
  return fail(std::move(error));
}

// A path that stands by refuses this, and takes reservations all the same (SPC-4, 5.15.2.4.4).
Status ScsiLun::become_ready(const Deadline& deadline) {
  stands_by_ = false;
  Status ready = ask_if_ready(deadline, attempts_at_open_max);
  if (ready) return {};
  stands_by_ = transport_->is_open() && is_standby(last_);
  return stands_by_ ? Status{} : ready;
}

Status ScsiLun::learn_basics(const Deadline& deadline) {
  std::vector<uint8_t> answer;
  RETURN_IF_ERROR(fetch(inquiry_command(answer), answer, deadline));
  if (answer.empty() || (answer[0] & 0xe0) != 0)
    return fail(ErrorCode::not_found, fmt::format("There is no LUN {}", name_), 0,
                "Check the LUN number, and that the array maps the LUN to this node");
  if ((answer[0] & 0x1f) != 0)
    return fail(ErrorCode::unsupported,
                fmt::format("LUN {} is not a disk (SCSI device type {})", name_, answer[0] & 0x1f));
  basics_ = {};
  decode_inquiry(answer, basics_);
  return learn_size(deadline);
}

Result<uint64_t> ScsiLun::measure(Duration limit) {
  if (!is_open())
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to LUN {}", name_), 0,
                "Check the network path to the storage");
  RETURN_IF_ERROR(learn_size(Deadline(limit)));
  return size_bytes();
}

Status ScsiLun::learn_size(const Deadline& deadline) {
  std::vector<uint8_t> answer;
  RETURN_IF_ERROR(fetch(read_capacity_command(answer), answer, deadline));
  if (answer.size() < 12)
    return fail(ErrorCode::corrupt, fmt::format("LUN {} does not report its size", name_), 0,
                "Check the LUN on the array");
  const uint64_t last_block = get_be(&answer[0], 8);
  basics_.block_count = last_block + 1;
  basics_.block_size = static_cast<uint32_t>(get_be(&answer[8], 4));
  if (basics_.block_size < 512 || alignment_bytes % basics_.block_size != 0)
    return fail(
        ErrorCode::unsupported,
        fmt::format("LUN {} has blocks of {} bytes; 512 to 4096 are supported", name_, basics_.block_size));
  if (last_block >= static_cast<uint64_t>(INT64_MAX) / basics_.block_size)
    return fail(ErrorCode::corrupt, fmt::format("LUN {} reports an impossible size", name_), 0,
                "Check the LUN on the array");
  return {};
}

void ScsiLun::learn_caching(const Deadline& deadline) {
  constexpr size_t header_bytes = 4;
  // A target that does not tell is treated as having a cache that must be flushed.
  basics_.write_cache = true;
  basics_.dpofua = basics_.write_protected = false;
  std::vector<uint8_t> answer;
  if (!fetch(caching_page_command(answer), answer, deadline) || answer.size() < header_bytes) return;
  basics_.dpofua = (answer[2] & 0x10) != 0;
  basics_.write_protected = (answer[2] & 0x80) != 0;
  size_t page = header_bytes + answer[3];
  if (answer.size() > page + 2 && (answer[page] & 0x3f) == 0x08)
    basics_.write_cache = (answer[page + 2] & 0x04) != 0;
}

void ScsiLun::learn_limits(const Deadline& deadline) {
  std::vector<uint8_t> page;
  transfer_blocks_max_ = 0;
  basics_.compare_and_write = false;
  if (!fetch(vital_page_command(0xb0, page), page, deadline) || page.size() < 12 || page[1] != 0xb0) return;
  basics_.compare_and_write = page[5] > 0;
  transfer_blocks_max_ = get_be(&page[8], 4);
}

void ScsiLun::learn_persistence(const Deadline& deadline) {
  std::vector<uint8_t> answer;
  if (!attachment_.persist_through_power_loss) return;  // one question less on every open
  if (fetch_reserve_in(ReserveIn::report_capabilities, answer, deadline))
    decode_pr_capabilities(answer, basics_);
}

// Some arrays answer with a reservation conflict if another initiator holds the LUN. The LUN is then ready.
Status ScsiLun::ask_if_ready(const Deadline& deadline, int attempts) {
  Command ask = test_unit_ready_command();
  ask.changes_nothing = true;
  auto ready = run(ask, deadline, attempts);
  if (ready || ready.error().code == ErrorCode::conflict) return {};
  return fail(std::move(ready.error()));
}

Status ScsiLun::test_unit_ready(Duration limit) {
  return ask_if_ready(Deadline(limit), attempts_max);
}

Status ScsiLun::reserve_out(ReserveOut action, const ReserveOutParameters& parameters, Duration limit) {
  std::vector<uint8_t> list;
  const Deadline deadline(limit);
  auto answer = run(reserve_out_command(action, parameters, list), deadline);
  if (answer) return {};
  // LIO says "not ready, logical unit communication failure" (02/0800) to RESERVE, RELEASE and CLEAR of an
  // initiator that is not registered, where SPC-4 wants a reservation conflict. A caller that was preempted
  // meanwhile must learn that, and not be told to try again. Only the list of keys tells the two apart.
  const bool about_own_key =
      action == ReserveOut::reserve || action == ReserveOut::release || action == ReserveOut::clear;
  if (about_own_key && answer.error().code == ErrorCode::busy && !deadline.passed()) {
    std::vector<uint8_t> listed;
    RETURN_IF_ERROR(fetch_reserve_in(ReserveIn::read_keys, listed, deadline));
    HOLDFAST_TRY(RegisteredKeys registered, decode_keys(listed));
    if (!is_in(parameters.key, registered.keys))
      return fail(ErrorCode::conflict,
                  fmt::format("{}; {} is not registered", answer.error().message, to_string(parameters.key)));
  }
  return fail(std::move(answer.error()));
}

Status ScsiLun::register_key(ReservationKey existing, ReservationKey wanted, Duration limit) {
  bool persist = attachment_.persist_through_power_loss && basics_.aptpl_capable;
  return reserve_out(ReserveOut::register_key, {existing, wanted, ReservationType::none, persist}, limit);
}

Status ScsiLun::register_ignore(ReservationKey wanted, Duration limit) {
  bool persist = attachment_.persist_through_power_loss && basics_.aptpl_capable;
  return reserve_out(ReserveOut::register_ignore, {{}, wanted, ReservationType::none, persist}, limit);
}

Status ScsiLun::reserve(ReservationKey own, ReservationType type, Duration limit) {
  return reserve_out(ReserveOut::reserve, {own, {}, type}, limit);
}

Status ScsiLun::release(ReservationKey own, ReservationType type, Duration limit) {
  return reserve_out(ReserveOut::release, {own, {}, type}, limit);
}

Status ScsiLun::clear(ReservationKey own, Duration limit) {
  return reserve_out(ReserveOut::clear, {own}, limit);
}

Status ScsiLun::preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool abort,
                        Duration limit) {
  return reserve_out(abort ? ReserveOut::preempt_and_abort : ReserveOut::preempt, {own, victim, type}, limit);
}

Status ScsiLun::fetch_reserve_in(ReserveIn action, std::vector<uint8_t>& answer, const Deadline& deadline) {
  answer.assign(4096, 0);
  RETURN_IF_ERROR(fetch(reserve_in_command(action, answer), answer, deadline));
  if (action == ReserveIn::report_capabilities || announced_bytes(answer) <= answer.size()) return {};
  answer.assign(std::min(announced_bytes(answer), reserve_in_bytes_max), 0);
  // Registrations may come in between; the decoders refuse an answer that is still cut.
  return fetch(reserve_in_command(action, answer), answer, deadline);
}

Result<RegisteredKeys> ScsiLun::read_keys(Duration limit) {
  std::vector<uint8_t> answer;
  RETURN_IF_ERROR(fetch_reserve_in(ReserveIn::read_keys, answer, Deadline(limit)));
  return decode_keys(answer);
}

Result<Reservation> ScsiLun::read_reservation(Duration limit) {
  std::vector<uint8_t> answer;
  RETURN_IF_ERROR(fetch_reserve_in(ReserveIn::read_reservation, answer, Deadline(limit)));
  shaken_ = false;
  return decode_reservation(answer);
}

Result<std::vector<FullStatusEntry>> ScsiLun::read_full_status(Duration limit) {
  std::vector<uint8_t> answer;
  RETURN_IF_ERROR(fetch_reserve_in(ReserveIn::read_full_status, answer, Deadline(limit)));
  return decode_full_status(answer);
}

Status ScsiLun::lun_reset(Duration limit) {
  Status done = transport_->lun_reset(Deadline(limit));
  // A new login would wait for the pending reset, and on LIO block the logins of all initiators.
  if (done || done.error().code == ErrorCode::timeout) return done;
  return drop_if_uncertain(std::move(done.error()));
}

Status ScsiLun::check_range(uint64_t offset_bytes, size_t size) const {
  if (!is_open())
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to LUN {}", name_), 0,
                "Check the network path to the storage");
  if (offset_bytes % alignment_bytes != 0 || size % alignment_bytes != 0)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Offset {} and size {} on LUN {} are not multiples of 4096 bytes", offset_bytes,
                            size, name_));
  if (offset_bytes > size_bytes() || size > size_bytes() - offset_bytes)
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Offset {} and size {} reach beyond the end of LUN {}", offset_bytes, size, name_));
  return {};
}

size_t ScsiLun::transfer_bytes_max() const {
  uint64_t most = std::min<uint64_t>(chunk_bytes, transport_->transfer_bytes_max());
  if (transfer_blocks_max_ != 0) most = std::min(most, transfer_blocks_max_ * basics_.block_size);
  // A limit below one aligned piece cannot be honoured by aligned requests; such targets are not seen.
  return std::max<uint64_t>(alignment_bytes, most / alignment_bytes * alignment_bytes);
}

Status ScsiLun::read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) {
  RETURN_IF_ERROR(check_range(offset_bytes, size));
  Deadline deadline(limit);
  auto* bytes = static_cast<uint8_t*>(buffer);
  for (size_t done = 0; done < size;) {
    size_t chunk = std::min(size - done, transfer_bytes_max());
    uint64_t at = offset_bytes + done;
    if (transport_->has_block_reads()) {
      Status got = transport_->read_blocks(at, bytes + done, chunk, deadline);
      if (!got) return drop_if_uncertain(std::move(got.error()));
    } else {
      auto blocks = static_cast<uint32_t>(chunk / basics_.block_size);
      HOLDFAST_TRY(size_t got,
                   run(read_command(at / basics_.block_size, blocks, bytes + done, chunk), deadline));
      if (got != chunk)
        return drop_if_uncertain({ErrorCode::io, 0, fmt::format("LUN {} returned a short read", name_), ""});
    }
    done += chunk;
  }
  return {};
}

Status ScsiLun::write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) {
  RETURN_IF_ERROR(check_range(offset_bytes, size));
  Deadline deadline(limit);
  const auto* bytes = static_cast<const uint8_t*>(buffer);
  for (size_t done = 0; done < size;) {
    // Repeating the write would write without the reservation that protected it.
    if (shaken_)
      return fail(
          ErrorCode::unit_attention,
          fmt::format("Cannot write to LUN {}: it was reset, or its reservation was preempted", name_), 0,
          "Read the reservation before writing again");
    size_t chunk = std::min(size - done, transfer_bytes_max());
    uint64_t at = offset_bytes + done;
    auto blocks = static_cast<uint32_t>(chunk / basics_.block_size);
    HOLDFAST_TRY(size_t put, run_write(write_command(at / basics_.block_size, blocks, bytes + done, chunk,
                                                     basics_.dpofua),
                                       deadline));
    if (put != chunk)
      return drop_if_uncertain({ErrorCode::io, 0, fmt::format("LUN {} accepted a short write", name_), ""});
    done += chunk;
  }
  if (basics_.dpofua || !basics_.write_cache) return {};
  auto flushed = run(synchronize_cache_command(), deadline);
  // Without the command there is no cache that it could flush.
  if (!flushed && flushed.error().code != ErrorCode::unsupported) return fail(std::move(flushed.error()));
  return {};
}

}  // namespace holdfast::scsi
