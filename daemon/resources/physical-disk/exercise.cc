#include "exercise.h"

#include <algorithm>
#include <array>

#include "base/text/counted.h"
#include "base/time/clock.h"
#include "build_config.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/probe/probe.h"
#include "retry.h"

namespace holdfast::disk {
namespace {

// The block is within the range that was found empty, and before the first partition of any table.
constexpr size_t block_bytes = 4096;
constexpr uint64_t block_at = scsi::examined_head_bytes - block_bytes;
constexpr Duration poll = Duration::milliseconds(50);
// The holder signals progress by registering repeatedly, which the disk counts. These thresholds exceed the
// registrations of acquire() itself.
constexpr uint32_t signs_at_least = 4, signs_of_path = 3;

class Exercise {
 public:
  Exercise(Luns& luns, const ExerciseOrder& order)
      : luns_(luns),
        order_(order),
        own_(exercise_key(order.tag, order.self)),
        other_(exercise_key(order.tag, order.other)) {}

  ExerciseSteps hold_and_lose() {
    const bool held = step("register", join()) &&
                      step("remove the keys of an earlier test", clear_leftovers()) &&
                      step("reserve", take({})) && step("check that the disk is empty", read_zeros());
    const uint64_t own_resets = resets_seen();
    const bool lost = held && step("write until the other node takes over", write_until_refused());
    if (lost) steps_.back().remark = counted(written_, "write");
    const bool is_fenced = lost && step("check that writes are now refused", refused_everywhere());
    // Let the other node release the disk, even after an error here.
    if (const Status told = held ? tell_end() : Status{}; !told) step("end", told);
    // The other node has finished its takeover by now, including the reset.
    if (is_fenced && needs_reset_ && steps_.back().result)
      steps_.back().remark = resets_seen() > own_resets ? reset_seen_remark : reset_unseen_remark;
    if (const Status left = leave(); !left) step("clean up", left);
    return std::move(steps_);
  }

  ExerciseSteps take_from_other() {
    const bool held = step("wait for the other node to write", wait_for_writer()) &&
                      step("check that the disk is empty", read_zeros()) &&
                      step("check that writes are refused", refused_everywhere()) && step("register", join());
    const Instant begun = uptime_now();
    const bool taken = held && step("take the disk over", take(other_));
    if (taken) steps_.back().remark = std::to_string((uptime_now() - begun).ms()) + " ms";
    if (taken) step("write", write_by(serving()));
    // An earlier release could let a delayed write reach the next user.
    if (taken && !step("wait for the other node to stop writing", wait_for_end())) return std::move(steps_);
    if (const Status left = leave(); !left) step("clean up", left);
    return std::move(steps_);
  }

  ExerciseSteps test_alone(const std::vector<std::string>& names) {
    const bool cleared =
        step("register", join()) && step("remove the keys of an earlier test", clear_leftovers());
    if (const Status left = leave(); !left) step("clean up", left);
    if (!cleared || !steps_.back().result) return std::move(steps_);
    const auto can = serving().capabilities(order_.command_limit);
    if (!step("read the capabilities", can.transform([](const auto&) {}))) return std::move(steps_);
    std::vector<scsi::ProbePath> paths;
    for (size_t i = 0; i < luns_.size(); ++i) paths.push_back({names[i], luns_[i].get()});
    // A reset can take several seconds.
    const auto test = scsi::test_commands(paths, *can, order_.tag, order_.time_limit / 2);
    for (const auto& done : test.steps)
      if (!done.passed)
        step(fmt::format("{} on {}", done.name, done.path), fail(ErrorCode::unsupported, done.detail));
    if (steps_.back().result && test.lacks_reset) steps_.back().remark = "the storage has no LUN reset";
    if (steps_.back().result && test.swallows_reset)
      steps_.back().remark =
          "the emulated adapter does not pass a LUN reset on, so takeovers use PREEMPT AND ABORT";
    return std::move(steps_);
  }

 private:
  bool step(std::string name, Status result) {
    steps_.push_back({std::move(name), std::move(result), {}});
    return steps_.back().result.has_value();
  }
  scsi::Lun& serving() { return *luns_[serving_]; }
  Status opened(scsi::Lun& lun) const { return lun.ensure_open(order_.command_limit); }

