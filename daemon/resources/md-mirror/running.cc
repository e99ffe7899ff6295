#include "resources/md-mirror/running.h"

#include <algorithm>

#include "base/disk_identity.h"

namespace holdfast::mirror {
namespace {

using Identities = std::vector<std::string>;

bool is_usable(const Member& half) {
  return half.in_sync && half.is_reserved;
}

bool has_all_writes(const Member& half) {
  return is_usable(half) && half.errors.writes == 0 && half.errors.flushes == 0;
}

bool is_intact(const Member& half) {
  return has_all_writes(half) && half.errors.reads == 0 && !half.bad_blocks;
}

// M8. Returns the halves that stay in `current`.
Result<Identities> still_current(const Running& now) {
  std::vector<Member> halves;
  std::ranges::copy_if(now.members, std::back_inserter(halves),
                       [&](const Member& half) { return is_in(half.identity, now.record.current); });
  std::ranges::sort(halves, {}, &Member::slot);
  Identities intact;
  for (const Member& half : halves)
    if (is_intact(half)) intact.push_back(half.identity);
  // Only the first slot can be the source of a resync.
  if (now.is_resyncing && now.record.current.size() == 2) {
    if (!halves.empty() && halves.front().slot == 0 && is_intact(halves.front()))
      return Identities{halves.front().identity};
  } else if (!intact.empty() || now.record.current.empty()) {
    return intact;
  } else if (now.record.current.size() == 1 && !halves.empty() && has_all_writes(halves.front())) {
    if (!halves.front().bad_blocks) return now.record.current;
    if (std::ranges::count_if(now.members, &Member::in_sync) == 1) return Identities{};
  }
  return fail(ErrorCode::not_found, "The mirror has lost its last current half.");
}

bool must_leave(const Running& now, const Member& half, const Identities& current) {
  if (half.faulty || !half.is_reserved) return true;
  if (!current.empty()) {
    // After a read error of the last current half, MD could drop that half and continue on the other.
    return !is_in(half.identity, current) &&
           (half.errors.total() != 0 || (half.in_sync && half.bad_blocks) ||
            std::ranges::any_of(now.members, [](const Member& other) { return other.errors.reads != 0; }));
  }
  // After a short outage, MD can list the failed writes as bad blocks and keep the half.
  return half.in_sync && half.bad_blocks && std::ranges::any_of(now.members, [](const Member& other) {
           return is_usable(other) && !other.bad_blocks;
         });
}

// Sets the fields that describe the array, with or without the guarantee.
void describe_array(const Running& now, MirrorRecord* record) {
  Identities in_sync;
  for (const Member& half : now.members)
    if (half.in_sync) in_sync.push_back(half.identity);
  std::ranges::sort(in_sync);
  if (std::ranges::count(now.members, false, &Member::faulty) > 1 || now.returning)
    record->survivor.clear();  // M10
  else if (std::ranges::none_of(now.members, &Member::blocked))
    record->survivor = in_sync.front();  // M9
  if (in_sync.size() > 1 || !same_disk(record->forced, in_sync.front())) record->forced.clear();
  if (in_sync.size() > 1) record->synced = in_sync;
  // M11. A disk that fails a flush may have lost its cache, and a full copy clears bits that other disks
  // need.
  if (std::ranges::any_of(now.members, [](const Member& half) { return half.errors.flushes != 0; }) ||
      (now.returning && needs_full_copy(*now.returning, *record)))
    record->synced.clear();
}

}  // namespace

Result<Plan> plan_running(const Running& now) {
  if (std::ranges::none_of(now.members, is_usable))
    return fail(ErrorCode::not_found, "The mirror has lost its last complete half.");
  Plan plan{.record = now.record};
  Identities& current = plan.record.current;
  HOLDFAST_TRY(current, still_current(now));
  if (!now.may_guarantee) current.clear();
  for (const Member& half : now.members) {
    if (!now.may_guarantee || now.is_resyncing || !is_intact(half)) continue;
    plan.watch.insert(half.identity);
    if (now.watched.contains(half.identity) && !is_in(half.identity, current))
      current.push_back(half.identity);  // M7
  }
  std::ranges::sort(current);
  describe_array(now, &plan.record);

  const bool is_settled = now.is_committed && plan.record.text() == now.record.text();
  plan.watch.insert(current.begin(), current.end());
  if (!is_settled) plan.watch.insert(now.watched.begin(), now.watched.end());  // M6
  for (const Member& half : now.members)
    if (must_leave(now, half, current) && !plan.watch.contains(half.identity))
      plan.removed = half.identity;  // M9
  const Member& first = now.members.front();
  if (now.members.size() == 1 && has_all_writes(first) && first.errors.reads != 0)
    plan.forgiven = first.identity;                                  // M8
  plan.adds = now.returning && is_settled && plan.forgiven.empty();  // M10
  plan.copies_all = plan.adds && needs_full_copy(*now.returning, plan.record);
  return plan;
}

bool has_majority_outside(const std::set<std::string>& array,
                          const std::map<std::string, std::set<std::string>>& witnesses) {
  const auto is_outside = [&](const auto& witness) {
    return !witness.second.empty() && std::ranges::find_first_of(array, witness.second) == array.end();
  };
  return 2 * std::ranges::count_if(witnesses, is_outside) > std::ssize(witnesses);
}

}  // namespace holdfast::mirror
