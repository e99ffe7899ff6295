#include "iscsi/probe/exercise.h"

#include <algorithm>

#include "iscsi/block/signatures.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/scsi/reset.h"

namespace holdfast::scsi {
namespace {

constexpr size_t test_block_bytes = 4096;
constexpr uint64_t test_block_at = examined_head_bytes - test_block_bytes;  // within the range found empty

std::unexpected<Error> not_shared(const ProbePath& path, const ProbePath& other) {
  return fail(
      ErrorCode::unsupported,
      fmt::format("path {} does not share reservations with path {}, so the storage cannot fence a node",
                  other.name, path.name),
      0, "Use a single gateway, or storage whose gateways share their reservations");
}

// The test of one path. Each step is recorded, and returns whether it passed.
class PathTest {
 public:
  PathTest(const std::vector<ProbePath>& paths, const ProbePath& path, const Capabilities& can, uint16_t tag,
           Duration limit, CommandTest* out)
      : paths_(paths),
        path_(path),
        lun_(*path.lun),
        can_(can),
        first_(ReservationKey::make(tag, 0, NodeId{0xfd})),
        second_(ReservationKey::make(tag, 0, NodeId{0xfe})),
        absent_(ReservationKey::make(tag, 0, NodeId{0xff})),
        limit_(limit),
        out_(*out) {}

  bool run() {
    if (!step("open", lun_.ensure_open(limit_)) || !step("nobody is registered", is_unused())) return false;
    const bool passed = run_type(ReservationType::write_exclusive) &&
                        (can_.is_nvme() || run_type(can_.data_disk_type())) &&
                        step("register", lun_.register_key({}, first_, limit_)) &&
                        step("clear", lun_.clear(first_, limit_)) && step("no key is left", is_unused());
    if (const Status cleaned = passed ? Status{} : clean_up(); !cleaned) step("clean up", cleaned);
    return passed;
  }

 private:
  bool step(const char* name, const Status& result) {
    out_.steps.push_back({name, result.has_value(), result ? "" : result.error().text(), path_.name});
    return result.has_value();
  }

  bool run_type(ReservationType type) {
    return step("register", lun_.register_key({}, first_, limit_)) &&
           step("register and ignore", lun_.register_ignore(first_, limit_)) &&
           step("reserve", lun_.reserve(first_, type, limit_)) &&
           step("the holder is shown", holder_is(lun_, first_, type)) &&
           step("change the key while holding", lun_.register_key(first_, second_, limit_)) &&
           step("the holder follows the key", holder_is(lun_, second_, type)) &&
           (paths_.size() == 1 || step("all paths show the holder", is_shown_everywhere(type))) &&
           step("a stale key is refused", refused(lun_.register_key(first_, absent_, limit_))) &&
           (can_.is_nvme() || run_plain_preempts(type)) && (lun_.stands_by() || run_on_active_path(type)) &&
           step("release", lun_.release(second_, type, limit_)) &&
           step("unregister", lun_.register_key(second_, {}, limit_));
  }

  // The NVMe backend sends neither command.
  bool run_plain_preempts(ReservationType type) {
    return step("preempting an absent key is refused",
                refused(lun_.preempt(second_, absent_, type, false, limit_))) &&
           step("preempt", lun_.preempt(second_, second_, type, false, limit_));
  }

  bool run_on_active_path(ReservationType type) {
    return (!can_.may_abort() || preempt_and_abort(type)) && reset(type) &&
           step("the reservation remains", holder_is(lun_, second_, type)) &&
           step("read and write", rewrite_zeros());
  }

  bool preempt_and_abort(ReservationType type) {
    const Status done = lun_.preempt(second_, second_, type, true, limit_);
    if (done || done.error().code == ErrorCode::unsupported) out_.has_abort = done.has_value();
    return step("preempt and abort", done);
  }

  bool reset(ReservationType type) {
    const auto done = check_reset_arrives(lun_, can_, limit_).and_then([&] {
      return reset_if_possible(lun_, can_, limit_);
    });
    const bool is_swallowed = lun_.reset_route() == ResetRoute::swallowed;
    (is_swallowed ? out_.swallows_reset : out_.lacks_reset) |= done && !*done;
    if (done && !*done) return true;
    // A reset can cost the session, and some targets treat the next session as another nexus.
    if (done && !lun_.register_key(second_, second_, limit_))
      return step("take the reservation back after the reset",
                  lun_.register_key({}, second_, limit_).and_then([&] {
                    return lun_.preempt(second_, second_, type, false, limit_);
                  }));
    return step("reset the LUN", done.transform([](bool) {}));
  }