  // Call this after a command on each path. Otherwise a path can still have an earlier unit attention.
  uint64_t resets_seen() const {
    uint64_t count = 0;
    for (const auto& lun : luns_) count += lun->reset_attention_count();
    return count;
  }

  // Polls until the condition holds. Errors are retried, because the other node's reset aborts commands and
  // sessions.
  template <typename Ask>
  Status wait_until(const Ask& is_so, const Error& otherwise) {
    const Instant until = uptime_now() + order_.time_limit;
    for (; uptime_now() < until; sleep_for(poll)) {
      if (!opened(serving())) continue;
      if (const Result<bool> so = is_so(serving()); so && *so) return {};
    }
    return fail(otherwise);
  }

  Status no_other_initiator(scsi::Lun& lun) const {
    HOLDFAST_TRY(const auto registered, lun.read_keys(order_.command_limit));
    for (const auto key : registered.keys)
      if (!is_exercise_key(key, order_.tag))
        return fail(ErrorCode::conflict,
                    fmt::format("the disk is registered by {}", describe_key(key, order_.tag)));
    return {};
  }

  Status learn_type(scsi::Lun& lun) {
    if (type_ != scsi::ReservationType::none) return {};
    HOLDFAST_TRY(const auto can, lun.capabilities(order_.command_limit));
    type_ = can.data_disk_type();
    needs_reset_ = !can.may_abort();
    return {};
  }

  // Registers only where this node has no key yet, because a resource could have started in the meantime.
  Status join() {
    Status result = fail(ErrorCode::unreachable, "no path to the disk works");
    for (size_t i = 0; i < luns_.size(); ++i) {
      scsi::Lun& lun = *luns_[i];
      if (const Status open = opened(lun); !open) {
        if (!result) result = open;
        continue;
      }
      RETURN_IF_ERROR(no_other_initiator(lun));
      RETURN_IF_ERROR(learn_type(lun));
      Status joined = lun.register_key({}, own_, order_.command_limit);
      // An earlier test may have left a key.
      for (const auto left : own_keys())
        if (!joined) joined = lun.register_key(left, own_, order_.command_limit);
      if (!joined) return joined;
      if (!result && !lun.stands_by()) {
        serving_ = i;
        result = {};
      }
    }
    return result;
  }

  Status clear_leftovers() {
    HOLDFAST_TRY(const auto registered, serving().read_keys(order_.command_limit));
    for (const auto key : registered.keys) {
      if (key == own_) continue;
      const Status gone = serving().preempt(own_, key, type_, false, order_.command_limit);
      if (!gone && gone.error().code != ErrorCode::conflict)
        return gone;  // A conflict means that the key is already gone.
    }
    return {};
  }

  Status take(ReservationKey victim) {
    Claim claim{own_, victim, order_.identity, order_.command_limit,
                std::make_shared<std::atomic<bool>>(false)};
    claim.is_registered = claim.is_first_use = true;  // The disk is empty.
    const auto attempt = [&](Duration, bool* answered) -> Status {
      RETURN_IF_ERROR(join());  // A failed attempt unregisters.
      Taken taken;
      Status done = acquire(luns_, claim, &taken);
      if (done) serving_ = taken.serving;
      *answered = *claim.answered;
      return done;
    };
    return take_patiently(attempt, order_.time_limit, [] { return true; });
  }

  Status read_zeros() {
    std::vector<uint8_t> seen(block_bytes, 1);
    RETURN_IF_ERROR(wait_until(
        [&](scsi::Lun& lun) {
          return lun.read(block_at, seen.data(), seen.size(), order_.command_limit).transform([] {
            return true;
          });
        },
        {ErrorCode::unreachable, 0, "the disk cannot be read", ""}));
    if (seen == zeros_) return {};
    return fail(ErrorCode::foreign, "another host has written to the disk during the test", 0,
                "Repeat the test on a LUN that no host uses");
  }

