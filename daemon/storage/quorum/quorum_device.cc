#include "storage/quorum/quorum_device.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <deque>
#include <filesystem>
#include <sstream>

#include "base/crc32c.h"
#include "base/disk_identity.h"
#include "base/witness_name.h"
#include "core/log/log_manager.h"
#include "iscsi/probe/probe.h"
#include "model/lun/store.h"
#include "storage/quorum/witness_survey.h"
#include "witness/client/connection.h"

namespace holdfast {
namespace {

constexpr Duration command_deadline = Duration::milliseconds(5000);
// A quorum owner writes a disk heartbeat within `watch_interval` after a session was opened.
constexpr int beacon_watch_ms = 1000;

// What both kinds have in common: bytes at the beginning.
class Device {
 public:
  static Result<std::unique_ptr<Device>> open(const NodeConfig& c) {
    auto d = std::make_unique<Device>();
    d->name_ = shown_device(c.quorum.device);
    if (c.quorum.kind == "local") {
      d->path_ = c.quorum.device;
      return d;
    }
    HOLDFAST_TRY(d->lun_, open_beside_service(c));
    return d;
  }
  scsi::Lun* lun() { return lun_.get(); }
  const std::string& name() const { return name_; }

  // From `offset` on. Less than `size` when the device is smaller; empty when a local file does not exist.
  Result<std::string> read(size_t size, uint64_t offset = 0) {
    std::string bytes(size, '\0');
    if (lun_) {
      const uint64_t left = lun_->size_bytes() - std::min(offset, lun_->size_bytes());
      bytes.resize(std::min<uint64_t>(size, left) / 4096 * 4096);
      RETURN_IF_ERROR(lun_->read(offset, bytes.data(), bytes.size(), command_deadline));
      return bytes;
    }
    int fd = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return std::string();
    if (fd < 0) return fail(ErrorCode::io, fmt::format("Cannot open the local quorum file {}", path_), errno);
    ssize_t n = pread(fd, bytes.data(), size, static_cast<off_t>(offset));
    int why = errno;
    ::close(fd);
    if (n < 0) return fail(ErrorCode::io, fmt::format("Cannot read the local quorum file {}", path_), why);
    bytes.resize(static_cast<size_t>(n));
    return bytes;
  }

