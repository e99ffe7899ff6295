#include "resources/md-mirror/halves.h"

#include <algorithm>
#include <map>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"

namespace holdfast::mirror {
namespace {

using Halves = std::vector<Half>;

bool names(const std::vector<std::string>& identities, const Half& half) {
  return std::ranges::any_of(identities,
                             [&](const std::string& disk) { return same_disk(disk, half.identity); });
}

const Half* other_half(const Halves& halves, const Half& half) {
  const auto found =
      std::ranges::find_if(halves, [&](const Half& other) { return other.resource != half.resource; });
  return found == halves.end() ? nullptr : &*found;
}

bool is_complete(const Half& half) {
  return half.superblock && half.superblock->complete;
}

bool ran_alone(const Half& half) {
  return is_complete(half) && half.superblock->alone;
}

bool same_array(const Half& a, const Half& b) {
  return a.superblock && b.superblock && a.superblock->uuid == b.superblock->uuid;
}

// A crash during an update of the superblocks leaves a difference of one event.
bool supersedes(const Half& half, const Half& other) {
  if (ran_alone(half)) return !other.superblock || same_array(half, other);
  return is_complete(half) && same_array(half, other) &&
         (!is_complete(other) || half.superblock->events > other.superblock->events + 1);
}

std::unexpected<Error> refuse_start(const std::string& mirror, const std::string& cause,
                                    const std::vector<Half>& halves) {
  const auto complete = std::ranges::count_if(halves, is_complete);
  const std::string message = fmt::format("Cannot start mirror '{}': {}", mirror, cause);
  if (complete == 0) return fail(ErrorCode::not_found, message, 0, "Restore the access to the other disk");
  return fail(
      ErrorCode::not_found, message, 0,
      fmt::format("{} the loss of the other half's writes: holdfast resource online {} --survivor {}",
                  halves.size() == 1 ? "Restore the other disk, or accept" : "Choose a half, and accept",
                  shell_word(mirror),
                  complete == 1 ? shell_word(std::ranges::find_if(halves, is_complete)->resource) : "DISK"));
}

// M1
Result<Halves> choose_recorded(const std::string& mirror, const Halves& halves, const MirrorRecord& record) {
  const std::string& identity = record.survivor.empty() ? record.current.front() : record.survivor;
  const auto found =
      std::ranges::find_if(halves, [&](const Half& half) { return same_disk(half.identity, identity); });
  if (found == halves.end())
    return refuse_start(
        mirror, fmt::format("only disk {} has the current data, and it is not available", identity), halves);
  if (!is_complete(*found))
    return refuse_start(mirror, fmt::format("'{}' has no complete copy of the data", found->resource),
                        halves);
  const Half* other = other_half(halves, *found);
  // The other half may have the only readable copy of these blocks.
  if (record.survivor.empty() && found->superblock->bad_blocks &&
      (other == nullptr || !supersedes(*found, *other)))
    return refuse_start(mirror, fmt::format("'{}' has the current data, but has bad blocks", found->resource),
                        halves);
  // A record can be outdated after a rollback of the quorum LUN.
  if (!record.survivor.empty() && other != nullptr && ran_alone(*other) &&
      !same_disk(record.forced, identity))
    return refuse_start(mirror,
                        fmt::format("the recorded survivor is '{}', but '{}' has run alone", found->resource,
                                    other->resource),
                        halves);
  return Halves{*found};
}

// M2
Result<Halves> choose_by_superblocks(const std::string& mirror, const Halves& halves,
                                     const MirrorRecord& record) {
  const Half &a = halves[0], &b = halves[1];
  const bool a_wins = supersedes(a, b), b_wins = supersedes(b, a);

  if (a_wins != b_wins) {
    // The old disk of a replaced half can have any number of events.
    const Half &winner = a_wins ? a : b, &loser = a_wins ? b : a;
    if (names(record.synced, winner) || !names(record.synced, loser) || !is_complete(loser))
      return Halves{winner};
    return refuse_start(
        mirror,
        fmt::format("'{}' looks newer than '{}', but its disk was not a half of the mirror when it last ran",
                    winner.resource, loser.resource),
        halves);
  }
  if (!a_wins && is_complete(a) && is_complete(b) && same_array(a, b)) {
    // A snapshot of a half has an equal superblock, but other data.
    if (names(record.synced, a) != names(record.synced, b)) return Halves{names(record.synced, a) ? a : b};
    if (a.superblock->bad_blocks != b.superblock->bad_blocks) return Halves{a.superblock->bad_blocks ? b : a};
    return halves;
  }
  for (const Half& half : halves)
    if (ran_alone(half) && same_disk(half.identity, record.forced)) return Halves{half};
  return refuse_start(mirror,
                      fmt::format(fmt::runtime(a_wins ? "'{}' and '{}' have each run alone"
                                                      : "'{}' and '{}' are not the halves of one array"),
                                  a.resource, b.resource),
                      halves);
}

Result<Halves> choose_halves(const std::string& mirror, const Halves& halves, const MirrorRecord& record) {
  if (!record.survivor.empty() || record.current.size() == 1) return choose_recorded(mirror, halves, record);
  if (std::ranges::count_if(halves, is_complete) == 1) {
    const Half& half = *std::ranges::find_if(halves, is_complete);
    if (names(record.current, half) && !half.superblock->bad_blocks) return Halves{half};  // M3
  }
  if (halves.size() == 2) return choose_by_superblocks(mirror, halves, record);
  return refuse_start(mirror, "one half is not available, and it may have newer data than the other", halves);
}

// M5
Result<Halves> choose_requested(const std::string& mirror, const Halves& halves,
                                const std::string& resource) {
  const auto found = std::ranges::find(halves, resource, &Half::resource);
  if (found != halves.end() && is_complete(*found)) return Halves{*found};
  return fail(ErrorCode::not_found,
              fmt::format("Cannot start mirror '{}' on '{}': the disk {}", mirror, resource,
                          found == halves.end() ? "is not available" : "has no complete copy of the data"));
}

// M4. MD resyncs from the first slot.
std::vector<std::string> current_halves(Halves halves) {
  if (halves.front().superblock->slot != 0) std::ranges::reverse(halves);
  const Superblock &first = *halves.front().superblock, &last = *halves.back().superblock;
  if (first.bad_blocks) return {};
  if (halves.size() == 1 || !first.clean || !last.clean || first.events != last.events)
    return {halves.front().identity};
  return {std::min(halves[0].identity, halves[1].identity), std::max(halves[0].identity, halves[1].identity)};
}

}  // namespace

std::optional<Superblock> parse_superblock(const std::string& examined) {
  std::map<std::string, std::string> fields;
  for (const auto& line : split(examined, '\n'))
    if (const size_t colon = line.find(" : "); colon != std::string::npos)
      fields.emplace(trim(line.substr(0, colon)), trim(line.substr(colon + 3)));
  const auto first_word = [&](const char* name) { return fields[name].substr(0, fields[name].find(' ')); };
  const auto events = to_number<uint64_t>(fields["Events"]);
  if (fields["Array UUID"].empty() || !events) return std::nullopt;
  const std::string name = first_word("Name");
  return Superblock{.uuid = fields["Array UUID"],
                    .name = name.substr(name.find(':') + 1),
                    .events = *events,
                    .supported = fields["Version"] == "1.2" && fields["Raid Level"] == "raid1" &&
                                 fields["Raid Devices"] == "2",
                    .complete = fields["Device Role"].starts_with("Active device") &&
                                !fields.contains("Recovery Offset") &&
                                fields["Checksum"].ends_with("correct"),
                    .alone = first_word("Array State").find('.') != std::string::npos,
                    .bad_blocks = fields["Bad Block Log"].find("bad blocks present") != std::string::npos,
                    .clean = fields["State"] == "clean",
                    .slot = fields["Device Role"].ends_with(" 0") ? 0 : 1};
}

Result<Start> plan_start(const std::string& mirror, const std::vector<Half>& halves,
                         const MirrorRecord& record, const std::string& requested, bool may_guarantee) {
  Start start{.record = record};
  HOLDFAST_TRY(start.halves, requested.empty() ? choose_halves(mirror, halves, record)
                                               : choose_requested(mirror, halves, requested));
  MirrorRecord& next = start.record;
  const Half& first = start.halves.front();
  next.current = may_guarantee ? current_halves(start.halves) : std::vector<std::string>();
  next.survivor = start.halves.size() == 1 ? first.identity : "";
  // M4. The previous owner may still write to a half that this node has not reserved.
  const Half* other = other_half(halves, first);
  if (!requested.empty() || (record.survivor.empty() && (other == nullptr || ran_alone(*other)))) {
    next.forced = next.survivor;
    next.synced.clear();
  }
  // M11. Only the owner that has seen a half fail knows whether it has failed a flush.
  if (!names(record.synced, first) ||
      (record.survivor.empty() && other != nullptr && supersedes(first, *other)))
    next.synced.clear();
  return start;
}

bool needs_full_copy(const Half& returning, const MirrorRecord& record) {
  return !names(record.synced, returning) || !record.forced.empty() || !is_complete(returning) ||
         returning.superblock->alone || returning.superblock->bad_blocks;
}

}  // namespace holdfast::mirror