  // Returns conflict if the write was refused. Any other error leaves the outcome unknown.
  Status write_by(scsi::Lun& lun) {
    Status done = fail(ErrorCode::unreachable, "the disk does not answer");
    const Instant until = uptime_now() + order_.time_limit;
    while (uptime_now() < until) {
      if (const Status open = opened(lun); !open) {
        done = open;
        sleep_for(poll);
        continue;
      }
      done = lun.write(block_at, zeros_.data(), zeros_.size(), order_.command_limit);
      if (done || done.error().code == ErrorCode::conflict) return done;
      // After a reset or preempt, the LUN accepts writes only once the reservation has been read again.
      if (lun.is_open()) (void)lun.read_reservation(order_.command_limit);
    }
    return done;
  }

  Status write_until_refused() {
    const Instant until = uptime_now() + order_.time_limit;
    for (Instant sign; uptime_now() < until; ++written_) {
      if (const Status done = write_by(serving()); !done) {
        if (done.error().code != ErrorCode::conflict) return done;
        return written_ > 0 ? Status{} : fail(ErrorCode::conflict, "the first write was refused");
      }
      if (uptime_now() < sign + poll) continue;
      sign = uptime_now();
      // Stop signalling before the takeover. LIO with one processor can lock up when it preempts a
      // registration that is in use.
      if (!is_registered(serving(), other_).value_or(true)) give_sign(serving());
    }
    return fail(ErrorCode::timeout, "no other node took the disk");
  }

  Result<bool> is_registered(scsi::Lun& lun, ReservationKey key) const {
    HOLDFAST_TRY(const auto registered, lun.read_keys(order_.command_limit));
    return std::ranges::count(registered.keys, key, nvme::owner_key) > 0;
  }

  // Raises the generation. Some targets count only a real change, so the key then changes and changes back.
  Status try_sign(scsi::Lun& lun) const {
    const Duration limit = order_.command_limit;
    const ReservationKey changed = nvme::with_writes(own_, nvme::Writes::none);
    HOLDFAST_TRY(const auto before, lun.read_reservation(limit));
    if (before.key == changed) return lun.register_key(changed, own_, limit);  // An earlier sign broke off.
    RETURN_IF_ERROR(lun.register_key(own_, own_, limit));
    HOLDFAST_TRY(const auto after, lun.read_reservation(limit));
    if (after.generation != before.generation) return {};
    RETURN_IF_ERROR(lun.register_key(own_, changed, limit));
    return lun.register_key(changed, own_, limit);
  }

  // An error is ignored, because the next command also detects the takeover.
  void give_sign(scsi::Lun& lun) const { (void)try_sign(lun); }

  // The keys that this node can have during the test.
  std::array<ReservationKey, 3> own_keys() const {
    return {own_, nvme::with_writes(own_, nvme::Writes::none),
            nvme::with_writes(own_, nvme::Writes::unknown)};
  }

  // Returns true if the other node holds the disk and has signalled since `first`. A `first` of 0 means not
  // seen yet.
  bool has_gone_on(const scsi::Reservation& now, uint32_t* first) const {
    if (now.key != other_ || now.type != type_) return false;
    if (*first == 0) *first = now.generation;
    return now.generation - *first >= signs_at_least + signs_of_path * luns_.size();
  }

  Status wait_for_writer() {
    uint32_t first = 0;
    return wait_until(
        [&](scsi::Lun& lun) -> Result<bool> {
          RETURN_IF_ERROR(learn_type(lun));
          return lun.read_reservation(order_.command_limit).transform([&](const auto& now) {
            return has_gone_on(now, &first);
          });
        },
        {ErrorCode::timeout, 0, "the other node did not begin to write",
         "Check that the nodes use the same gateway, or gateways that share reservations"});
  }

  Status refused_everywhere() {
    const auto refused = [&](scsi::Lun& lun) -> Status {
      const Status done = write_by(lun);
      if (!done && done.error().code == ErrorCode::conflict) return {};
      if (!done) return done;
      return fail(ErrorCode::conflict,
                  "the storage accepts writes from a node that has not reserved the disk", 0,
                  "Keep no data on this storage, because it cannot fence a failed node. See " HOLDFAST_DOC_DIR
                  "/guides/storage.md");
    };
    for (int again = 0; again < 3; ++again) {
      RETURN_IF_ERROR(refused(serving()));
      for (auto& lun : luns_)
        if (lun.get() != &serving() && opened(*lun) && !lun->stands_by()) RETURN_IF_ERROR(refused(*lun));
    }
    return {};
  }

