#include "resources/md-mirror/halves.h"

#include <algorithm>
#include <map>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"

namespace holdfast::mirror {
namespace {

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
  if (ran_alone(half)) return true;
  return is_complete(half) && same_array(half, other) &&
         (!is_complete(other) || half.superblock->events > other.superblock->events + 1);
}

tl::unexpected<Error> refuse_start(const std::string& mirror, const std::string& cause,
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

Result<std::vector<Half>> choose_survivor(const std::string& mirror, const std::vector<Half>& halves,
                                          const MirrorRecord& record) {
  const auto survivor = std::ranges::find_if(
      halves, [&](const Half& half) { return same_disk(half.identity, record.survivor); });
  if (survivor == halves.end())
    return refuse_start(
        mirror, fmt::format("only disk {} has the current data, and it is not available", record.survivor),
        halves);
  if (!is_complete(*survivor))
    return refuse_start(mirror, fmt::format("'{}' has no complete copy of the data", survivor->resource),
                        halves);
  // A record can be outdated after a rollback of the quorum LUN.
  for (const Half& other : halves)
    if (&other != &*survivor && ran_alone(other) && !same_disk(record.forced, record.survivor))
      return refuse_start(mirror,
                          fmt::format("the recorded survivor is '{}', but '{}' has run alone",
                                      survivor->resource, other.resource),
                          halves);
  return std::vector{*survivor};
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
                    .bad_blocks = fields["Bad Block Log"].find("bad blocks present") != std::string::npos};
}

Result<std::vector<Half>> choose_halves(const std::string& mirror, const std::vector<Half>& halves,
                                        const MirrorRecord& record) {
  if (!record.survivor.empty()) return choose_survivor(mirror, halves, record);
  if (halves.size() != 2)
    return refuse_start(mirror, "one half is not available, and it may have newer data than the other",
                        halves);
  const Half &a = halves[0], &b = halves[1];
  const bool a_wins = supersedes(a, b), b_wins = supersedes(b, a);
  if (a_wins != b_wins) return std::vector{a_wins ? a : b};
  if (!a_wins && is_complete(a) && is_complete(b) && same_array(a, b)) return halves;
  for (const Half& half : halves)
    if (ran_alone(half) && same_disk(half.identity, record.forced)) return std::vector{half};
  return refuse_start(mirror,
                      fmt::format(fmt::runtime(a_wins ? "'{}' and '{}' have each run alone"
                                                      : "'{}' and '{}' are not the halves of one array"),
                                  a.resource, b.resource),
                      halves);
}

bool needs_full_copy(const Half& returning, const MirrorRecord& record) {
  const auto is_returning = [&](const std::string& disk) { return same_disk(disk, returning.identity); };
  return std::ranges::none_of(record.synced, is_returning) || !record.forced.empty() ||
         !is_complete(returning) || returning.superblock->alone || returning.superblock->bad_blocks;
}

}  // namespace holdfast::mirror
