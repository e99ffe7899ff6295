#include "storage/quorum/quorum_format.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <functional>
#include <optional>
#include <random>

#include "base/crc32c.h"
#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "base/version.h"
#include "base/witness_name.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"
#include "iscsi/scsi/reset.h"
#include "iscsi/transports/reset_route.h"
#include "model/configuration/rebuild.h"
#include "model/database/tree.h"
#include "model/lun/layout.h"
#include "model/lun/lineage.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "model/schema/initial_database.h"
#include "model/state/disks.h"
#include "model/state/nodes.h"
#include "storage/quorum/nvme_quorum.h"
#include "storage/quorum/open_lun.h"
#include "storage/quorum/witness_survey.h"
#include "witness/client/witness_lun.h"

namespace holdfast {
namespace {

constexpr Duration deadline = Duration::seconds(5);
constexpr uint64_t local_bytes = core::quorum_lun_bytes_min;
constexpr size_t write_bytes = 256 * 1024;

Result<std::string> read_head(scsi::Lun& lun) {
  std::string head(core::head_bytes, '\0');
  RETURN_IF_ERROR(lun.read(0, head.data(), head.size(), deadline));
  return head;
}

Status create_local_file(const std::string& path) {
  int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return fail(ErrorCode::io, fmt::format("Cannot create the local quorum file {}", path), errno);
  struct stat s;
  Status status;
  if (fstat(fd, &s) != 0 ||
      (static_cast<uint64_t>(s.st_size) < local_bytes && ftruncate(fd, local_bytes) != 0))
    status =
        fail(ErrorCode::io, fmt::format("Cannot extend the local quorum file {} to 32 MiB", path), errno);
  close(fd);
  return status;
}

Status refuse_foreign(scsi::Lun& lun, const NodeConfig& config, const std::string& head) {
  auto view = core::decode_superblocks(head);
  if (view.valid)
    return fail(ErrorCode::foreign,
                fmt::format("Cannot format the quorum on {}: the disk belongs to cluster '{}' ({})",
                            shown_device(config.quorum.device), view.superblock.cluster_name(),
                            view.superblock.cluster_id()),
                0,
                "Choose another LUN. If that cluster is no longer needed, run 'holdfast cluster destroy "
                "--wipe-quorum' on one of its nodes, or overwrite the disk with --force");
  if (config.quorum.kind == "local") return {};
  if (auto found = scsi::foreign_content(lun))
    return fail(ErrorCode::foreign,
                fmt::format("Cannot format the quorum on {}: the disk contains {}",
                            shown_device(config.quorum.device), *found),
                0, "Choose another LUN. If the data is no longer needed, overwrite it with --force");
  return {};
}

ReservationKey idle_key(const NodeConfig& config) {
  return ReservationKey::make(cluster_tag(config.cluster_id), 0, config.node);
}

// An ended cluster leaves its LUN reserved. The first owner will reset an unreserved LUN. Storage without a
// reset is reserved with an idle key instead, which the first owner preempts.
Status prepare_reservation(scsi::Lun& lun, const NodeConfig& config, const scsi::Capabilities& can) {
  constexpr auto type = scsi::ReservationType::write_exclusive;
  const auto reset = scsi::reset_if_possible(lun, can, deadline);
  if (!reset && reset.error().code == ErrorCode::unsupported) return fail(reset.error());
  // A target may delay the reset while it waits for a dead node. The first owner repeats it.
  if (!reset) RETURN_IF_ERROR(scsi::come_back(lun, deadline));
  HOLDFAST_TRY(const auto held, lun.read_reservation(deadline));
  if (reset.value_or(true)) return held.held() ? scsi::clear_all(lun, deadline) : Status{};
  const ReservationKey key = idle_key(config);
  if (!held.held() && !can.is_nvme()) return scsi::reserve_idle(lun, key, type, deadline);
  // An NVMe target reveals only through the preempt whether it has the command.
  RETURN_IF_ERROR(held.held() ? lun.register_ignore(key, deadline)
                              : scsi::reserve_idle(lun, key, type, deadline));
  // A kernel disk may have held the reservation through this same nexus, which now has the new key.
  HOLDFAST_TRY(const auto now, lun.read_reservation(deadline));
  return lun.preempt(key, now.key, type, true, deadline);
}

Status check_paths(const NodeConfig& config, const std::function<void(const std::string&)>& warn) {
  constexpr uint32_t session = 0x4d04;
  if (config.quorum.kind == "local" || is_file_witness(config.quorum.device)) return {};
  if (const std::string portal = unconnected_nvme_portal(config.quorum.device); !portal.empty())
    warn(fmt::format(
        "Cannot test whether portal {} shares the reservations of the quorum: it is not connected. "
        "When it is, run: holdfast quorum status",
        portal));
  HOLDFAST_TRY(const auto all,
               open_all_paths(config.quorum.device, config.quorum.initiator_name, session, deadline));
  return scsi::check_shared_reservations(all.paths, idle_key(config), deadline);
}

// Fails if a takeover of the quorum would depend on a reset that does not reach the target. With `only_warns`,
// calls `warn` instead.
Status check_quorum_reset(scsi::Lun& lun, const NodeConfig& config, bool only_warns,
                          const std::function<void(const std::string&)>& warn) {
  HOLDFAST_TRY(const auto can, lun.capabilities(deadline));
  if (can.may_abort() || !can.persistent_reservations) return {};
  const auto found =
      disk::identify(config.quorum.device).and_then([](const auto& name) { return disk::find_paths(name); });
  Status checked = found ? scsi::check_reset_routes(found->paths) : Status{};
  if (checked) checked = scsi::check_reset_arrives(lun, can, deadline);
  if (checked) return {};
  if (checked.error().code == ErrorCode::unsupported && !only_warns) return checked;
  warn(fmt::format("The quorum may not fail over safely: {}", checked.error().text()));
  return scsi::come_back(lun, deadline);
}

Status as_format_error(const NodeConfig& config, Status status) {
  if (!status)
    status.error().message = fmt::format("Cannot format the quorum on {}: {}",
                                         shown_device(config.quorum.device), status.error().message);
  return status;
}

// Open, large enough, ours to overwrite, writable through the returned session, and able to be a quorum.
Result<std::unique_ptr<scsi::Lun>> take_device(const NodeConfig& config,
                                               const std::function<Status(scsi::Lun&)>& ours,
                                               bool take_reservation) {
  if (config.quorum.kind == "local") RETURN_IF_ERROR(create_local_file(config.quorum.device));
  HOLDFAST_TRY(auto lun, make_quorum_lun(config));
  RETURN_IF_ERROR(lun->open(deadline));
  if (lun->size_bytes() < core::quorum_lun_bytes_min)
    return fail(ErrorCode::full,
                fmt::format("Cannot format the quorum on {}: the disk has only {} MiB",
                            shown_device(config.quorum.device), lun->size_bytes() >> 20),
                0, "Use a LUN of at least 32 MiB");
  RETURN_IF_ERROR(ours(*lun));
  HOLDFAST_TRY(auto held, lun->read_reservation(deadline));
  if (held.held() && !take_reservation)
    return fail(ErrorCode::busy,
                fmt::format("Cannot format the quorum on {}: key {} holds a reservation on the LUN",
                            shown_device(config.quorum.device), to_string(held.key)),
                0, "Make sure that no host uses this LUN, then repeat the command with --force");
  HOLDFAST_TRY(auto capabilities, lun->capabilities(deadline));
  if (!capabilities.persistent_reservations || !capabilities.supports(scsi::ReservationType::write_exclusive))
    return fail(
        ErrorCode::unsupported,
        fmt::format("Cannot format the quorum on {}: the LUN does not support persistent reservations "
                    "of type Write Exclusive",
                    shown_device(config.quorum.device)),
        0,
        fmt::format("Show the capabilities of the LUN with: holdfast disk probe {}",
                    shell_word(shown_device(config.quorum.device))));
  RETURN_IF_ERROR(
      as_format_error(config, check_nvme_quorum(config.quorum.device, cluster_tag(config.cluster_id))));
  RETURN_IF_ERROR(as_format_error(config, prepare_reservation(*lun, config, capabilities)));
  return lun;
}

// Sets the layout and the identity of a new quorum LUN.
disk::Superblock new_superblock(const scsi::Lun& lun) {
  disk::Superblock out;
  out.set_log_start_bytes(core::log_offset_bytes);
  // All witnesses share one layout, and the smallest LUN must be able to join a file witness. A larger
  // log would take the space of a file witness for checkpointed files.
  out.set_log_size_bytes(
      witness::is_witness_lun(lun)
          ? core::log_bytes_min
          : core::log_ring_bytes(std::min(lun.size_bytes(), witness::file_witness_bytes())));
  out.set_checkpoint_offset_bytes(core::checkpoint_offset_bytes);
  out.set_checkpoint_size_bytes(core::checkpoint_slot_bytes);
  out.set_format_version(core::lun_format_version);
  out.set_created_wall_ms(static_cast<uint64_t>(time(nullptr)) * 1000);
  // The id separates this log from the records that an earlier log left in the ring.
  std::random_device random;
  out.set_log_id(uint64_t{random()} << 32 | random());
  return out;
}

Status write_padded(scsi::Lun& lun, uint64_t offset, std::string bytes) {
  bytes.resize(core::round_up_block(bytes.size()), '\0');
  for (size_t at = 0; at < bytes.size(); at += write_bytes)
    RETURN_IF_ERROR(
        lun.write(offset + at, bytes.data() + at, std::min(write_bytes, bytes.size() - at), deadline));
  return {};
}

// Returns nothing unless the LUN has the version intact.
std::optional<std::string> read_version(scsi::Lun& lun, const core::FileVersion& version) {
  std::string bytes(core::round_up_block(version.place.size_bytes), '\0');
  for (size_t at = 0; at < bytes.size(); at += write_bytes)
    if (!lun.read(version.place.offset_bytes + at, bytes.data() + at,
                  std::min(write_bytes, bytes.size() - at), deadline))
      return std::nullopt;
  bytes.resize(version.place.size_bytes);
  if (crc32c(bytes.data(), bytes.size()) != version.crc) return std::nullopt;
  return bytes;
}

// Adds the versions that `files` lacks from any witness that has them.
Status salvage_files(const std::vector<FoundWitness>& witnesses, const core::Tree& tree,
                     google::protobuf::RepeatedPtrField<disk::BackupFiles>* files) {
  for (const auto& witness : witnesses) {
    if (!witness.superblock) continue;
    HOLDFAST_TRY(const auto lun, open_beside_service(witness.config));
    for (const auto& resource : tree.children("resources"))
      for (const auto& version : core::versions_of(tree, resource)) {
        const auto is_same = [&](const auto& entry) {
          return entry.resource() == resource && entry.version() == version.number;
        };
        auto bytes = std::ranges::any_of(*files, is_same) ? std::nullopt : read_version(*lun, version);
        if (!bytes) continue;
        auto* entry = files->Add();
        entry->set_resource(resource);
        entry->set_version(version.number);
        entry->set_data(std::move(*bytes));
      }
  }
  return {};
}

// The old witnesses must not form a second cluster beside the rebuilt quorum on `lun`.
Status redirect_witnesses(const std::vector<FoundWitness>& witnesses, scsi::Lun& lun,
                          const NodeConfig& config) {
  if (witnesses.empty()) return {};
  HOLDFAST_TRY(const auto head, read_head(lun));
  for (const auto& witness : witnesses) {
    if (!witness.superblock) continue;
    if (auto done =
            redirect_witness(witness, core::decode_superblocks(head).superblock, public_device_name(config));
        !done)
      return fail(done.error().code,
                  fmt::format("Cannot redirect witness {} to the rebuilt quorum: {}", witness.device,
                              done.error().message),
                  0, "Repair or disconnect that witness, and repeat the command before you start any node");
  }
  return {};
}

// Commands must know from the database which node has the only witness.
void record_file_witness(const NodeConfig& config, Sequence now, core::Tree* tree) {
  if (is_file_witness(config.quorum.device))
    tree->apply(core::Edit().set("cluster", core::cluster::QuorumDevice, config.quorum.device).done(), now);
}

// Skips the data disks that this node cannot read.
uint64_t highest_key_on_disks(const NodeConfig& config, const core::Tree& tree) {
  constexpr uint32_t session = 0x4d02;
  uint64_t highest = 0;
  for (const auto& resource : tree.children("resources")) {
    const std::string disk = core::disk_of(tree, resource);
    if (disk.empty()) continue;
    const auto lun =
        make_unit_lun(disk,
                      tree.text(core::parameters_path(resource), core::physical_disk::InitiatorName,
                                config.quorum.initiator_name),
                      session);
    if (!lun || !(*lun)->open(deadline)) continue;
    const auto registered = (*lun)->read_keys(deadline);
    if (!registered) continue;
    for (const ReservationKey key : registered->keys)
      if (key.tag() == cluster_tag(config.cluster_id)) highest = std::max(highest, key.counter());
  }
  return highest;
}

struct Piece {
  uint64_t offset_bytes = 0;
  std::string bytes;
};

// A quorum whose only state is `checkpoint`, as its view `epoch` would have left it after an orderly end.
Status write_quorum(scsi::Lun& lun, disk::Superblock superblock, disk::Checkpoint checkpoint, uint64_t epoch,
                    const std::string& device, const std::vector<Piece>& files = {}) {
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(checkpoint.tree()));
  const std::string zero(core::block_bytes, '\0');
  // The superblocks come last: a format that ends half way leaves a LUN that is not a quorum.
  for (int block = 0; block < 3; ++block)
    RETURN_IF_ERROR(lun.write(block * core::block_bytes, zero.data(), zero.size(), deadline));
  RETURN_IF_ERROR(lun.write(core::checkpoint_offset_bytes + core::checkpoint_slot_bytes, zero.data(),
                            zero.size(), deadline));
  for (const auto& piece : files) RETURN_IF_ERROR(write_padded(lun, piece.offset_bytes, piece.bytes));
  RETURN_IF_ERROR(
      write_padded(lun, core::checkpoint_offset_bytes,
                   core::encode_checkpoint(core::first_checkpoint(std::move(checkpoint), epoch))));