  Status is_unused() {
    HOLDFAST_TRY(const auto registered, lun_.read_keys(limit_));
    HOLDFAST_TRY(const auto now, lun_.read_reservation(limit_));
    if (registered.keys.empty() && !now.held()) return {};
    return fail(ErrorCode::busy, "the LUN has registered keys");
  }

  Status holder_is(Lun& lun, ReservationKey key, ReservationType type) const {
    HOLDFAST_TRY(const auto seen, lun.read_reservation(limit_));
    if (seen.key == key && seen.type == type) return {};
    return fail(ErrorCode::conflict,
                fmt::format("the target shows key {}, type {}", to_string(seen.key), to_string(seen.type)));
  }

  Status is_shown_everywhere(ReservationType type) const {
    for (const ProbePath& other : paths_) {
      RETURN_IF_ERROR(other.lun->ensure_open(limit_));
      const Status shown = holder_is(*other.lun, second_, type);
      if (!shown && shown.error().code == ErrorCode::conflict) return not_shared(path_, other);
      RETURN_IF_ERROR(shown);
    }
    return {};
  }

  static Status refused(const Status& result) {
    if (result) return fail(ErrorCode::conflict, "the target accepted the command");
    return result.error().code == ErrorCode::conflict ? Status{} : result;
  }

  Status rewrite_zeros() {
    std::vector<uint8_t> block(test_block_bytes, 1);
    RETURN_IF_ERROR(lun_.read(test_block_at, block.data(), block.size(), limit_));
    if (std::ranges::any_of(block, [](uint8_t byte) { return byte != 0; }))
      return fail(ErrorCode::foreign, "another host has written to the disk during the test", 0,
                  "Repeat the test on a LUN that no host uses");
    if (!can_.is_nvme()) return lun_.write(test_block_at, block.data(), block.size(), limit_);
    const ReservationKey writing = nvme::key_of_test_write(second_.tag());
    RETURN_IF_ERROR(lun_.register_key(second_, writing, limit_));
    Status written = lun_.write(test_block_at, block.data(), block.size(), limit_);
    if (!written && written.error().uncertain())
      written.error().hint = nvme::how_to_end_test_write;
    else
      RETURN_IF_ERROR(lun_.register_key(writing, second_, limit_));
    return written;
  }

  // Removes only the keys of this test, also those of a session that broke.
  Status clean_up() {
    RETURN_IF_ERROR(lun_.ensure_open(limit_));
    const auto own = {first_, second_, absent_};
    for (const ReservationKey key : own) (void)lun_.register_key(key, {}, limit_);  // verified below
    HOLDFAST_TRY(const auto registered, lun_.read_keys(limit_));
    for (const ReservationKey key : own) {
      if (!is_in(key, registered.keys)) continue;
      RETURN_IF_ERROR(lun_.register_key({}, key, limit_));
      RETURN_IF_ERROR(lun_.preempt(key, key, ReservationType::write_exclusive, false, limit_));
      RETURN_IF_ERROR(lun_.register_key(key, {}, limit_));
    }
    return {};
  }

  const std::vector<ProbePath>& paths_;
  const ProbePath& path_;
  Lun& lun_;
  const Capabilities& can_;
  const ReservationKey first_, second_, absent_;
  const Duration limit_;
  CommandTest& out_;
};

}  // namespace

CommandTest test_commands(const std::vector<ProbePath>& paths, const Capabilities& can, uint16_t tag,
                          Duration limit) {
  CommandTest out;
  for (const ProbePath& path : paths)
    if (!PathTest(paths, path, can, tag, limit, &out).run()) break;
  return out;
}

Status check_shared_reservations(const std::vector<ProbePath>& paths, ReservationKey key, Duration limit) {
  if (paths.size() < 2) return {};
  std::vector<ProbePath> working = paths;
  std::erase_if(working, [&](const ProbePath& path) { return !path.lun->ensure_open(limit); });
  if (working.size() < 2) return {};
  Lun& first = *working.front().lun;
  // A temporary key could replace the key of the holder, and its removal would release the reservation.
  HOLDFAST_TRY(const Reservation now, first.read_reservation(limit));
  if (!now.key.is_none()) key = now.key;
  if (now.key.is_none()) RETURN_IF_ERROR(first.register_ignore(key, limit));
  Status shared;
  for (const ProbePath& other : working)
    if (const auto seen = other.lun->read_keys(limit); seen && !is_in(key, seen->keys))
      shared = not_shared(working.front(), other);
  const Status removed = now.key.is_none() ? first.register_key(key, {}, limit) : Status{};
  return shared ? removed : shared;
}

}  // namespace holdfast::scsi
