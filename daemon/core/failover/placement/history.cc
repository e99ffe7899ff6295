#include "core/failover/placement/history.h"

#include <algorithm>

#include "model/properties/fields.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

constexpr size_t bytes_max = 1024 * 1024;  // The limit for all groups together.
constexpr size_t entries_max = 8;
constexpr size_t entry_overhead = 200;  // The size of a key and its value names.

std::string history_path(const std::string& group) {
  return group_path(group) + "/History";
}

}  // namespace

void add_to_history(Edit* edit, const Tree& tree, const std::string& group, const OwnerChange& change,
                    size_t groups) {
  const std::string path = history_path(group);
  const size_t size = change.reason.size() + change.cause.size() + change.question.size() + entry_overhead;
  const size_t keep = std::min(entries_max, bytes_max / std::max<size_t>(1, groups) / size);
  auto names = tree.children(path);
  std::sort(names.begin(), names.end(), [](const auto& a, const auto& b) {
    return to_number<uint64_t>(a).value_or(0) < to_number<uint64_t>(b).value_or(0);
  });
  const size_t left = keep == 0 ? 0 : keep - 1;
  for (size_t i = 0; i + left < names.size(); ++i) edit->remove(path + "/" + names[i]);
  if (keep == 0) return;
  const std::string entry = path + "/" + std::to_string(change.generation);
  edit->set(entry, history::Time, change.wall_ms)
      .set(entry, history::From, change.from.value)
      .set(entry, history::To, change.to.value)
      .set(entry, history::Reason, change.reason)
      .set(entry, group::OwnerCause, change.cause);
  if (!change.question.empty()) edit->set(entry, history::Question, change.question);
}

void add_failure_to_history(Edit* edit, const Tree& tree, const std::string& group, uint64_t wall_ms) {
  if (const auto moves = read_history(tree, group); !moves.empty())
    edit->set(history_path(group) + "/" + std::to_string(moves.back().generation), group::FailedSince,
              wall_ms);
}

std::vector<OwnerChange> read_history(const Tree& tree, const std::string& group) {
  std::vector<OwnerChange> out;
  for (const auto& name : tree.children(history_path(group))) {
    const Tree::Key& key = tree.key(history_path(group) + "/" + name);
    out.push_back({to_number<uint64_t>(name).value_or(0), key.get(history::Time),
                   NodeId{key.get(history::From)}, NodeId{key.get(history::To)}, key.get(history::Reason),
                   key.get(history::Question), key.get(group::OwnerCause), key.get(group::FailedSince)});
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.generation < b.generation; });
  return out;
}

}  // namespace holdfast::core