  superblock.set_cluster_id(tree.get("cluster", core::cluster::Id));
  superblock.set_cluster_name(tree.get("cluster", core::cluster::Name));
  superblock.set_epoch(epoch);
  superblock.set_holder((*core::node_ids(tree).begin()).value);
  superblock.set_configured_nodes(core::node_ids(tree).bits());
  superblock.set_orderly_shutdown(true);

  for (int copy = 0; copy < 2; ++copy) {
    auto block = core::encode_superblock(superblock, copy);
    RETURN_IF_ERROR(lun.write(copy * core::block_bytes, block.data(), block.size(), deadline));
  }
  HOLDFAST_TRY(auto back, read_head(lun));
  if (!core::decode_superblocks(back).valid)
    return fail(
        ErrorCode::io,
        fmt::format("Cannot format the quorum on {}: the superblock is invalid when read back", device), 0,
        "Check the storage, and make sure that no other host writes to this LUN");
  return {};
}

}  // namespace

Status format_quorum(const NodeConfig& config, const FormatOptions& options) {
  core::InitialCluster initial{options.cluster_id,  options.cluster_name,   functional_level_max,
                               options.node_name,   options.node_addresses, options.port,
                               options.fingerprint, options.time_zone};
  RETURN_IF_ERROR(core::check_initial_cluster(initial));
  const auto ours = [&](scsi::Lun& lun) -> Status {
    RETURN_IF_ERROR(as_format_error(config, check_nvme_open_time(lun, config.quorum.device)));
    HOLDFAST_TRY(auto head, read_head(lun));
    if (!options.force) RETURN_IF_ERROR(refuse_foreign(lun, config, head));
    // take_device() refuses a LUN that is reserved without --force, or that has no reservations.
    const auto held = lun.read_reservation(deadline);
    if (!held || (held->held() && !options.force)) return {};
    RETURN_IF_ERROR(as_format_error(config, check_paths(config, options.warn)));
    if (Status safe = check_quorum_reset(lun, config, options.force, options.warn); !safe) {
      safe.error().hint += ". To accept the risk, repeat the command with --force";
      return as_format_error(config, safe);
    }
    const std::string& device = config.quorum.device;
    nvme::HostFence fence(device, nvme::connector(device, deadline), {}, "disk release --force");
    return as_format_error(config,
                           end_nvme_writes(lun, device, fence, idle_key(config), functional_level_max));
  };
  HOLDFAST_TRY(auto lun, take_device(config, ours, options.force));
  core::Tree tree;
  auto transaction = core::initial_database(initial);
  RETURN_IF_ERROR(tree.check(transaction));
  tree.apply(transaction, Sequence{1});
  record_file_witness(config, Sequence{1}, &tree);
  disk::Checkpoint checkpoint;
  checkpoint.set_sequence(1);
  checkpoint.set_last_epoch(1);
  *checkpoint.mutable_tree() = tree.to_proto();
  return write_under_own_key(*lun, idle_key(config), 1, [&] {
    return write_quorum(*lun, new_superblock(*lun), std::move(checkpoint), 1,
                        shown_device(config.quorum.device));
  });
}

