#include "core/quorum/witness_pool.h"

#include "base/strings.h"
#include "base/witness_name.h"

#include <utility>

namespace holdfast::core {
namespace {

bool is_before(const WitnessAge& a, const WitnessAge& b) {
  if (a.ballot != b.ballot) return a.ballot < b.ballot;
  return a.disk_heartbeat && b.disk_heartbeat && a.disk_heartbeat->epoch == b.disk_heartbeat->epoch &&
         a.disk_heartbeat->incarnation == b.disk_heartbeat->incarnation &&
         a.disk_heartbeat->counter < b.disk_heartbeat->counter;
}

Task<void> change_device(LunQueue* queue, std::string device) {
  if (queue->open) {
    LunOp op;
    op.kind = LunOp::Kind::close;
    co_await queue->run(std::move(op));
  }
  if (!device.empty()) queue->turn_to(std::move(device));
}

}  // namespace

WitnessPool::WitnessPool(std::string cluster_id, LunQueue& first, Locations locations)
    : cluster_id_(std::move(cluster_id)), first_(first), locations_(std::move(locations)) {
  if (!locations_.others.empty()) activate();
}

void WitnessPool::activate() {
  if (is_active()) return;
  if (!first_.device().empty()) locations_.device = first_.device();
  slots_.emplace_back(first_).device = locations_.device;
  saved_ = locations_.others;
  saved_.push_back(locations_.device);
  assign_slots();
}

void WitnessPool::look_at(std::vector<std::string> devices) {
  if (!is_active() || devices == named_) return;
  named_ = std::move(devices);
  assign_slots();
}

void WitnessPool::set_candidates(std::vector<disk::Witness> candidates) {
  if (candidates.empty() && candidates_.empty()) return;
  candidates_ = std::move(candidates);
  assign_slots();
}

void WitnessPool::expect_created(uint64_t created_ms) {
  expected_created_ms_ = created_ms;
  const bool is_outdated = observation_ && newest().created_wall_ms() < created_ms;
  mismatch_ =
      is_outdated ? "the witnesses of this node are older than the last 'holdfast quorum rebuild'" : "";
}

void WitnessPool::set_now(Instant now) {
  for (LunQueue& queue : queues_) queue.set_now(now);
}

LunQueue* WitnessPool::queue_of(const LunResult& result) {
  for (LunQueue& queue : queues_)
    if (queue.awaits(result)) return &queue;
  return nullptr;
}

const disk::Superblock& WitnessPool::newest() const {
  return observation_ ? observation_->head.superblock : disk::Superblock::default_instance();
}

std::string WitnessPool::local_name(const disk::Witness& member) const {
  const bool is_configured = member.id() == first_witness_id && has_own_name_ &&
                             !is_file_witness(member.device()) && !is_file_witness(locations_.device) &&
                             !is_in(member.device(), locations_.others);
  return is_configured ? locations_.device : member.device();
}

const Witness* WitnessPool::slot_of(const disk::Witness& member) const {
  const std::string device = local_name(member);
  for (const Witness& slot : slots_)
    if (slot.device == device) return &slot;
  return nullptr;
}

const Witness* WitnessPool::find(uint64_t id) const {
  for (const Witness& slot : slots_)
    if (slot.is_used && slot.id == id) return &slot;
  return nullptr;
}

void WitnessPool::assign(Witness& slot, const std::string& device) {
  slot.device = device;
  slot.id = 0;
  slot.answers = slot.is_fenced = false;
  slot.progress = Progress::none;
  slot.failed_at = slot.read_at = slot.proven_at = {};
  slot.problem.clear();
  slot.queue.push([queue = &slot.queue, device] { return change_device(queue, device); });
}

void WitnessPool::assign_slots() {
  std::vector<disk::Witness> members = all_witnesses(newest().witnesses());
  for (const auto& member : members)
    if (member.id() != first_witness_id && member.device() == locations_.device) has_own_name_ = false;
  std::vector<std::string> wanted;
  const auto want = [&](const std::string& device) {
    if (!is_in(device, wanted)) wanted.push_back(device);
  };
  for (const auto& member : members) want(local_name(member));

  members.insert(members.end(), candidates_.begin(), candidates_.end());
  for (Witness& slot : slots_) {
    slot.is_used = std::any_of(members.begin(), members.end(), [&](const disk::Witness& member) {
      return slot.id == member.id() && slot.device == local_name(member) && !member.lost() &&
             !has_gone_back(member.id()) && !has_diverged(member) &&
             slot.head.superblock.created_wall_ms() == newest().created_wall_ms();
    });
    if (!slot.is_used) slot.progress = std::min(slot.progress, Progress::read);
  }
  // The newest superblock may come from a removed witness, so the stored devices stay until it is confirmed.
  const bool is_confirmed = majority([](const Witness&) { return true; });
  if (is_confirmed && !is_rebuilt_ && !std::ranges::is_permutation(wanted, saved_))
    unsaved_ = saved_ = wanted;

  for (const auto& candidate : candidates_) want(local_name(candidate));
  for (const auto& device : named_)
    if (std::ranges::none_of(members, [&](const auto& member) { return member.device() == device; }))
      want(device);
  for (const auto& device : saved_) want(device);
  for (Witness& slot : slots_)
    if (!slot.device.empty() && std::erase(wanted, slot.device) == 0) assign(slot, "");
  for (const auto& device : wanted) {
    // A job that still runs would report on the previous device.
    auto slot = std::find_if(slots_.begin() + 1, slots_.end(),
                             [](const Witness& other) { return other.device.empty() && other.queue.idle(); });
    if (slot != slots_.end()) {
      assign(*slot, device);
    } else if (const uint64_t number = successor_slot + slots_.size(); number < slots_max) {
      const auto issue = [this, number](LunOp op) {
        op.slot = static_cast<uint8_t>(number);
        locations_.issue(std::move(op));
      };
      queues_.emplace_back(issue, number << 56).set_now(first_.now());
      assign(slots_.emplace_back(queues_.back()), device);
    }
  }
}

void WitnessPool::learn(const disk::Superblock& vote) {
  if (!is_newer(vote, newest())) return;
  if (vote.created_wall_ms() != newest().created_wall_ms()) {
    histories_.clear();
    gone_back_.clear();
    diverged_.clear();
  }
  if (!observation_) observation_.emplace().head.valid = true;
  observation_->head.superblock = vote;
  assign_slots();
}

void WitnessPool::on_read(Witness& witness, HeadView head,
                          const std::optional<DiskHeartbeat>& disk_heartbeat) {
  if (witness.device.empty()) return;
  const uint64_t created_before = witness.head.superblock.created_wall_ms();
  witness.head = std::move(head);
  witness.answers = true;
  witness.read_at = witness.queue.now();
  if (witness.progress != Progress::voted) witness.logged = disk_heartbeat ? disk_heartbeat->logged : 0;
  const disk::Superblock& found = witness.head.superblock;
  const bool is_of_cluster = witness.head.valid && found.cluster_id() == cluster_id_;
  const uint64_t id = is_of_cluster ? found.witness_id() : 0;
  if (id > first_witness_id && witness.device == locations_.device) has_own_name_ = false;
  const bool is_another = std::exchange(witness.id, id) != id || found.created_wall_ms() != created_before;
  if (is_another) witness.proven_at = {};
  if (id != 0) {
    learn(found);
    if (found.created_wall_ms() == newest().created_wall_ms()) {
      highest_promise_ = std::max(highest_promise_, found.promised());
      follow_history(witness, {found.ballot(), disk_heartbeat});
    }
  } else if (is_of_cluster && found.rebuilt() && found.created_wall_ms() > newest().created_wall_ms() &&
             found.created_wall_ms() >= expected_created_ms_ && !std::exchange(is_rebuilt_, true)) {
    rebuilt_device_ = witness.device;
  }
  if (is_another) assign_slots();
  if (observation_) observation_->read_at = majority_time(&Witness::read_at);
}

// W5, W12. A read can return a write that is not durable yet, so a state counts as durable only after the
// next.
void WitnessPool::follow_history(const Witness& witness, const WitnessAge& age) {
  if (witness.id == 0) return;  // the slot was freed
  History& history = histories_[witness.id];
  if (age == history.seen) return;
  observation_->changed_at = witness.queue.now();
  // The only witness cannot be replaced, so the quorum owner repairs it.
  if (witness.is_used && is_before(age, history.durable) && newest().witnesses().current_size() > 1) {
    gone_back_.insert(witness.id);
    assign_slots();
  }
  if (is_before(history.seen, age)) history.durable = history.seen;
  history.seen = age;
}

void WitnessPool::on_written(const Witness& witness, const WitnessAge& age) {
  histories_[witness.id] = {age, age};
  observation_->changed_at = witness.queue.now();
}

void WitnessPool::on_diverged(const Witness& witness) {
  diverged_.insert(witness.id);
  assign_slots();
}

uint64_t WitnessPool::stored_mark(const Witness& witness) const {
  const auto history = histories_.find(witness.id);
  return history == histories_.end() ? 0
                                     : history->second.seen.disk_heartbeat.value_or(DiskHeartbeat()).logged;
}

std::vector<std::string> WitnessPool::unread_devices() const {
  std::vector<std::string> devices;
  for (const auto& member : all_witnesses(newest().witnesses()))
    if (const Witness* slot = slot_of(member);
        !member.lost() && (slot == nullptr || slot->read_at.is_never()))
      devices.push_back(member.device());
  return devices;
}

Instant WitnessPool::majority_time(Instant Witness::*time) const {
  Instant newest;
  for (const Witness& slot : slots_)
    if (slot.*time > newest && majority([&](const Witness& other) { return other.*time >= slot.*time; }))
      newest = slot.*time;
  return newest;
}

bool WitnessPool::reaches_majority() const {
  return mismatch_.empty() && majority([](const Witness& witness) { return witness.answers; });
}

std::optional<std::string> WitnessPool::device_of(uint64_t id) const {
  for (const auto& member : newest().witnesses().current())
    if (member.id() == id && !member.lost()) return member.device();
  for (const auto& candidate : candidates_)
    if (candidate.id() == id) return candidate.device();
  return std::nullopt;
}

uint64_t WitnessPool::smallest_bytes() const {
  uint64_t bytes = UINT64_MAX;
  for (const auto& member : all_witnesses(newest().witnesses())) bytes = std::min(bytes, member.size_bytes());
  for (const auto& candidate : candidates_) bytes = std::min(bytes, candidate.size_bytes());
  return bytes;
}

bool WitnessPool::is_lost(const disk::Witness& member) const {
  const Witness* slot = slot_of(member);
  return member.lost() || has_gone_back(member.id()) || has_diverged(member) ||
         (slot != nullptr && slot->answers && find(member.id()) == nullptr);
}

bool WitnessPool::is_missing(const disk::Witness& member) const {
  const Witness* slot = slot_of(member);
  return slot != nullptr && slot->queue.is_missing;
}

std::string WitnessPool::problem_of(const disk::Witness& member) const {
  if (has_diverged(member)) return "the witness has updates that the cluster lacks";
  if (member.lost() || has_gone_back(member.id())) return "the witness has returned with older data";
  const Witness* slot = slot_of(member);
  if (slot == nullptr || (!slot->answers && slot->problem.empty())) return "the witness has not answered yet";
  if (!is_lost(member)) return slot->problem;
  return slot->head.blank ? "the witness is blank" : "the device does not contain this witness";
}

std::string WitnessPool::problems() const {
  std::string text;
  const auto add = [&](const std::string& device, const std::string& problem) {
    if (!problem.empty()) append_item(text, "; ", fmt::format("{}: {}", device, problem));
  };
  for (const auto& member : all_witnesses(newest().witnesses())) add(member.device(), problem_of(member));
  if (!observation_)
    for (const Witness& slot : slots_)
      add(slot.device, slot.answers ? "the device has no witness set" : slot.problem);
  return text;
}

}  // namespace holdfast::core
