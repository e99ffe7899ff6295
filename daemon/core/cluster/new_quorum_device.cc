#include "core/cluster/new_quorum_device.h"

#include <algorithm>

#include "base/witness_name.h"
#include "model/lun/store.h"
#include "model/state/disks.h"

namespace holdfast::core {
namespace {

constexpr uint64_t chunk_bytes = 256 * 1024;
constexpr uint64_t blank_bytes = 1024 * 1024;  // The range that holds the signatures of disk contents.

std::unexpected<Error> trouble(const char* what, const LunResult& result) {
  return fail(result.code, std::string(what) + ": " + result.message);
}

}  // namespace

bool is_same_quorum_lun(const disk::Superblock& found, const disk::Superblock& now) {
  return !now.has_witnesses() && found.cluster_id() == now.cluster_id() && found.log_id() == now.log_id() &&
         found.moved_to().empty() && found.copy_of().empty();
}

Task<Status> NewQuorumDevice::open(std::string device) {
  queue_.turn_to(std::move(device));
  const bool is_open = co_await queue_.ensure_open(lun_open_max);
  if (!is_open)
    co_return fail(ErrorCode::unreachable,
                   fmt::format("the new LUN cannot be opened: {}", queue_.last_error));
  co_return Status{};
}

Task<void> NewQuorumDevice::close() {
  if (!queue_.open) co_return;
  LunOp op;
  op.kind = LunOp::Kind::close;
  co_await queue_.run(std::move(op));
}

Task<Result<disk::Superblock>> NewQuorumDevice::check_unused(const Tree& tree, const disk::Superblock& now) {
  uint64_t needed = std::max(quorum_lun_bytes_min, now.log_start_bytes() + now.log_size_bytes());
  if (auto unused = check_not_a_data_disk(tree, queue_.device(), queue_.identities); !unused)
    co_return fail(unused.error());
  for (const auto& resource : tree.children("resources"))
    for (const auto& version : versions_of(tree, resource))
      needed = std::max(needed, round_up_block(version.place.offset_bytes + version.place.size_bytes));
  if (queue_.lun_bytes < needed)
    co_return fail(ErrorCode::full, fmt::format("the new LUN has {} MiB, but {} MiB are needed",
                                                queue_.lun_bytes >> 20, (needed + (1 << 20) - 1) >> 20));
  HeadView head;
  bool is_blank = true;
  const std::string zeros(chunk_bytes, '\0');
  for (uint64_t at = 0; at < blank_bytes && is_blank; at += chunk_bytes) {
    const auto part = co_await read(at, chunk_bytes);
    if (!part) co_return fail(part.error());
    if (at == 0) head = decode_superblocks(*part);
    is_blank = *part == zeros;
  }
  const disk::Superblock& there = head.superblock;
  if (head.valid && there.cluster_id() != now.cluster_id())
    co_return fail(ErrorCode::foreign,
                   fmt::format("the new LUN contains the quorum of cluster '{}'. Choose another LUN, or run "
                               "on that cluster: holdfast cluster destroy --wipe-quorum",
                               there.cluster_name()));
  // Among witnesses, a loser can leave a later epoch, so the ballots decide.
  const bool is_later = there.has_witnesses() ? std::pair(there.created_wall_ms(), there.promised()) >
                                                    std::pair(now.created_wall_ms(), now.ballot())
                                              : there.epoch() > now.epoch();
  // After a rollback, the ballots may have passed those of a finished change that the cluster has forgotten.
  const bool has_later_set = there.created_wall_ms() == now.created_wall_ms() &&
                             there.witnesses().next().empty() &&
                             there.witnesses().version() > now.witnesses().version();
  if (head.valid && (is_later || has_later_set))
    co_return fail(ErrorCode::no_quorum,
                   "a newer membership of this cluster uses the LUN. Choose another LUN");
  // The file of a witness belongs to this cluster, even if its superblocks are damaged.
  if (!head.valid && !is_blank && !is_file_witness(queue_.device()))
    co_return fail(
        ErrorCode::foreign,
        "the new LUN contains other data. If you no longer need it, write zeros over the first MiB");
  co_return there;
}

Task<Status> NewQuorumDevice::simple(LunOp::Kind kind, ReservationKey own, ReservationKey other) {
  LunOp op;
  op.kind = kind;
  op.own = own;
  op.other = other;
  op.abort = kind == LunOp::Kind::preempt && queue_.preempt_and_abort;
  op.deadline = lun_command_max;
  auto result = co_await queue_.run(std::move(op));
  if (kind == LunOp::Kind::lun_reset && result.code == ErrorCode::unsupported)
    co_return fail(result.code, "the new LUN has no LUN reset", 0,
                   "Test it with: holdfast disk probe --exercise DEVICE");
  if (!result.ok()) co_return trouble("the new LUN cannot be reserved", result);
  co_return Status{};
}

Task<Result<ReservationKey>> NewQuorumDevice::holder() {
  LunOp op;
  op.kind = LunOp::Kind::read_reservation;
  op.deadline = lun_command_max;
  auto held = co_await queue_.run(std::move(op));
  if (!held.ok()) co_return trouble("the reservation of the new LUN cannot be read", held);
  if (!held.holder.is_none() && !held.write_exclusive)
    co_return fail(ErrorCode::busy,
                   fmt::format("the LUN is reserved as a data disk by key {}", to_string(held.holder)), 0,
                   "If its data is no longer needed, run: holdfast disk release DEVICE");
  co_return held.holder;
}

Task<Status> NewQuorumDevice::take(ReservationKey own, bool of_any_epoch) {
  auto held = co_await holder();
  if (!held) co_return fail(held.error());
  if (!held->is_none() && (held->tag() != own.tag() || (!of_any_epoch && held->counter() > own.counter())))
    co_return fail(ErrorCode::busy, fmt::format("the new LUN is reserved by key {}. If no host uses it any "
                                                "more, run: holdfast disk release --force DEVICE",
                                                to_string(*held)));
  const auto needs_abort = [this](const Status& reset) {
    return !reset && reset.error().code == ErrorCode::unsupported && queue_.preempt_and_abort;
  };
  // PREEMPT AND ABORT cannot end the writes of a nexus that has lost its registration.
  if (held->is_none() && queue_.preempt_and_abort && !queue_.swallows_reset) {
    const Status reset = co_await simple(LunOp::Kind::lun_reset);
    if (needs_abort(reset))
      co_return fail(ErrorCode::unsupported,
                     "the new LUN is not reserved, and has no LUN reset to stop earlier writes", 0,
                     "When no host writes to it, run: holdfast disk reserve --quorum DEVICE");
    if (!reset) co_return reset;
  }
  Status ok = co_await simple(LunOp::Kind::register_ignore, own);
  if (!ok) co_return ok;
  // The outcome is read back below. The reset aborts writes in flight.
  if (held->is_none())
    (void)co_await simple(LunOp::Kind::reserve, own);
  else
    (void)co_await simple(LunOp::Kind::preempt, own, *held);
  ok = co_await simple(LunOp::Kind::lun_reset);
  if (needs_abort(ok) && (!held->is_none() || queue_.swallows_reset))
    ok = co_await simple(LunOp::Kind::preempt, own, own);
  if (!ok) co_return ok;
  auto now = co_await holder();
  if (!now) co_return fail(now.error());
  if (*now != own)
    co_return fail(ErrorCode::busy,
                   fmt::format("key {} has taken the reservation of the new LUN", to_string(*now)));
  co_return Status{};
}

Task<Result<std::string>> NewQuorumDevice::read(uint64_t offset_bytes, uint64_t size_bytes) {
  LunOp op;
  op.kind = LunOp::Kind::read;
  op.offset_bytes = offset_bytes;
  op.size_bytes = size_bytes;
  op.deadline = lun_command_max;
  auto part = co_await queue_.run(std::move(op));
  if (!part.ok()) co_return trouble("the new LUN cannot be read", part);
  co_return std::move(part.data);
}

Task<Status> NewQuorumDevice::erase_log(const disk::Superblock& superblock) {
  const uint64_t end = superblock.log_start_bytes() + superblock.log_size_bytes();
  for (uint64_t at = superblock.log_start_bytes(); at < end; at += chunk_bytes) {
    const std::string zeros(std::min(chunk_bytes, end - at), '\0');
    const auto part = co_await read(at, zeros.size());
    if (!part) co_return fail(part.error());
    if (*part == zeros) continue;
    const Status erased = co_await write(at, zeros);
    if (!erased) co_return erased;
  }
  co_return Status{};
}

Task<Status> NewQuorumDevice::write(uint64_t offset_bytes, std::string data) {
  for (uint64_t at = 0; at < data.size(); at += chunk_bytes) {
    LunOp op;
    op.kind = LunOp::Kind::write;
    op.offset_bytes = offset_bytes + at;
    op.data = data.substr(at, chunk_bytes);
    op.deadline = lun_command_max;
    auto written = co_await queue_.run(std::move(op));
    if (!written.ok()) co_return trouble("the new LUN cannot be written", written);
  }
  co_return Status{};
}

Task<Status> NewQuorumDevice::write_superblock(const disk::Superblock& superblock) {
  for (int copy = 0; copy < 2; ++copy) {
    Status ok =
        co_await write(superblock_offset_bytes + copy * block_bytes, encode_superblock(superblock, copy));
    if (!ok) co_return ok;
  }
  co_return Status{};
}

}  // namespace holdfast::core
