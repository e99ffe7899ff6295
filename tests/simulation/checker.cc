#include "simulation/checker.h"

#include "model/schema/schema.h"

namespace holdfast::sim {
namespace {

// Comparing whole trees at every update would take most of the time.
constexpr uint64_t trees_every = 32;

}  // namespace

Checker::Checker(const Scheduler& time, int nodes)
    : time_(time),
      epoch_of_node_(static_cast<size_t>(nodes) + 1, 0),
      newest_(static_cast<size_t>(nodes) + 1) {}

void Checker::broken(const std::string& what) {
  if (failed_) return;
  failed_ = true;
  failure_ = "at " + std::to_string((time_.now() - Instant{1'000'000'000'000}).us()) + " us: " + what;
}

void Checker::restart_history() {
  updates_.clear();
  trees_.clear();
  views_.clear();
  epoch_ = 0;
  std::fill(epoch_of_node_.begin(), epoch_of_node_.end(), 0);
}

void Checker::after_step(int node, const core::Core& core) {
  core.check_invariants();
  const core::View& view = core.membership().view();
  uint64_t& known = epoch_of_node_[static_cast<size_t>(node)];
  if (view.epoch.value == known) return;
  known = view.epoch.value;
  if (known == 0) return;
  if (!damaged_ && epoch_on_lun && known > epoch_on_lun())
    broken("I1: node " + std::to_string(node) + " is in view " + view.text() +
           ", and the superblock names epoch " + std::to_string(epoch_on_lun()));
  if (known > epoch_) {
    epoch_ = known;
    if (damaged_) {
      updates_.clear();
      trees_.clear();
    }
  }
  auto [it, fresh] = views_.emplace(known, view.text());
  if (!fresh && it->second != view.text())
    broken("I1: epoch " + std::to_string(known) + " is " + it->second + " and, on node " +
           std::to_string(node) + ", " + view.text());
}

void Checker::committed(int node, const core::Core& core, const core::Output::ReplicaWrite& write) {
  core.check_configured();
  const uint64_t sequence = core.updates().committed().value;
  Newest& newest = newest_[static_cast<size_t>(node)];
  if (!write.update) {
    newest = {sequence, 0};
  } else {
    const wire::Update& update = *write.update;
    if (newest.sequence + 1 == update.sequence() && update.epoch() < newest.epoch)
      broken("I2: on node " + std::to_string(node) + " update " + std::to_string(update.sequence()) +
             " of epoch " + std::to_string(update.epoch()) + " follows on one of epoch " +
             std::to_string(newest.epoch));
    newest = {update.sequence(), update.epoch()};
    bytes_.clear();
    update.AppendToString(&bytes_);
    const uint64_t hash = std::hash<std::string>{}(bytes_);
    auto [it, fresh] = updates_.emplace(update.sequence(), hash);
    if (!fresh && it->second != hash)
      broken("I2: update " + std::to_string(update.sequence()) + " is another one on node " +
             std::to_string(node));
    if (update.sequence() != sequence || sequence % trees_every != 0) return;
  }
  if (auto sound = core::check_schema(core.tree()); !sound)
    broken("the database of node " + std::to_string(node) + " after update " + std::to_string(sequence) +
           ": " + sound.error().text());
  const uint32_t digest = core.tree().digest();
  auto [it, fresh] = trees_.emplace(sequence, digest);
  if (!fresh && it->second != digest)
    broken("I2: after update " + std::to_string(sequence) + " the tree of node " + std::to_string(node) +
           " is another one");
}

void Checker::active(const std::string& what, int node, bool yes, bool excused) {
  Serving& s = active_[what];
  if (!yes) {
    s.nodes.erase(node);
    s.excused.erase(node);
    if (excused)
      s.asleep.insert(node);
    else
      s.unattended.erase(node);
    return;
  }
  s.asleep.erase(node);
  s.nodes.insert(node);
  if (excused) {
    s.excused.insert(node);
    return;
  }
  s.excused.erase(node);
  if (coming_.count(node) != 0) {
    s.unattended.insert(node);
    return;
  }
  s.unattended.erase(node);
  judge(what, s, node);
}

void Checker::judge(const std::string& what, const Serving& s, int node) {
  const auto counts = [&s](int n) {
    return s.nodes.count(n) && !s.excused.count(n) && !s.unattended.count(n);
  };
  for (int other : s.nodes)
    if (other != node && counts(node) && counts(other))
      broken("I3: " + what + " is active on nodes " + std::to_string(other) + " and " + std::to_string(node));
}

void Checker::excuse_ends(const std::string& what, int node) {
  Serving& s = active_[what];
  if (s.excused.erase(node) != 0) judge(what, s, node);
}

void Checker::nobody_attends(int node, std::string_view what_begins) {
  coming_.erase(node);
  for (auto& [what, s] : active_)
    if (what.starts_with(what_begins) && (s.nodes.count(node) || s.asleep.count(node)))
      s.unattended.insert(node);
}

void Checker::somebody_attends(int node) {
  coming_.erase(node);
  for (auto& [what, s] : active_)
    if (s.unattended.erase(node) != 0) judge(what, s, node);
}

void Checker::nobody_guards(const void* disk) {
  owners_[disk].guarded = false;
}

void Checker::acquired(const void* disk, int node, uint64_t kernel, uint64_t generation) {
  Owner& owner = owners_[disk];
  // A disk that forgot takes whoever believes to own it, such as a node that slept while it was removed.
  if (owner.guarded && (generation < owner.generation ||
                        (generation == owner.generation && owner.node != 0 && owner.node != node)))
    broken("I3: node " + std::to_string(node) + " acquired a disk as generation " +
           std::to_string(generation) + " after node " + std::to_string(owner.node) + " as " +
           std::to_string(owner.generation));
  const bool stayed = owner.node == node && owner.kernel == kernel;
  // Lower than before: the quorum LUN lost updates, and the disk its reservations.
  owner = {node, generation, true, kernel, stayed ? std::min(owner.since, generation) : generation};
}

void Checker::landed(const void* disk, int node, uint64_t generation) {
  auto it = owners_.find(disk);
  if (it != owners_.end() && !it->second.guarded) return;
  if (it == owners_.end() || generation < it->second.since || node != it->second.node)
    broken("I3: a write of node " + std::to_string(node) + ", generation " + std::to_string(generation) +
           ", landed on a disk of " +
           (it == owners_.end() ? "nobody"
                                : "node " + std::to_string(it->second.node) + ", generation " +
                                      std::to_string(it->second.generation)));
}

}  // namespace holdfast::sim
