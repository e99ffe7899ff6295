#include "iscsi/nvme/nvme_lun.h"

#include <algorithm>

#include "base/bytes.h"

namespace holdfast::nvme {
namespace {

using scsi::FullStatusEntry;
using scsi::ReservationType;

constexpr size_t alignment_bytes = 4096;
constexpr uint32_t action_register = 0, action_unregister = 1, action_replace = 2, ignore_existing_key = 8;
constexpr uint32_t action_acquire = 0, action_preempt_and_abort = 2, action_release = 0, action_clear = 1;

uint32_t with_type(uint32_t action, ReservationType type) {
  return action | type_code(type) << 8;
}

}  // namespace

NvmeLun::NvmeLun(const scsi::Attachment& attachment, std::unique_ptr<Transport> transport)
    : name_(attachment.text()), identity_(attachment.nvme.identity), transport_(std::move(transport)) {}

Status NvmeLun::run(const Command& command, const Deadline& deadline) {
  if (!is_open())
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to {}", name_), 0,
                "Check the paths with: nvme list-subsys");
  // A command that the target has deferred is repeated for up to 155 ms. A preempt is never repeated: SPDK
  // hands the reservation over, and reports an interruption if the writes of the victim take too long.
  const bool is_preempt = !command.admin && command.opcode == opcode::reservation_acquire &&
                          (command.words[0] & 7) == action_preempt_and_abort;
  constexpr Duration pause_max = Duration::milliseconds(80);
  for (Duration pause = Duration::milliseconds(5);; pause = pause * 2) {
    HOLDFAST_TRY(const Completion done, transport_->execute(command, deadline));
    Status result = check_status(done.status, command.name, name_);
    if (result) return {};
    if (is_preempt && done.status == status_interrupted)
      result = fail(ErrorCode::cancelled,
                    fmt::format("{} interrupted {}, so writes of the previous holder may be pending", name_,
                                command.name));
    if (is_preempt && result.error().code == ErrorCode::unsupported)
      return fail(ErrorCode::unsupported,
                  fmt::format("{} has no Preempt and Abort, so it cannot fence a node (status {:#05x})",
                              name_, done.status),
                  0, "Update the software of the target, or use other storage");
    if (result.error().uncertain() || is_inaccessible(done.status)) close();
    if (!is_open() || is_preempt || result.error().code != ErrorCode::busy || pause > pause_max ||
        pause * 2 > deadline.left())
      return result;
    sleep_for(pause);
  }
}

Result<std::string> NvmeLun::identify(Identify what, const Deadline& deadline) {
  std::string page(identify_bytes, '\0');
  RETURN_IF_ERROR(
      run(identify_command(what, what == Identify::controller ? 0 : namespace_id_, page), deadline));
  return page;
}

Status NvmeLun::learn_namespace(const Deadline& deadline) {
  HOLDFAST_TRY(const std::string controller, identify(Identify::controller, deadline));
  transfer_bytes_max_ = decode_controller(controller, &known_);
  RETURN_IF_ERROR(measure(deadline.left()));
  const auto identities = identify(Identify::identities, deadline);
  if (!identities && identities.error().code != ErrorCode::unsupported) return fail(identities.error());
  if (identities) known_.identities = decode_identities(*identities);
  if (!identity_.empty() && !identity_.starts_with("nvme.") && !is_in(identity_, known_.identities))
    return fail(ErrorCode::foreign,
                fmt::format("Cannot use {}: expected the identity {}, but found {}", name_, identity_,
                            known_.identities.empty() ? "none" : known_.identities.front()),
                0, "Check the namespace mapping on the array");
  // Only a command on the I/O queue shows whether this path can access the namespace.
  return known_.persistent_reservations ? report(deadline).transform([](const Report&) {}) : Status{};
}

