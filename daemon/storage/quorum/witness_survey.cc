#include "storage/quorum/witness_survey.h"

#include <unistd.h>

#include <algorithm>

#include "base/disk_identity.h"
#include "base/time/clock.h"
#include "iscsi/scsi/reset.h"
#include "model/lun/layout.h"
#include "model/lun/witness_set.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

constexpr Duration witness_timeout = Duration::seconds(5);
constexpr Duration disk_heartbeat_wait = Duration::seconds(1);

Result<std::string> read_witness_head(const NodeConfig& config) {
  HOLDFAST_TRY(const auto lun, open_beside_service(config));
  std::string head(core::head_bytes, '\0');
  RETURN_IF_ERROR(lun->read(0, head.data(), head.size(), witness_timeout));
  return head;
}

Result<disk::Superblock> own_superblock(const NodeConfig& config, const Result<std::string>& head) {
  if (!head) return fail(head.error());
  const auto view = core::decode_superblocks(*head);
  if (view.valid && view.superblock.cluster_id() == config.cluster_id) return view.superblock;
  return fail(ErrorCode::foreign, "the device has no superblock of this cluster");
}

}  // namespace

std::vector<FoundWitness> find_witnesses(const NodeConfig& config) {
  std::vector<FoundWitness> found;
  if (config.quorum.witnesses.empty()) return found;
  std::vector<std::string> heads;
  const auto add = [&](const NodeConfig::Quorum& quorum) {
    NodeConfig own = config;
    own.quorum = quorum;
    const std::string device = public_device_name(own);
    if (std::ranges::count(found, device, &FoundWitness::device) != 0) return;
    const auto head = read_witness_head(own);
    heads.push_back(head.value_or(""));
    found.push_back({device, own, own_superblock(config, head)});
  };
  add(config.quorum);
  for (const auto& device : config.quorum.witnesses) add(quorum_on(config, device));
  for (size_t known = 0; known != found.size();) {
    known = found.size();
    const disk::Superblock newest = newest_superblock(found);
    if (!newest.moved_to().empty()) add(quorum_on(config, newest.moved_to()));
    for (const auto& witness : core::all_witnesses(newest.witnesses()))
      add(quorum_on(config, witness.device()));
  }
  sleep_for(disk_heartbeat_wait);
  for (size_t i = 0; i < found.size(); ++i) {
    if (!found[i].superblock) continue;
    const auto later = read_witness_head(found[i].config);
    found[i].superblock = own_superblock(config, later);
    found[i].alive = later && *later != heads[i];
  }
  return found;
}

void add_unlisted_witnesses(NodeConfig* config) {
  if (!config->quorum.witnesses.empty() || config->quorum.kind == "local") return;
  constexpr int redirects_max = 16;
  NodeConfig next = *config;
  for (int i = 0; i < redirects_max; ++i) {
    const auto found = own_superblock(next, read_witness_head(next));
    if (!found) {  // The caller reports an unusable device.
      if (i > 0) config->quorum.witnesses.push_back(public_device_name(next));
      return;
    }
    for (const auto& witness : core::all_witnesses(found->witnesses()))
      config->quorum.witnesses.push_back(witness.device());
    if (found->moved_to().empty()) {
      if (i == 0 || found->has_witnesses()) return;
      // The quorum is on another single LUN, so the configured device only needs a new redirect.
      next.quorum.witnesses = {public_device_name(*config)};
      config->quorum = next.quorum;
      return;
    }
    next.quorum = quorum_on(*config, found->moved_to());
  }
}

disk::Superblock newest_superblock(const std::vector<FoundWitness>& witnesses) {
  disk::Superblock newest;
  for (const auto& witness : witnesses)
    if (witness.superblock && core::is_newer(*witness.superblock, newest)) newest = *witness.superblock;
  return newest;
}

Status check_no_live_owner(const std::vector<FoundWitness>& witnesses) {
  const auto alive = std::ranges::find_if(witnesses, &FoundWitness::alive);
  if (alive == witnesses.end()) return {};
  return fail(ErrorCode::busy, fmt::format("witness {} is in use by a running node", alive->device), 0,
              "Run on every node: systemctl stop holdfastd");
}

std::string public_device_name(const NodeConfig& config) {
  const std::string& device = config.quorum.device;
  return is_lun_url(device) ? "iscsi://" + std::string(without_login(device)) : device;
}

Result<std::unique_ptr<scsi::Lun>> open_beside_service(const NodeConfig& config) {
  const uint32_t session = 0x4c00 | (static_cast<uint32_t>(getpid()) & 0xff);
  HOLDFAST_TRY(auto lun, make_quorum_lun(config, session));
  RETURN_IF_ERROR(lun->open(witness_timeout));
  return lun;
}

Status overwrite_start(scsi::Lun& lun, const NodeConfig& config, uint64_t epoch, const std::string& bytes) {
  auto own = ReservationKey::make(cluster_tag(config.cluster_id), epoch + 1, config.node);
  // An unfinished arbitration of this node may have left the same key in another session.
  HOLDFAST_TRY(const auto before, lun.read_reservation(witness_timeout));
  if (before.key == own) own = ReservationKey::make(own.tag(), epoch + 2, config.node);
  RETURN_IF_ERROR(lun.register_ignore(own, witness_timeout));
  auto take = [&]() -> Status {
    HOLDFAST_TRY(auto held, lun.read_reservation(witness_timeout));
    if (!held.held()) return lun.reserve(own, scsi::ReservationType::write_exclusive, witness_timeout);
    if (held.key == own) return {};
    auto type = scsi::ReservationType::write_exclusive;
    HOLDFAST_TRY(auto can, lun.capabilities(witness_timeout));
    RETURN_IF_ERROR(lun.preempt(own, held.key, type, can.may_abort(), witness_timeout));
    return can.may_abort() ? Status{} : scsi::reset_and_come_back(lun, witness_timeout);
  };
  Status done = take();
  // After a reset, the LUN accepts writes only when its reservation has been read again.
  if (done) done = lun.read_reservation(witness_timeout).transform([](auto&&) {});
  if (done) done = lun.write(0, bytes.data(), bytes.size(), witness_timeout);
  // clear() gives the reservation back with all registrations; when we got nowhere, only our own is
  // withdrawn.
  Status given_back = done ? lun.clear(own, witness_timeout) : lun.register_key(own, {}, witness_timeout);
  return done ? given_back : done;
}

Status redirect_witness(const FoundWitness& witness, disk::Superblock rebuilt, const std::string& device) {
  // The new quorum may be in the list under another name.
  HOLDFAST_TRY(const auto now, own_superblock(witness.config, read_witness_head(witness.config)));
  if (now.log_id() == rebuilt.log_id()) return {};
  rebuilt.set_moved_to(device);
  rebuilt.set_moved_log_id(rebuilt.log_id());
  HOLDFAST_TRY(const auto lun, open_beside_service(witness.config));
  return overwrite_start(*lun, witness.config, rebuilt.epoch(),
                         core::encode_superblock(rebuilt, 0) + core::encode_superblock(rebuilt, 1));
}

}  // namespace holdfast
