// `holdfast quorum verify` and `rebuild`: the quorum LUN without the service.
#include <iostream>
#include <nlohmann/json.hpp>

#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "model/configuration/backup.h"
#include "model/configuration/rebuild.h"
#include "model/lun/store.h"
#include "model/state/nodes.h"
#include "ops/backup/backup.h"
#include "ops/session/output.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"
#include "storage/files/file_seal.h"
#include "storage/quorum/quorum_device.h"
#include "storage/replica/replica.h"

namespace holdfast::cli {
namespace {

Json json_of(const QuorumFindings& f, uint64_t replica) {
  Json problems = Json::array(), updates = Json::array();
  for (const auto& problem : f.problems) problems.push_back(problem);
  for (const auto& u : f.updates)
    updates.push_back({{"sequence", u.sequence()},
                       {"epoch", u.epoch()},
                       {"wall_time_ms", u.wall_time_ms()},
                       {"cause", u.cause()}});
  return {{"cluster_id", f.head.superblock.cluster_id()},
          {"cluster_name", f.head.superblock.cluster_name()},
          {"epoch", f.head.superblock.epoch()},
          {"alive", f.alive},
          {"good", f.usable},
          {"checkpoint", f.checkpoint_sequence},
          {"last_sequence", f.last_sequence},
          {"replica", replica},
          {"log_used_bytes", f.log_used_bytes},
          {"log_size_bytes", f.head.superblock.log_size_bytes()},
          {"problems", problems},
          {"updates", updates}};
}

// A replica is a backup without files.
Result<disk::Backup> read_state(const NodeConfig& config, const std::string& file) {
  disk::Backup backup;
  if (file.empty()) {
    HOLDFAST_TRY(*backup.mutable_state(), Replica::load(config.replica_path()));
  } else {
    HOLDFAST_TRY(backup, read_backup(file));
  }
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(backup.state().tree()));
  if (tree.text("cluster", "Id") == config.cluster_id) return backup;
  return fail(ErrorCode::foreign,
              fmt::format("Cannot rebuild the quorum: the backup belongs to another cluster, '{}'",
                          tree.text("cluster", "Name")),
              0, "Import its configuration with: holdfast backup restore FILE");
}

// As they are to lie on the LUN: what it still holds of them is found to be the same.
Status seal_files(const NodeConfig& config, disk::Backup* backup) {
  FileSeal seal(config.tls_dir);
  RETURN_IF_ERROR(seal.refresh());
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(backup->state().tree()));
  for (auto& files : *backup->mutable_files()) {
    HOLDFAST_TRY(*files.mutable_data(), seal.seal(files.data()));
    // decode_backup() has found it
    const auto version = core::version_of(tree, files.resource(), files.version());
    core::name_content(files.resource(), *version, files.data(), Sequence{backup->state().sequence()}, &tree);
  }
  *backup->mutable_state()->mutable_tree() = tree.to_proto();
  return {};
}

}  // namespace

int quorum_verify(Context& c, const VerifyOptions& o) {
  auto config = load_node_config(c.config_path);
  if (!config) return report(c, config.error());
  if (!o.device.empty()) config->quorum.device = o.device;
  auto found = verify_quorum(*config);
  if (!found) return report(c, found.error());
  // What this node could restore it from.
  const auto replica = Replica::load(config->replica_path());
  const uint64_t known = replica ? replica->sequence() : 0;
  if (c.json) {
    print_json(c.out, json_of(*found, known));
    return found->usable ? exit_ok : exit_failed;
  }
  const auto& s = found->head.superblock;
  c.out << fmt::format(
      "Cluster:      {} ({}), epoch {}{}\nCheckpoint:   update {}\nLog:          up to update {}, {} of {} "
      "KiB used\nReplica here: {}\n",
      s.cluster_name(), s.cluster_id(), s.epoch(),
      (found->alive           ? ", in use"
       : s.orderly_shutdown() ? ", shut down cleanly"
                              : ", not in use"),
      found->checkpoint_sequence, found->last_sequence, (found->log_used_bytes >> 10),
      (s.log_size_bytes() >> 10), (replica ? "update " + std::to_string(known) : replica.error().message));
  const size_t shown = std::min<size_t>(o.updates, found->updates.size());
  for (size_t i = found->updates.size() - shown; i < found->updates.size(); ++i) {
    const auto& u = found->updates[i];
    c.out << "  " << u.sequence() << "  " << wall_time(u.wall_time_ms()) << "  " << u.cause() << "\n";
  }
  for (const auto& problem : found->problems) c.out << "  ! " << problem << "\n";
  c.out << (found->usable ? found->problems.empty() ? "The quorum LUN is valid: nothing is damaged.\n"
                            : found->files_damaged
                                ? "The cluster can start, but checkpointed files are damaged.\n"
                                : "The quorum LUN is damaged, but has all acknowledged updates. The next "
                                  "start repairs it.\n"
                          : "The cluster cannot start from this quorum LUN. Read about the repair with: "
                            "holdfast quorum rebuild --help\n");
  return found->usable ? exit_ok : exit_failed;
}