Status NvmeLun::open(Duration limit) {
  Status opened = transport_->open(Deadline(limit)).and_then([&](const Connection& connection) {
    namespace_id_ = connection.namespace_id;
    known_ = {};
    known_.nvme = {connection.host_id, connection.has_own_host_id, connection.fabric, connection.advice};
    return learn_namespace(Deadline(std::max(limit, controller_start_max)));
  });
  if (opened) return {};
  close();
  if (opened.error().uncertain()) opened.error().code = ErrorCode::unreachable;  // Nothing has changed.
  return opened;
}

Result<uint64_t> NvmeLun::measure(Duration limit) {
  HOLDFAST_TRY(const std::string page, identify(Identify::size, Deadline(limit)));
  if (Status decoded = decode_namespace(page, &known_); !decoded)
    return fail("Cannot use " + name_, std::move(decoded.error()));
  return size_bytes();
}

Result<scsi::Capabilities> NvmeLun::capabilities(Duration limit) {
  RETURN_IF_ERROR(test_unit_ready(limit));
  return known_;
}

Status NvmeLun::test_unit_ready(Duration limit) {
  if (!known_.persistent_reservations) return measure(limit).transform([](uint64_t) {});
  return report(Deadline(limit)).transform([](const Report&) {});
}

Status NvmeLun::run_with_keys(const char* name, uint8_t code, uint32_t action,
                              std::vector<ReservationKey> keys, const Deadline& deadline) {
  std::string data(keys.size() * 8, '\0');
  for (size_t i = 0; i < keys.size(); ++i) put_le(as_u8(data) + i * 8, keys[i].value, 8);
  return run({name, false, code, namespace_id_, {action}, data.data(), static_cast<uint32_t>(data.size())},
             deadline);
}

Status NvmeLun::run_register(uint32_t action, ReservationKey existing, ReservationKey wanted,
                             const Deadline& deadline) {
  // A namespace that loses its reservation needs an administrator, so ask the target to keep it.
  constexpr uint32_t persist_through_power_loss = 3U << 30;
  return run_with_keys("Reservation Register", opcode::reservation_register,
                       action | (known_.aptpl_capable ? persist_through_power_loss : 0), {existing, wanted},
                       deadline);
}

Status NvmeLun::register_key(ReservationKey existing, ReservationKey wanted, Duration limit) {
  const uint32_t action = wanted.is_none()     ? action_unregister
                          : existing.is_none() ? action_register
                                               : action_replace;
  return run_register(action, existing, wanted, Deadline(limit));
}

Status NvmeLun::register_ignore(ReservationKey wanted, Duration limit) {
  const Deadline deadline(limit);
  if (wanted.is_none()) return run_register(action_unregister | ignore_existing_key, {}, {}, deadline);
  const Status replaced = run_register(action_replace | ignore_existing_key, {}, wanted, deadline);
  // Some targets replace only a key that exists.
  if (replaced || replaced.error().code != ErrorCode::conflict) return replaced;
  return run_register(action_register, {}, wanted, deadline);
}

Status NvmeLun::reserve(ReservationKey own, ReservationType type, Duration limit) {
  return run_with_keys("Reservation Acquire", opcode::reservation_acquire, with_type(action_acquire, type),
                       {own, {}}, Deadline(limit));
}

Status NvmeLun::release(ReservationKey own, ReservationType type, Duration limit) {
  return run_with_keys("Reservation Release", opcode::reservation_release, with_type(action_release, type),
                       {own}, Deadline(limit));
}

Status NvmeLun::clear(ReservationKey own, Duration limit) {
  return run_with_keys("Reservation Release", opcode::reservation_release, action_clear, {own},
                       Deadline(limit));
}

