// What the verbs do, without the command line. Each returns an ExitCode.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "check/host/check_host.h"
#include "frontends/cli/common/apply.h"
#include "frontends/cli/common/cli.h"
#include "ops/backup/backup_files.h"
#include "ops/history/change_log.h"
#include "ops/history/failovers.h"

namespace holdfast::cli {

struct NoOptions {};

// A change of any object: what every command to the service needs.
struct ChangeOptions {
  std::string object, target, type, group;
  std::vector<std::string> properties;  // "Name=Value"
  std::vector<std::string> unset;
  std::vector<std::string> from_file;  // "Name=FILE": what must not stand in the list of processes
  std::string from_template;           // of a group
  uint64_t seconds = 0;                // of a maintenance
  bool force = false, drain = false, off = false, no_hold = false, dry_run = false;
};
struct ShowOptions {
  std::string object;
};

// change.cc: commands to the service.
int cluster_set(Context&, const ChangeOptions&);
int cluster_maintenance(Context&, const ChangeOptions&);
int cluster_shutdown(Context&, const ChangeOptions&);
int cluster_upgrade(Context&, const ChangeOptions&);
int quorum_move(Context&, const ChangeOptions&);
int node_pause(Context&, const ChangeOptions&);
int node_resume(Context&, const ChangeOptions&);
int node_maintenance(Context&, const ChangeOptions&);
int node_stop(Context&, const ChangeOptions&);
int node_evict(Context&, const ChangeOptions&);
int node_confirm_off(Context&, const ChangeOptions&);
int group_create(Context&, const ChangeOptions&);
int group_delete(Context&, const ChangeOptions&);
int group_set(Context&, const ChangeOptions&);
int group_online(Context&, const ChangeOptions&);
int group_offline(Context&, const ChangeOptions&);
int group_restart(Context&, const ChangeOptions&);
int group_move(Context&, const ChangeOptions&);
int resource_create(Context&, const ChangeOptions&);
int resource_delete(Context&, const ChangeOptions&);
int resource_set(Context&, const ChangeOptions&);
int resource_online(Context&, const ChangeOptions&);
int resource_offline(Context&, const ChangeOptions&);
int resource_restart(Context&, const ChangeOptions&);
int resource_move(Context&, const ChangeOptions&);
int resource_fail(Context&, const ChangeOptions&);
struct FeedbackOptions {
  std::string resource, node, text;
  int score = -1;
  uint32_t seconds = 0;
  bool veto = false;
};
int resource_feedback(Context&, const FeedbackOptions&);
int resource_type_set(Context&, const ChangeOptions&);

// show.cc: reading.
int cluster_status(Context&, const NoOptions&);
int cluster_show(Context&, const NoOptions&);
int node_list(Context&, const NoOptions&);
int node_show(Context&, const ShowOptions&);
int group_list(Context&, const NoOptions&);
int group_show(Context&, const ShowOptions&);
int resource_list(Context&, const NoOptions&);
int resource_show(Context&, const ShowOptions&);
int resource_wait(Context&, const ShowOptions&);  // resource_wait.cc
int quorum_status(Context&, const NoOptions&);
int version(Context&, const NoOptions&);
struct EventsOptions {
  bool follow = false, no_history = false;
  bool all = false;    // for people, too
  bool kinds = false;  // only say which there are
  std::vector<std::string> only;
};
int events(Context&, const EventsOptions&);

int postmortem(Context&, const PostmortemOptions&);

int cluster_check(Context&, const CheckOptions&);
int watch(Context&, const NoOptions&);

int group_from_template(Context&, const ChangeOptions&);
int group_templates(Context&, const ShowOptions&);

int why_group(Context&, const ShowOptions&);
int why_resource(Context&, const ShowOptions&);
struct WhatIfOptions {
  std::vector<std::string> fail, start, drain;  // nodes
  std::vector<std::string> move;                // "group=node", "group"
  std::vector<std::string> set;                 // "group:web:PreferredOwners=n2"
  std::string at;
  bool force = false;  // of the moves
};
int what_if(Context&, const WhatIfOptions&);

// apply.cc: the configuration as a whole, and its history.
int cluster_export(Context&, const NoOptions&);
int apply_file(Context&, const ApplyOptions&);
int confirm_change(Context&, const NoOptions&);
int show_log(Context&, const LogOptions&);
struct RollbackOptions {
  uint64_t sequence = 0;
  ApplyOptions apply;
};
int rollback(Context&, const RollbackOptions&);

// checkpoint.cc, checkpoint_files.cc: files that follow a resource.
struct CheckpointOptions {
  std::string resource, file;
  std::vector<std::string> paths;
  std::vector<std::string> remove;  // names of saved copies
  uint64_t version = 0;             // 0: the newest
  uint64_t other = 0;               // to compare with; 0: the files of this node
  bool force = false;
};
int checkpoint_add(Context&, const CheckpointOptions&);
int checkpoint_remove(Context&, const CheckpointOptions&);
int checkpoint_list(Context&, const CheckpointOptions&);
int checkpoint_show(Context&, const CheckpointOptions&);
int checkpoint_diff(Context&, const CheckpointOptions&);
int checkpoint_copies(Context&, const CheckpointOptions&);
int checkpoint_save(Context&, const CheckpointOptions&);
int checkpoint_restore(Context&, const CheckpointOptions&);

struct AuthorityOptions {
  bool replace = false;
};
int cluster_authority(Context&, const AuthorityOptions&);

struct BackupOptions {
  std::string file;
  bool files = true;  // those that follow resources too
  bool scheduled = false;
};
int backup_create(Context&, const BackupOptions&);
int backup_inspect(Context&, const BackupOptions&);
int backup_restore(Context&, const RestoreOptions&);

// database.cc: keys and values.
struct DatabaseOptions {
  std::string key;
  std::vector<std::string> items;     // names, "Name=Value", or entries of Access
  std::vector<std::string> expected;  // "Name=Value" that must hold
  std::vector<std::string> files;     // "Name=PATH"
  std::string type = "text", file;
  uint64_t sequence = 0;
  bool recursive = false, fresh = false, exact = false, clear = false, dry_run = false;
};
int database_list(Context&, const DatabaseOptions&);
int database_get(Context&, const DatabaseOptions&);
int database_set(Context&, const DatabaseOptions&);
int database_delete(Context&, const DatabaseOptions&);
int database_watch(Context&, const DatabaseOptions&);
int database_access(Context&, const DatabaseOptions&);
int database_export(Context&, const DatabaseOptions&);
int database_import(Context&, const DatabaseOptions&);
int database_rollback(Context&, const DatabaseOptions&);
int database_diff(Context&, const DatabaseOptions&);

// cluster_create.cc, cluster_join.cc, cluster_destroy.cc, node_add.cc
struct CreateOptions {
  std::string name, node;
  std::vector<std::string> addresses;
  std::string quorum, local_quorum, initiator;
  uint16_t port = default_port;
  std::string dir = default_config_dir, state_dir, runtime_dir;
  bool force = false, no_start = false;
};
int cluster_create(Context&, const CreateOptions&);
struct JoinOptions {
  std::string token;
  std::vector<std::string> addresses;
  std::string initiator;
  std::string dir = default_config_dir, state_dir, runtime_dir;
  bool no_start = false;
};
int cluster_join(Context&, const JoinOptions&);
struct DestroyOptions {
  bool wipe_quorum = false, force = false;
};
int cluster_destroy(Context&, const DestroyOptions&);
struct NodeAddOptions {
  std::string name;
  std::vector<std::string> addresses;
  uint32_t valid_minutes = 60;
  bool force = false;  // of a replacement
};
int node_add(Context&, const NodeAddOptions&);
int node_replace(Context&, const NodeAddOptions&);  // addresses: those that it has, unless others are given

int resource_type_list(Context&, const NoOptions&);
struct TypeShowOptions {
  std::string type;
  bool all = false;  // with the properties that every resource has
};
int resource_type_show(Context&, const TypeShowOptions&);
struct TypeTestOptions {
  std::string file;
  std::vector<std::string> parameters;  // "Name=Value"
  uint32_t cycles = 100, patience_seconds = 60;
};
int resource_type_test(Context&, const TypeTestOptions&);

struct VerifyOptions {
  std::string device;
  uint32_t updates = 0;  // so many of the newest are shown
};
int quorum_verify(Context&, const VerifyOptions&);
struct RebuildOptions {
  std::string device;  // empty: the configured device
  std::string from;    // a backup; empty: the replica of this node
  std::string from_witness;
  bool force = false;
};
int quorum_rebuild(Context&, const RebuildOptions&);

// quorum_set.cc
struct QuorumSetOptions {
  std::vector<std::string> devices;
  bool force = false;
};
int quorum_set(Context&, const QuorumSetOptions&);
int quorum_replace(Context&, const ChangeOptions&);  // `object` is the old witness, if there are several

// disk_*.cc
struct ProbeOptions {
  std::vector<std::string> devices;
  std::string initiator;
  bool exercise = false;
};
int disk_probe(Context&, const ProbeOptions&);
struct ReleaseOptions {
  std::string device, initiator;
  bool force = false;
};
int disk_release(Context&, const ReleaseOptions&);
struct ReserveOptions {
  std::string device, initiator;
  bool quorum = false;
};
int disk_reserve(Context&, const ReserveOptions&);
struct GrowOptions {
  std::string resource;
};
int disk_grow(Context&, const GrowOptions&);
struct DismountOptions {
  std::string device;
  bool explain = false, force = false, kill = false;
};
int disk_dismount(Context&, const DismountOptions&);

struct DrillOptions {
  std::string group;       // empty: all
  bool scheduled = false;  // scheduled_drill()
};
int group_drill(Context&, const DrillOptions&);

// Looks at every group that is wanted online, and tells what it found: the journal, and whoever gets alerts.
// Only on the node that owns the quorum, so that of a timer on every node one speaks; elsewhere, and without
// a cluster, it is quiet.
int scheduled_drill(Context& context);

}  // namespace holdfast::cli
