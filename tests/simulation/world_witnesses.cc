// The devices that can become witnesses, their faults, and the checks of their contents.
#include <sstream>

#include "base/crc32c.h"
#include "model/lun/store.h"
#include "model/lun/witness_set.h"
#include "simulation/world.h"

namespace holdfast::sim {
namespace {

disk::Superblock superblock_on(const Target& target) {
  return core::decode_superblocks(target.lun.peek(0, core::head_bytes)).superblock;
}

}  // namespace

void World::make_witnesses() {
  for (int i = 1; i <= spare_witnesses; ++i)
    make_quorum(witnesses_[fmt::format("/dev/w{}", i)], random_.next());
  witnesses_.rbegin()->second.target->counts_opens = true;  // an outside witness
  for (int host = 1; host <= config_.nodes; ++host) {
    Quorum& quorum = witnesses_[fmt::format("node:n{}", host)];
    make_quorum(quorum, random_.next());
    quorum.target->counts_opens = true;
    quorum.target->has_route = [this, host](int node) {
      bool is_linked = node == host;
      for (int i = 0; i < config_.networks && !is_linked; ++i)
        is_linked = !network_->line(node, host, i).cut && !network_->line(host, node, i).cut;
      return is_linked && machine(host).powered() && !machine(host).paused();
    };
  }
  if (!config_.kind.has_reset)
    for (auto& [device, quorum] : witnesses_) reserve_if_idle(*quorum.target);
}

World::Quorum* World::quorum_named(const std::string& device) {
  if (device == "/dev/first") return &quorum_;
  if (device == "/dev/second") return &second_quorum_;
  const auto found = witnesses_.find(device);
  return found == witnesses_.end() ? nullptr : &found->second;
}

bool World::is_quorum(const Target& target) const {
  return std::ranges::any_of(quorums_, [&](const Quorum* quorum) { return quorum->target.get() == &target; });
}

std::vector<std::string> World::witness_devices() const {
  disk::Superblock newest;
  for (const Quorum* quorum : quorums_)
    if (auto found = superblock_on(*quorum->target); core::is_newer(found, newest)) newest = std::move(found);
  std::vector<std::string> devices;
  for (const auto& witness : core::all_witnesses(newest.witnesses())) devices.push_back(witness.device());
  return devices;
}

// A fault of "quorum" hits a random part of the witnesses, and a fault of "witnesses" hits all of them.
bool World::act_on_witnesses(const std::string& line) {
  std::istringstream words(line);
  std::string verb, name, rest;
  words >> verb >> name;
  std::getline(words, rest);
  if (Quorum* quorum = quorum_named(name); quorum != nullptr && verb == "snapshot") {
    quorum->snapshot = written_parts(quorum->target->lun);
    return true;
  } else if (quorum != nullptr && (verb == "wipe" || verb == "roll-back")) {
    if (verb == "wipe") quorum->snapshot.clear();
    restore_snapshot(*quorum);
    return true;
  }
  if (name != "quorum" && name != "witnesses") return false;
  if (verb == "damage")
    return true;  // A lost write is an unnoticed rollback, after which I1 is not promised.
  std::vector<std::string> devices = witness_devices();
  if (devices.empty()) devices = {"quorum"};
  for (const auto& device : devices) {
    std::istringstream arguments(device + rest);
    if (name == "witnesses" || verb == "lun-mend" || verb == "path-mend" || random_.chance(50))
      act_on_disk(verb, arguments);
  }
  return true;
}

// W1: each ballot has one superblock.
void World::check_vote(const Quorum& quorum) {
  const disk::Superblock vote = superblock_on(*quorum.target);
  // An interrupted conversion is repeated with the first ballot.
  if (vote.ballot() <= 1) return;
  const auto view = std::tuple(vote.epoch(), vote.holder(), vote.witnesses().version());
  if (votes_.try_emplace(vote.ballot(), view).first->second != view)
    checker_.broken(fmt::format("I1: ballot {} has two superblocks", vote.ballot()));
  voters_[vote.ballot()].insert(vote.witness_id());
}

void World::check_win(int node, const core::Core& core) {
  const disk::Superblock& won = core.quorum().witnesses().newest();
  if (!won.has_witnesses() || !core.membership().is_owner() ||
      won.epoch() != core.membership().view().epoch.value)
    return;
  const auto is_majority = [&](const auto& set) {
    const auto has_voted = [&](const auto& witness) { return voters_[won.ballot()].contains(witness.id()); };
    return set.empty() || 2 * std::count_if(set.begin(), set.end(), has_voted) > set.size();
  };
  if (!is_majority(won.witnesses().current()) || !is_majority(won.witnesses().next()))
    checker_.broken(
        fmt::format("I1: node {} owns the quorum without a majority for ballot {}", node, won.ballot()));
}

void World::restart_history() {
  acked_.clear();
  told_.clear();
  votes_.clear();
  voters_.clear();
  checker_.restart_history();
}

std::pair<uint64_t, std::map<uint64_t, std::string>> World::data_of_witness(const std::string& device) {
  const LogicalUnit& lun = target(device)->lun;
  auto parts = written_parts(lun);
  std::erase_if(parts, [](const auto& part) { return part.first < core::checkpoint_offset_bytes; });
  const auto disk_heartbeat =
      core::decode_disk_heartbeat(lun.peek(core::disk_heartbeat_offset_bytes, core::block_bytes).data());
  return {disk_heartbeat ? disk_heartbeat->logged : 0, std::move(parts)};
}

std::string World::missing_files() {
  const core::Tree& tree = wisest()->tree();
  for (const auto& device : witness_devices())
    for (const auto& resource : tree.children("resources"))
      for (const auto& version : core::versions_of(tree, resource)) {
        const std::string data =
            target(device)->lun.peek(version.place.offset_bytes, version.place.size_bytes);
        if (crc32c(data.data(), data.size()) != version.crc)
          return fmt::format("W8: witness {} lacks version {} of '{}'", device, version.number, resource);
      }
  return "";
}

}  // namespace holdfast::sim