  // Signals the end of the writes by registering again after the takeover. The new login has ended all
  // commands of the earlier session.
  Status tell_end() {
    uint32_t first = 0;
    return wait_until(
        [&](scsi::Lun& lun) -> Result<bool> {
          HOLDFAST_TRY(const auto now, lun.read_reservation(order_.command_limit));
          if (nvme::owner_key(now.key) != other_) return true;  // The other node is not waiting.
          if (has_gone_on(now, &first)) (void)lun.register_key({}, own_, order_.command_limit);
          return false;
        },
        {ErrorCode::timeout, 0, "the other node keeps the disk reserved", ""});
  }

  Status wait_for_end() {
    return wait_until(
        [&](scsi::Lun& lun) -> Result<bool> {
          give_sign(lun);
          return is_registered(lun, other_);
        },
        {ErrorCode::timeout, 0,
         "the other node did not confirm that it has stopped writing, so the disk stays reserved",
         "Repeat the test, or run: holdfast disk release DEVICE"});
  }

  // Unregistering also releases the reservation. Other keys stay.
  Status leave() {
    for (auto& lun : luns_)
      for (const auto key : own_keys())
        if (!opened(*lun) || lun->register_key(key, {}, order_.command_limit)) break;
    return wait_until(
        [&](scsi::Lun& lun) -> Result<bool> {
          HOLDFAST_TRY(const bool stays, is_registered(lun, own_));
          if (!stays) return true;
          // Some targets keep the registration of a connection that broke.
          (void)lun.register_key({}, own_, order_.command_limit);
          (void)lun.preempt(own_, own_, type_, false, order_.command_limit);
          (void)lun.register_key(own_, {}, order_.command_limit);
          return false;
        },
        {ErrorCode::timeout, 0, fmt::format("a key of this check stays registered: {}", to_string(own_)),
         "Repeat the test, or run: holdfast disk release DEVICE"});
  }

  Luns& luns_;
  const ExerciseOrder& order_;
  const ReservationKey own_, other_;
  const std::vector<uint8_t> zeros_ = std::vector<uint8_t>(block_bytes);
  scsi::ReservationType type_ = scsi::ReservationType::none;  // set by learn_type()
  bool needs_reset_ = false;                                  // for a takeover; set by learn_type()
  size_t serving_ = 0;
  uint64_t written_ = 0;
  ExerciseSteps steps_;
};

}  // namespace

Result<std::string> why_not_free(scsi::Lun& lun, uint16_t tag, Duration limit) {
  HOLDFAST_TRY(const auto can, lun.capabilities(limit));
  if (!can.persistent_reservations || !can.supports(can.data_disk_type()))
    return fmt::format("the disk has no persistent reservations of type {}",
                       static_cast<int>(can.data_disk_type()));
  HOLDFAST_TRY(auto registered, lun.read_keys(limit));
  HOLDFAST_TRY(const auto now, lun.read_reservation(limit));
  if (now.held()) registered.keys.push_back(now.key);
  for (const auto key : registered.keys)
    if (!is_exercise_key(key, tag))
      return fmt::format("the disk is reserved or registered by {}", describe_key(key, tag));
  HOLDFAST_TRY(const auto contents, scsi::read_contents(lun, limit));
  if (!contents.empty()) return fmt::format("the disk contains data: {}", contents.front().text());
  return std::string();
}

ExerciseSteps hold_and_lose(Luns& luns, const ExerciseOrder& order) {
  return Exercise(luns, order).hold_and_lose();
}

ExerciseSteps take_from_other(Luns& luns, const ExerciseOrder& order) {
  return Exercise(luns, order).take_from_other();
}

ExerciseSteps test_alone(Luns& luns, const std::vector<std::string>& names, const ExerciseOrder& order) {
  return Exercise(luns, order).test_alone(names);
}

}  // namespace holdfast::disk