Status NvmeLun::preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool,
                        Duration limit) {
  const Deadline deadline(limit);
  const auto failed = [&](ErrorCode code, const char* cause) {
    return fail(code, fmt::format("Cannot preempt key {} on {}: {}", to_string(victim), name_, cause));
  };
  HOLDFAST_TRY(const Report before, report(deadline));
  if (std::ranges::count(before.hosts, victim, &FullStatusEntry::key) == 0)
    return failed(ErrorCode::conflict, "the key is not registered");
  RETURN_IF_ERROR(run_with_keys("Preempt and Abort", opcode::reservation_acquire,
                                with_type(action_preempt_and_abort, type), {own, victim}, deadline));
  const auto after = report(deadline);
  if (!after) {
    close();
    return fail(ErrorCode::connection_lost, after.error().message, after.error().os_errno,
                after.error().hint);
  }
  const auto is_self = [&](const FullStatusEntry& host) { return host.transport_id == known_.nvme.host_id; };
  if (before.reservation.key == victim &&
      std::ranges::none_of(after->hosts, [&](const auto& host) { return host.holder && is_self(host); }))
    return failed(ErrorCode::conflict, "another host has the reservation");
  if (std::ranges::any_of(after->hosts,
                          [&](const auto& host) { return host.key == victim && !is_self(host); }))
    return failed(ErrorCode::conflict, "the key is still registered");
  return {};
}

Result<Report> NvmeLun::report(const Deadline& deadline) {
  constexpr uint32_t extended = 1;
  std::string page(alignment_bytes, '\0');
  while (true) {
    const auto size = static_cast<uint32_t>(page.size());
    RETURN_IF_ERROR(run({"Reservation Report",
                         false,
                         opcode::reservation_report,
                         namespace_id_,
                         {size / 4 - 1, extended},
                         page.data(),
                         size},
                        deadline));
    if (report_bytes(page) <= size || size >= transfer_bytes_max_) break;
    page.assign(page.size() * 2, '\0');
  }
  auto decoded = decode_report(page);
  if (!decoded) return fail("Cannot read the reservation of " + name_, std::move(decoded.error()));
  known_.aptpl_active = decoded->persistent;
  return decoded;
}

Result<scsi::RegisteredKeys> NvmeLun::read_keys(Duration limit) {
  HOLDFAST_TRY(const Report now, report(Deadline(limit)));
  scsi::RegisteredKeys out{now.reservation.generation, {}};
  for (const auto& host : now.hosts) out.keys.push_back(host.key);
  return out;
}

Result<scsi::Reservation> NvmeLun::read_reservation(Duration limit) {
  return report(Deadline(limit)).transform([](const Report& now) { return now.reservation; });
}

Result<std::vector<FullStatusEntry>> NvmeLun::read_full_status(Duration limit) {
  return report(Deadline(limit)).transform([](const Report& now) { return now.hosts; });
}

Status NvmeLun::lun_reset(Duration) {
  return fail(ErrorCode::unsupported, "NVMe has no LUN reset");
}

Status NvmeLun::transfer(Command command, uint64_t offset_bytes, size_t size, Duration limit) {
  if (offset_bytes % alignment_bytes != 0 || size % alignment_bytes != 0 || offset_bytes > size_bytes() ||
      size > size_bytes() - offset_bytes)
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot transfer {} bytes at offset {} of {}: the range is unaligned or too large", size,
                    offset_bytes, name_));
  const Deadline deadline(limit);
  char* const data = static_cast<char*>(command.data);
  const uint32_t flags = command.words[2];
  for (size_t done = 0; done < size; done += command.size) {
    const uint64_t block = (offset_bytes + done) / known_.block_size;
    command.data = data + done;
    command.size = static_cast<uint32_t>(std::min(size - done, transfer_bytes_max_));
    command.words = {static_cast<uint32_t>(block), static_cast<uint32_t>(block >> 32),
                     flags | (command.size / known_.block_size - 1)};
    RETURN_IF_ERROR(run(command, deadline));
  }
  return {};
}

Status NvmeLun::read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) {
  return transfer({"Read", false, opcode::read, namespace_id_, {}, buffer}, offset_bytes, size, limit);
}

Status NvmeLun::write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) {
  constexpr uint32_t force_unit_access = 1U << 30;
  return transfer(
      {"Write", false, opcode::write, namespace_id_, {0, 0, force_unit_access}, const_cast<void*>(buffer)},
      offset_bytes, size, limit);
}

}  // namespace holdfast::nvme