int quorum_rebuild(Context& c, const RebuildOptions& o) {
  if (!c.environment.is_root())
    return report(c, {ErrorCode::permission, 0, "Cannot rebuild the quorum LUN: only root can do this", ""});
  auto config = load_node_config(c.config_path);
  if (!config) return report(c, config.error());
  if (connect(c, Whom::here))
    return report(c, {ErrorCode::busy, 0, "Cannot rebuild the quorum LUN: holdfastd is running on this node",
                      "Run on every node: systemctl stop holdfastd"});
  if (auto other = connect(c))
    if (const auto status = other->overview(service_timeout); status && status->epoch() != 0)
      return report(c, {ErrorCode::busy, 0,
                        "Cannot rebuild the quorum: the cluster runs on node '" + status->node_name() + "'",
                        "Run on every node: systemctl stop holdfastd"});
  auto backup = read_state(*config, o.from);
  if (!backup) return report(c, backup.error());
  const auto own = read_state(*config, "");
  std::vector<std::string> notes;
  if (!own)
    notes.push_back("Cannot compare the nodes of the backup with the local replica: " + own.error().message);
  const disk::Checkpoint replica = own ? own->state() : disk::Checkpoint();
  auto state = core::with_current_members(backup->state(), &replica, config->node, &notes);
  if (!state) return report(c, state.error());
  *backup->mutable_state() = std::move(*state);
  for (const auto& note : notes) c.err << "holdfast: " << in_one_line(note) << "\n";
  warn_of_missing_files(c, *backup);
  // A holder that still writes would be robbed.
  if (auto content = c.environment.inspect_quorum(*config); content && content->alive)
    return report(c,
                  {ErrorCode::busy, 0, "Cannot rebuild the quorum LUN: the LUN is in use by a running node",
                   "Run on every node: systemctl stop holdfastd"});
  core::Tree tree;
  if (auto loaded = tree.load(backup->state().tree()); !loaded) return report(c, loaded.error());
  tell_withheld(
      c, tree, "The rebuild loses these values. Use an administrator's backup, or set them again afterwards");
  const std::string what = "update " + std::to_string(backup->state().sequence()),
                    source = o.from.empty() ? "the replica of this node" : o.from;
  std::vector<std::string> nodes;
  for (const auto& node : core::all_nodes(tree)) nodes.push_back(node.name);
  if (int no = confirm(
          c, fmt::format("This overwrites the quorum LUN {} with {}, as of {}. Later changes are lost. The "
                         "cluster will have the nodes {}. holdfastd must be stopped on all of them",
                         redact(config->quorum.device), source, what, join(nodes, ", "))))
    return no;
  if (auto sealed = seal_files(*config, &*backup); !sealed) return report(c, sealed.error());
  const auto without = rebuild_quorum(*config, *backup, replica, o.force, [&](const std::string& text) {
    c.err << "holdfast: " << in_one_line(text) << "\n";
  });
  if (!without) return report(c, without.error());
  if (c.json) {
    print_json(c.out, Json{{"done", true}, {"state", what}, {"files_lost", *without}, {"nodes", nodes}});
    return exit_ok;
  }
  c.out << fmt::format("Rebuilt the quorum LUN with the database as of {}\n", what);
  for (const auto& resource : *without)
    c.out << fmt::format(
        "  The checkpointed files of resource '{}' are lost. It will start with the files on its node.\n",
        resource);
  c.out << "  next: Run on every node: systemctl start holdfastd\n";
  return exit_ok;
}

}  // namespace holdfast::cli