 private:
  std::unique_ptr<scsi::Lun> lun_;
  std::string path_, name_;
};

std::string superblock_text(const disk::Superblock& s) {
  std::ostringstream out;
  out << "cluster " << s.cluster_id() << " '" << s.cluster_name() << "' epoch " << s.epoch() << " holder "
      << s.holder() << " members";
  for (const auto& m : s.members()) out << " " << m.node();
  out << " configured " << to_string(NodeSet(s.configured_nodes())) << " orderly " << s.orderly_shutdown()
      << " log " << s.log_start_bytes() << "+" << s.log_size_bytes() << " format " << s.format_version();
  if (s.has_witnesses())
    out << fmt::format(" witness {:x} set {} ballot {} promised {}", s.witness_id(), s.witnesses().version(),
                       s.ballot(), s.promised());
  if (!s.moved_to().empty()) out << " moved to " << s.moved_to();
  if (!s.copy_of().empty()) out << " copy of " << s.copy_of();
  return out.str();
}

Status look_at_reservations(scsi::Lun& lun, QuorumContent* content) {
  HOLDFAST_TRY(auto what, lun.capabilities(command_deadline));
  content->device = what.vendor + " " + what.product + ", " + std::to_string(lun.size_bytes() >> 20) + " MiB";
  if (!what.persistent_reservations)
    return fail(ErrorCode::unsupported,
                "Cannot use the LUN as a quorum LUN: the storage target does not support persistent "
                "reservations",
                0, "Choose another target or LUN, and test it with: holdfast disk probe DEVICE");
  HOLDFAST_TRY(auto reservation, lun.read_reservation(command_deadline));
  if (reservation.held())
    content->reservation = to_string(reservation.key) + " " + std::string(scsi::to_string(reservation.type));
  HOLDFAST_TRY(auto keys, lun.read_keys(command_deadline));
  for (auto key : keys.keys) content->registered_keys.push_back(to_string(key));
  return {};
}

Result<QuorumContent> inspect(Device& device) {
  QuorumContent content;
  if (device.lun()) RETURN_IF_ERROR(look_at_reservations(*device.lun(), &content));
  HOLDFAST_TRY(std::string head, device.read(core::head_bytes));
  if (head.size() < core::head_bytes) {
    content.blank = head.empty();
    if (!head.empty()) content.foreign = fmt::format("a file of {} bytes", head.size());
    return content;
  }
  auto view = core::decode_superblocks(head);
  if (!view.valid) {
    if (device.lun())
      content.foreign = scsi::foreign_content(*device.lun()).value_or("");
    else if (!view.blank)
      content.foreign = "data that is not in Holdfast's quorum format";
    content.blank = content.foreign.empty();
    return content;
  }
  content.cluster_id = view.superblock.cluster_id();
  content.cluster_name = view.superblock.cluster_name();
  content.epoch = view.superblock.epoch();
  content.orderly = view.superblock.orderly_shutdown();
  content.superblock_text = superblock_text(view.superblock);
  poll(nullptr, 0, beacon_watch_ms);
  HOLDFAST_TRY(std::string later, device.read(core::head_bytes));
  content.alive = later != head;
  return content;
}

// A running cluster may overwrite older versions at any time, so only its newest versions are checked.
Status verify_files(Device& device, const disk::Checkpoint& checkpoint, QuorumFindings* out) {
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(checkpoint.tree()));
  for (const auto& update : out->updates)
    tree.apply(update.transaction(), Sequence{update.sequence()}, core::Tree::NoticeDetail::nothing);
  out->state.set_sequence(out->last_sequence);
  out->state.set_last_epoch(out->updates.empty() ? checkpoint.last_epoch() : out->updates.back().epoch());
  *out->state.mutable_tree() = tree.to_proto();
  for (const auto& resource : tree.children("resources")) {
    const auto versions = core::versions_of(tree, resource);
    for (const auto& version : versions) {
      if (out->alive && version.number != versions.back().number) continue;
      const auto [offset, size] = version.place;
      uint32_t crc = 0;
      std::string problem;
      for (uint64_t at = 0; at < size && problem.empty(); at += core::log_read_bytes_max) {
        const uint64_t part = std::min(core::log_read_bytes_max, size - at);
        if (const auto bytes = device.read(core::round_up_block(part), offset + at))
          crc = crc32c(bytes->data(), std::min<uint64_t>(part, bytes->size()), crc);
        else
          problem = with_reason("the read failed", bytes.error().message);
      }
      if (problem.empty() && crc == version.crc) continue;
      out->files_damaged = true;
      out->problems.push_back(fmt::format("version {} of the files of resource '{}' is unusable: {}",
                                          version.number, resource,
                                          problem.empty() ? "the checksum does not match" : problem));
    }
  }
  return {};
}

// Reads the log like a node that forms the cluster without its replica. Damage is in the status of the result.
Result<core::RecoveredLog> read_log(Device& device, const disk::Superblock& superblock,
                                    const core::RecoverOptions& options, uint64_t* used_bytes) {
  std::deque<core::LunOp> orders;
  core::LunQueue lane([&](core::LunOp op) { orders.push_back(std::move(op)); });
  core::LogManager log(lane, [] { return false; });
  std::optional<core::RecoveredLog> found;
  log.recover(superblock, options, [&](core::RecoveredLog result) { found = std::move(result); });
  while (!orders.empty()) {
    const core::LunOp op = std::move(orders.front());
    orders.pop_front();
    core::LunResult result;
    result.token = op.token;
    auto bytes = device.read(op.size_bytes, op.offset_bytes);
    if (bytes) {
      result.data = std::move(*bytes);
    } else {
      result.code = bytes.error().code;
      result.message = bytes.error().text();
    }
    lane.on_result(result, Instant{1});
  }
  if (!found)
    return fail(ErrorCode::internal,
                fmt::format("Cannot verify the quorum on {}: reading stopped before the end of the log",
                            device.name()),
                0, "Check the path to the disk, and repeat the command");
  if (!found->status && found->status.error().code != ErrorCode::corrupt) return fail(found->status.error());
  *used_bytes = log.used_bytes();
  return std::move(*found);
}

uint64_t last_sequence_of(const core::RecoveredLog& log) {
  return log.updates.empty() ? log.checkpoint.sequence() : log.updates.back().sequence();
}

Result<QuorumFindings> verify_once(const NodeConfig& config) {
  HOLDFAST_TRY(const auto opened, Device::open(config));
  Device& device = *opened;
  QuorumFindings out;
  std::optional<core::DiskHeartbeat> disk_heartbeat;
  for (int look = 0; look < 2; ++look) {
    if (look > 0) poll(nullptr, 0, beacon_watch_ms);
    HOLDFAST_TRY(std::string head, device.read(core::head_bytes));
    out.head = core::decode_superblocks(head);
    if (head.size() < core::head_bytes || !out.head.valid)
      return fail(ErrorCode::corrupt,
                  fmt::format("Cannot verify the quorum on {}: the disk has no valid Holdfast superblock",
                              device.name()),
                  0,
                  "Check that this is the right disk. If so, recreate it from the replica of this node with: "
                  "holdfast quorum rebuild");
    auto seen = core::decode_disk_heartbeat(head.data() + core::disk_heartbeat_offset_bytes);
    out.alive = look > 0 && seen && disk_heartbeat && !(*seen == *disk_heartbeat);
    if (seen) disk_heartbeat = *seen;
  }
  if (out.head.bad_copies > 0) out.problems.push_back("one of the two superblocks cannot be read");

  const uint64_t logged = disk_heartbeat ? disk_heartbeat->logged : 0;
  // A thorough reading takes a record after the end for a sign of damage, but a live owner appends records.
  const auto read = [&](bool thorough) {
    return read_log(device, out.head.superblock, {thorough, nullptr, logged}, &out.log_used_bytes);
  };
  auto found = read(!out.alive);
  if (found && out.alive && (!found->status || last_sequence_of(*found) < logged)) found = read(true);
  if (!found) return fail(found.error());
  out.usable = found->status.has_value();
  if (!out.usable) out.problems.push_back(found->status.error().text());
  if (!found->remark.empty()) out.problems.push_back(found->remark);
  out.checkpoint_sequence = found->checkpoint.sequence();
  out.last_sequence = last_sequence_of(*found);
  out.updates = std::move(found->updates);
  if (out.usable) RETURN_IF_ERROR(verify_files(device, found->checkpoint, &out));
  return out;
}

}  // namespace