Result<std::vector<std::string>> rebuild_quorum(const NodeConfig& config, const disk::Backup& source,
                                                const disk::Checkpoint& replica, bool force,
                                                const std::function<void(const std::string&)>& warn) {
  disk::Checkpoint state = source.state();
  auto files = source.files();
  core::Tree tree, known;
  RETURN_IF_ERROR(tree.load(state.tree()));
  RETURN_IF_ERROR(known.load(replica.tree()));
  uint64_t epoch = std::max(state.last_epoch(), replica.last_epoch());
  uint64_t created_ms = std::max(core::quorum_created_ms(tree), core::quorum_created_ms(known));
  const auto witnesses = find_witnesses(config);
  RETURN_IF_ERROR(as_format_error(config, check_no_live_owner(witnesses)));
  for (const auto& witness : witnesses) {
    if (!witness.superblock) continue;
    epoch = std::max(epoch, witness.superblock->epoch());
    created_ms = std::max(created_ms, witness.superblock->created_wall_ms());
  }
  RETURN_IF_ERROR(salvage_files(witnesses, tree, &files));
  const auto ours = [&](scsi::Lun& lun) -> Status {
    HOLDFAST_TRY(const auto capabilities, lun.capabilities(deadline));
    for (const core::Tree* database : {&tree, &known})
      RETURN_IF_ERROR(core::check_not_a_data_disk(*database, config.quorum.device, capabilities.identities));
    HOLDFAST_TRY(auto head, read_head(lun));
    const auto view = core::decode_superblocks(head);
    epoch = std::max(epoch, view.superblock.epoch());
    created_ms = std::max(created_ms, view.superblock.created_wall_ms());
    if (force || (view.valid && view.superblock.cluster_id() == config.cluster_id)) return {};
    HOLDFAST_TRY(const auto held, lun.read_reservation(deadline));
    // An NVMe data disk has the same type of reservation as a quorum.
    const bool is_foreign = capabilities.is_nvme() && held.key.tag() != cluster_tag(config.cluster_id);
    if (held.held() && (held.type != scsi::ReservationType::write_exclusive || is_foreign))
      return fail(ErrorCode::busy,
                  fmt::format("Cannot rebuild the quorum: the LUN is reserved as a data disk by key {}",
                              to_string(held.key)),
                  0, "Choose an unused LUN, or overwrite this LUN with --force");
    return refuse_foreign(lun, config, head);
  };
  const auto ours_and_idle = [&](scsi::Lun& lun) -> Status {
    RETURN_IF_ERROR(ours(lun));
    const auto unless_forced = [&](Status checked) {
      if (checked || !force || checked.error().code != ErrorCode::unsupported)
        return as_format_error(config, checked);
      warn(fmt::format("{}. Continuing because of --force", checked.error().message));
      return Status{};
    };
    RETURN_IF_ERROR(unless_forced(check_paths(config, warn)));
    RETURN_IF_ERROR(check_quorum_reset(lun, config, true, warn));
    // With the records of holdfastd, either program can finish a takeover that the other has begun.
    const std::string& device = config.quorum.device;
    nvme::HostFence fence(device, nvme::connector(device, deadline),
                          nvme::records_in(config.state_dir, warn));
    const uint64_t level = tree.get("cluster", core::cluster::FunctionalLevel);
    return unless_forced(end_nvme_writes(lun, device, fence, idle_key(config), level));
  };
  HOLDFAST_TRY(auto lun, take_device(config, ours_and_idle, true));
  state.set_last_epoch(++epoch);
  disk::Superblock superblock = new_superblock(*lun);
  superblock.set_rebuilt(true);
  // The clock covers the disks that this node cannot read or does not know: groups move less than once a
  // second.
  const uint64_t key_counter =
      std::max({superblock.created_wall_ms() / 1000, core::highest_key_counter(known),
                highest_key_on_disks(config, tree)});
  superblock.set_created_wall_ms(std::max(superblock.created_wall_ms(), created_ms + 1));
  core::prepare_rebuilt_database(superblock, key_counter, Sequence{state.sequence()}, &tree);
  record_file_witness(config, Sequence{state.sequence()}, &tree);
  const auto content = [&](const std::string& resource, const core::FileVersion& version) {
    return std::find_if(files.begin(), files.end(), [&](const disk::BackupFiles& entry) {
      return entry.resource() == resource && entry.version() == version.number;
    });
  };
  std::vector<std::string> gone;
  std::vector<Piece> pieces;
  for (const auto& [resource, version] : core::relocate_versions(
           core::file_region(superblock, lun->size_bytes()),
           [&](const core::FileVersion&version) { return read_version(*lun, version).has_value(); },
           [&](const std::string&resource, const core::FileVersion&version) {
             return content(resource, version) != files.end();
           },
           Sequence{state.sequence()}, &tree, &gone))
    pieces.push_back({version.place.offset_bytes, content(resource, version)->data()});
  core::await_last_owners(&gone, known, Sequence{state.sequence()}, &tree);
  *state.mutable_tree() = tree.to_proto();
  RETURN_IF_ERROR(write_under_own_key(*lun, idle_key(config), epoch, [&] {
    return write_quorum(*lun, superblock, std::move(state), epoch, shown_device(config.quorum.device),
                        pieces);
  }));
  RETURN_IF_ERROR(redirect_witnesses(witnesses, *lun, config));
  return gone;
}

}  // namespace holdfast
