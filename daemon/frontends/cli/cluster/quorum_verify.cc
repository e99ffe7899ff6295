// `holdfast quorum verify` and `rebuild`: the quorum LUN without the service.
#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "iscsi/block/disk_name.h"
#include "model/condition/holds.h"
#include "model/configuration/backup.h"
#include "model/configuration/rebuild.h"
#include "model/lun/lineage.h"
#include "model/lun/store.h"
#include "model/lun/witness_set.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "ops/backup/backup.h"
#include "ops/session/output.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"
#include "storage/files/file_seal.h"
#include "storage/quorum/quorum_device.h"
#include "storage/quorum/witness_survey.h"
#include "storage/replica/replica.h"

namespace holdfast::cli {
namespace {

struct VerifiedWitness {
  std::string device;
  bool good = false;
  uint64_t last_sequence = 0;
};

Result<QuorumFindings> verify_witness(const std::vector<FoundWitness>& found, const disk::Witness& witness) {
  Error problem{
      ErrorCode::corrupt, 0,
      witness.diverged() ? "the witness has updates that the cluster lacks" : "the witness has lost its data",
      ""};
  for (const auto& one : found) {
    if (one.superblock && one.superblock->witness_id() == witness.id() && !witness.lost())
      return verify_quorum(one.config);
    if (!one.superblock && one.device == witness.device()) problem = one.superblock.error();
  }
  return fail(problem);
}

// Returns the findings of the newest log, with the problems of all witnesses. A usable quorum needs a
// majority.
Result<QuorumFindings> verify_majority(NodeConfig config, std::vector<VerifiedWitness>* verified) {
  add_unlisted_witnesses(&config);
  if (config.quorum.witnesses.empty()) return verify_quorum(config);
  const auto found = find_witnesses(config);
  const disk::Superblock newest = newest_superblock(found);
  if (!newest.has_witnesses()) {
    const auto only = std::ranges::find_if(found, [&](const auto& one) {
      return one.superblock && one.superblock->log_id() == newest.log_id() &&
             one.superblock->moved_to().empty();
    });
    return verify_quorum(only != found.end() ? only->config : config);
  }
  const auto rank = [](const QuorumFindings& f) {
    return std::tuple(f.usable, f.state.last_epoch(), f.last_sequence);
  };
  QuorumFindings best;
  std::vector<std::string> problems;
  std::set<uint64_t> good;
  bool has_all_files = false;
  for (const auto& witness : core::all_witnesses(newest.witnesses())) {
    QuorumFindings one;
    if (auto read = verify_witness(found, witness))
      one = std::move(*read);
    else
      one.problems = {read.error().message};
    for (const auto& problem : one.problems) problems.push_back(with_reason(witness.device(), problem));
    verified->push_back({witness.device(), one.usable, one.last_sequence});
    has_all_files = has_all_files || (one.usable && !one.files_damaged);
    if (one.usable) good.insert(witness.id());
    if (rank(one) > rank(best)) best = std::move(one);
  }
  best.head.superblock = newest;
  best.files_damaged = !has_all_files;
  best.problems = std::move(problems);
  best.alive = std::ranges::any_of(found, &FoundWitness::alive);
  best.usable =
      core::has_majority(newest.witnesses(), [&](const disk::Witness& w) { return good.contains(w.id()); });
  return best;
}

const char* conclusion(const QuorumFindings& f, bool has_several) {
  if (has_several && f.usable && f.files_damaged)
    return "The cluster can start, but every witness has damaged files. 'holdfast quorum set' repairs a file "
           "only if a witness has a valid copy.";
  if (has_several)
    return !f.usable ? "The cluster cannot start: too few witnesses are valid. Repair them, or read: "
                       "holdfast quorum rebuild --help"
           : f.problems.empty()
               ? "All witnesses are valid: nothing is damaged."
               : "The cluster can start, because a majority of the witnesses is valid. Repair the others "
                 "while it runs, by naming all witnesses in: holdfast quorum set";
  if (!f.usable)
    return "The cluster cannot start from this quorum LUN. Read about the repair with: holdfast quorum "
           "rebuild --help";
  if (f.problems.empty()) return "The quorum LUN is valid: nothing is damaged.";
  return f.files_damaged
             ? "The cluster can start, but checkpointed files are damaged."
             : "The quorum LUN is damaged, but has all acknowledged updates. The next start repairs it.";
}

// Makes `device` the quorum device, and keeps all earlier devices as witnesses.
void choose_device(const std::string& device, NodeConfig* config) {
  auto witnesses = config->quorum.witnesses;
  if (config->quorum.kind != "local") witnesses.push_back(public_device_name(*config));
  config->quorum = quorum_on(*config, disk::name_for_every_boot(device));
  config->quorum.witnesses = std::move(witnesses);
}

// Applies the checks of `quorum set` to the new device.
Status check_file_witness(const core::Tree& tree, const std::string& device) {
  if (is_file_witness(device) &&
      tree.get("cluster", core::cluster::FunctionalLevel) < core::level_of_witnesses)
    return fail(ErrorCode::unsupported,
                "Cannot rebuild the quorum on a file witness: the functional level admits earlier releases, "
                "which cannot use it",
                0, "Name a LUN. Add witnesses after: holdfast cluster upgrade");
  if (const std::string host(node_of_witness(device));
      !host.empty() && core::node_named(tree, host).is_none())
    return fail(ErrorCode::not_found,
                fmt::format("Cannot rebuild the quorum: node '{}' does not exist", host), 0,
                "Write the name as it is in holdfast.toml, with the same case");
  return {};
}

// Fails while a witness has a live owner. Warns of the witnesses that the rebuild cannot overwrite.
Status check_old_witnesses(Context& c, const NodeConfig& config) {
  const auto witnesses = find_witnesses(config);
  if (auto idle = check_no_live_owner(witnesses); !idle)
    return fail("Cannot rebuild the quorum", idle.error());
  std::vector<std::string> silent;
  for (const auto& witness : witnesses)
    if (!witness.superblock && witness.superblock.error().code != ErrorCode::foreign)
      silent.push_back(witness.device);
  if (!silent.empty())
    print_warning(
        c, fmt::format(
               "These witnesses do not answer: {}. If they are a majority, a node that reaches them can run "
               "a second cluster, which can destroy data. "
               "Keep holdfastd stopped on each other node until [quorum] in its holdfast.toml names only {}",
               join(silent), public_device_name(config)));
  return {};
}

Json json_of(const QuorumFindings& f, const std::vector<VerifiedWitness>& verified, uint64_t replica) {
  Json witnesses = Json::array();
  for (const auto& one : verified)
    witnesses.push_back({{"device", one.device}, {"good", one.good}, {"last_sequence", one.last_sequence}});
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
          {"updates", updates},
          {"witnesses", witnesses}};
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

// A witness keeps logging while the holdfastd of its node is stopped. Returns true if a log replaces `own`.
bool use_newer_log(const NodeConfig& config, Result<disk::Backup>* own) {
  if (config.quorum.witnesses.empty()) return false;
  const auto age = [](const disk::Checkpoint& state) {
    return std::tuple(core::state_of_replica(state).quorum_created_ms(), state.last_epoch(),
                      state.sequence());
  };
  bool is_newer = false;
  const disk::Checkpoint replica = *own ? (*own)->state() : disk::Checkpoint();
  const auto witnesses = find_witnesses(config);
  const auto members = core::all_witnesses(newest_superblock(witnesses).witnesses());
  for (const auto& witness : witnesses) {
    if (!witness.superblock || !witness.superblock->has_witnesses()) continue;
    const auto member = std::ranges::find(members, witness.superblock->witness_id(), &disk::Witness::id);
    if (member != members.end() && member->diverged()) continue;
    auto found = verify_quorum(witness.config);  // check_old_witnesses() reports a silent witness
    if (!found || !found->usable || (*own && age(found->state) <= age((*own)->state()))) continue;
    // The choice of this node is also the choice between two histories.
    if (core::have_branched(replica, found->state).value_or(true)) continue;
    *own = disk::Backup();
    *(*own)->mutable_state() = std::move(found->state);
    is_newer = true;
  }
  return is_newer;
}

Result<disk::Backup> read_witness(const NodeConfig& config, const std::string& device) {
  const std::string action = fmt::format("Cannot rebuild the quorum from witness {}", shown_device(device));
  std::vector<std::string> devices;
  for (const auto& witness : find_witnesses(config)) {
    devices.push_back(witness.device);
    if (witness.device != device) continue;
    if (!witness.superblock) return fail(action, witness.superblock.error());
    auto found = verify_quorum(witness.config);
    if (!found) return fail(action, found.error());
    if (!found->usable)
      return fail(ErrorCode::corrupt, action + ": its log is damaged", 0,
                  "Show the damage with: holdfast quorum verify --device " + shell_word(device));
    disk::Backup backup;
    *backup.mutable_state() = std::move(found->state);
    return backup;
  }
  return fail(
      ErrorCode::not_found,
      fmt::format("{}: {}", action,
                  devices.empty() ? "the quorum has only one device" : "the witnesses are " + join(devices)),
      0, "Show the witnesses with: holdfast quorum verify");
}

// Lists the differences from the newest state that this node knows.
Json list_changes(Context& c, const disk::Checkpoint& replica, const core::Tree& chosen) {
  core::Tree present;
  if (!present.load(replica.tree()) || !present.exists("cluster")) return changes_json({}, 0);
  const auto changes = core::changes_between(core::configuration_of(present), core::configuration_of(chosen));
  const auto effects = core::effects_of({present}, {chosen}, std::nullopt);
  if (!c.json) print_changes(c, changes);
  print_effects(c, effects);
  return changes_json(changes, 0, effects);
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

int quorum_verify(Context& c, const VerifyOptions& given) {
  VerifyOptions o = given;
  if (const int no = expand_disk_suffix(c, DiskAccess::read, &o.device)) return no;
  auto config = load_node_config(c.config_path);
  if (!config) return report(c, config.error());
  if (is_file_witness(o.device) || (!o.device.empty() && is_file_witness(config->quorum.device)))
    choose_device(o.device, &*config);
  else if (!o.device.empty())
    config->quorum.device = o.device.starts_with('/') ? o.device : disk::name_for_every_boot(o.device);
  std::vector<VerifiedWitness> witnesses;
  auto found = o.device.empty() ? verify_majority(*config, &witnesses) : verify_quorum(*config);
  // What this node could restore it from.
  const auto replica = Replica::load(config->replica_path());
  const uint64_t known = replica ? replica->sequence() : 0;
  if (!found && replica)
    found.error().message += fmt::format(". The replica of this node has update {}", known);
  if (!found) return report(c, with_disk_hint(found.error(), config->quorum.device));
  if (c.json) {
    print_json(c.out, json_of(*found, witnesses, known));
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
  for (const auto& one : witnesses)
    c.out << fmt::format("Witness:      {}, {}\n", one.device,
                         one.good ? fmt::format("up to update {}", one.last_sequence) : "unusable");
  const size_t shown = std::min<size_t>(o.updates, found->updates.size());
  for (size_t i = found->updates.size() - shown; i < found->updates.size(); ++i) {
    const auto& u = found->updates[i];
    c.out << "  " << u.sequence() << "  " << wall_time(u.wall_time_ms()) << "  " << u.cause() << "\n";
  }
  for (const auto& problem : found->problems) c.out << "  ! " << problem << "\n";
  c.out << conclusion(*found, witnesses.size() > 1) << "\n";
  return found->usable ? exit_ok : exit_failed;
}

int quorum_rebuild(Context& c, const RebuildOptions& given) {
  RebuildOptions o = given;
  if (const int no = expand_disk_suffix(c, DiskAccess::write, &o.device)) return no;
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
  add_unlisted_witnesses(&*config);
  auto own = read_state(*config, "");
  const bool uses_log = use_newer_log(*config, &own);
  auto backup = !o.from_witness.empty() ? read_witness(*config, o.from_witness)
                : o.from.empty()        ? own
                                        : read_state(*config, o.from);
  if (!backup) return report(c, backup.error());
  std::vector<std::string> notes;
  if (!own)
    notes.push_back("Cannot compare the nodes of the backup with the local replica: " + own.error().message);
  const disk::Checkpoint replica = own ? own->state() : disk::Checkpoint();
  auto state = core::with_current_members(backup->state(), &replica, config->node, o.force, &notes);
  if (!state) return report(c, state.error());
  *backup->mutable_state() = std::move(*state);
  for (const auto& note : notes) c.err << "holdfast: " << in_one_line(note) << "\n";
  warn_of_missing_files(c, *backup);
  if (!o.device.empty()) choose_device(o.device, &*config);
  const bool had_witnesses = !config->quorum.witnesses.empty();
  if (auto idle = check_old_witnesses(c, *config); !idle) return report(c, idle.error());
  // A holder that still writes would be robbed.
  if (auto content = c.environment.inspect_quorum(*config); content && content->alive)
    return report(c,
                  {ErrorCode::busy, 0, "Cannot rebuild the quorum LUN: the LUN is in use by a running node",
                   "Run on every node: systemctl stop holdfastd"});
  core::Tree tree;
  if (auto loaded = tree.load(backup->state().tree()); !loaded) return report(c, loaded.error());
  if (auto usable = check_file_witness(tree, o.device); !usable) return report(c, usable.error());
  tell_withheld(
      c, tree, "The rebuild loses these values. Use an administrator's backup, or set them again afterwards");
  const std::string what = "update " + std::to_string(backup->state().sequence()),
                    source = !o.from.empty()           ? o.from
                             : !o.from_witness.empty() ? "the log of " + o.from_witness
                             : uses_log                ? "the newest log of a witness"
                                                       : "the replica of this node";
  const Json listed = list_changes(c, replica, tree);
  std::vector<std::string> nodes;
  for (const auto& node : core::all_nodes(tree)) nodes.push_back(node.name);
  if (int no = confirm(
          c, fmt::format("This overwrites the quorum LUN {} with {}, as of {}. Later changes are lost. The "
                         "cluster will have the nodes {}. holdfastd must be stopped on all of them{}",
                         redact(config->quorum.device), source, what, join(nodes, ", "),
                         config->quorum.witnesses.empty() ? "" : ". All other witnesses are removed")))
    return no;
  if (auto sealed = seal_files(*config, &*backup); !sealed) return report(c, sealed.error());
  const auto without = rebuild_quorum(*config, *backup, replica, o.force, [&](const std::string& text) {
    c.err << "holdfast: " << in_one_line(text) << "\n";
  });
  if (!without) return report(c, with_disk_hint(without.error(), config->quorum.device));
  if (!o.device.empty() || !config->quorum.witnesses.empty()) {
    config->quorum.witnesses.clear();
    if (auto saved = save_quorum(config->quorum, c.config_path); !saved) return report(c, saved.error());
  }
  if (c.json) {
    print_json(c.out, Json{{"done", true},
                           {"state", what},
                           {"files_lost", *without},
                           {"nodes", nodes},
                           {"effects", listed["effects"]}});
    return exit_ok;
  }
  c.out << fmt::format("Rebuilt the quorum LUN with the database as of {}\n", what);
  for (const auto& resource : *without)
    c.out << fmt::format("  The checkpointed files of resource '{}' are lost. It will start {}.\n", resource,
                         core::supports_holds(tree) ? "only on its last owner, with the files there"
                                                    : "with the files on its node");
  if (had_witnesses)
    c.out << fmt::format(
        "  next: Run on this node: systemctl start holdfastd. Before you start another node, make [quorum] "
        "in its holdfast.toml name only {}\n",
        public_device_name(*config));
  else
    c.out << "  next: Run on every node: systemctl start holdfastd\n";
  return exit_ok;
}

}  // namespace holdfast::cli