Result<QuorumContent> inspect_quorum(const NodeConfig& config) {
  HOLDFAST_TRY(auto device, Device::open(config));
  return inspect(*device);
}

Result<QuorumFindings> verify_quorum(const NodeConfig& config) {
  HOLDFAST_TRY(auto found, verify_once(config));
  // A checkpoint or file that the owner is writing looks damaged.
  if (found.alive && !found.problems.empty()) return verify_once(config);
  return found;
}

Status wipe_quorum(const NodeConfig& config) {
  HOLDFAST_TRY(auto device, Device::open(config));
  HOLDFAST_TRY(auto content, inspect(*device));
  if (content.cluster_id.empty()) return {};  // nothing of ours is there
  if (content.cluster_id != config.cluster_id)
    return fail(ErrorCode::foreign,
                fmt::format("Cannot wipe the quorum on {}: the disk belongs to another cluster, '{}'",
                            device->name(), content.cluster_name),
                0, "Check the option 'device' in the [quorum] section of holdfast.toml");
  if (content.alive)
    return fail(
        ErrorCode::busy,
        fmt::format(
            "Cannot wipe the quorum on {}: the disk is in use by a node that still writes disk heartbeats",
            device->name()),
        0, "Stop all nodes first with: holdfast cluster shutdown");
  if (config.quorum.device.starts_with(outside_witness_prefix))
    return witness::remove_cluster(config, command_deadline);
  const std::string zero(size_t{1} << 20, '\0');  // as much as `cluster create` checks for other data
  if (device->lun()) return overwrite_start(*device->lun(), config, content.epoch, zero);
  std::error_code error;
  std::filesystem::remove(config.quorum.device, error);
  if (error)
    return fail(ErrorCode::io, fmt::format("Cannot remove the local quorum file {}", config.quorum.device),
                error.value());
  return {};
}

}  // namespace holdfast
