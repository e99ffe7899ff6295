// cluster destroy: forget the cluster on this host. The quorum is wiped first, while it is still known where
// it is.
#include <unistd.h>

#include <fcntl.h>
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/io/read_file.h"
#include "base/process/unkillable.h"
#include "base/witness_name.h"
#include "frontends/cli/cluster/new_node.h"
#include "frontends/cli/cluster/witness_verbs.h"
#include "frontends/cli/common/actions.h"
#include "iscsi/nvme/records.h"
#include "model/codes/released_text.h"
#include "model/lun/survival.h"
#include "model/properties/fields.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/registration.h"
#include "ops/session/files.h"
#include "ops/session/output.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"
#include "storage/files/file_seal.h"
#include "storage/files/resource_files.h"
#include "storage/files/saved_files.h"
#include "storage/quorum/witness_survey.h"
#include "storage/replica/replica.h"

namespace holdfast::cli {
namespace {

// In node maintenance, monitors and their resources outlive holdfastd.
Status check_monitors_stopped(const NodeConfig& c) {
  std::vector<std::string> directories{c.monitor_dir()};
  for (const auto& name : names_in(c.monitor_dir() + "/monitors"))
    directories.push_back(c.monitor_dir() + "/monitors/" + name);
  for (const auto& directory : directories) {
    if (is_locked(directory + "/monitor.lock"))
      return fail(ErrorCode::busy, "a resource monitor is still running, so its resources may be running too",
                  0, "Stop them in order: systemctl start holdfastd && systemctl stop holdfastd");
  }
  return {};
}

Status stop_service(const Context& context, const NodeConfig& c, bool force) {
  if (context.environment.has_systemd() && context.config_path == default_config_path) {
    auto stopped =
        context.environment.run({"systemctl", "disable", "--now", service_unit}, Duration::seconds(600));
    if (stopped.exit_code != 0 && !force)
      return fail(ErrorCode::busy, fmt::format("holdfastd did not stop: {}", stopped.output.substr(0, 400)),
                  0, "Add --force to continue anyway, or read the log with: journalctl -u holdfastd -n 50");
  }
  std::string socket = context.socket.empty() ? c.socket_path() : context.socket;
  if (!force && client::Client::connect(socket, Duration::seconds(2), "holdfast"))
    return fail(ErrorCode::busy, "holdfastd is still running", 0, "Stop it with: systemctl stop holdfastd");
  return force ? Status() : check_monitors_stopped(c);
}

// What is to be done elsewhere about this node, in one sentence; empty: nothing.
std::string left_elsewhere(const Context& context, const NodeConfig& c) {
  const std::string evict = fmt::format("run 'holdfast node evict {}' there", c.node_name);
  auto client = client::Client::connect(socket_here(context), Duration::seconds(2), "holdfast");
  auto status = client ? client->status(Duration::seconds(5)) : Result<api::Status>(fail(client.error()));
  if (!status || (status->nodes().empty() && !core::is_evicted(*status)))
    return fmt::format("If another node still lists '{}' with the id {}, {}.", c.node_name, c.node.value,
                       evict);
  const bool others = std::any_of(status->nodes().begin(), status->nodes().end(),
                                  [&](const auto& node) { return node.name() != c.node_name; });
  return others ? fmt::format("The other nodes still list '{}' as a member. Log in to one of them, and {}.",
                              c.node_name, evict)
                : "";
}

// Passes if no member answers, because the cluster is then down.
Status check_witness_is_spare(Context& context, const NodeConfig& c) {
  if (c.quorum.witnesses.empty() && !is_file_witness(c.quorum.device)) return {};
  const auto status = connect(context).and_then([](auto client) { return client.overview(service_timeout); });
  if (status && status->phase() == "member") {
    if (!is_in(c.node_name, core::survival_of(*status, core::witnesses_in(*status)).needed_nodes)) return {};
  } else {  // Without a member to ask, a witness that is in use counts as needed.
    if (!exists(own_witness_data(c))) return {};
    NodeConfig own = c;
    own.quorum = quorum_on(c, std::string(node_witness_prefix) + c.node_name);
    if (const auto content = context.environment.inspect_quorum(own); !content || !content->alive) return {};
  }
  return fail(ErrorCode::busy, "the quorum needs the witness on this node", 0,
              "Move the witness with 'holdfast quorum set DEVICE...', or stop all nodes with: holdfast "
              "cluster shutdown");
}

// Returns the wiped devices. A witness on a node may be missing, because it is deleted with that node.
Result<std::vector<std::string>> wipe_witnesses(Context& context, const NodeConfig& c, bool force) {
  const auto witnesses = find_witnesses(c);
  if (witnesses.empty())
    return context.environment.wipe_quorum(c).transform([&] { return std::vector{redact(c.quorum.device)}; });
  RETURN_IF_ERROR(check_no_live_owner(witnesses));
  for (const auto& [device, config, superblock, alive] : witnesses) {
    if (superblock || superblock.error().code == ErrorCode::foreign || !node_of_witness(device).empty())
      continue;
    if (is_file_witness(device) && superblock.error().code == ErrorCode::not_found)
      continue;  // already wiped
    const std::string problem =
        fmt::format("witness {} cannot be wiped: {}", device, superblock.error().message);
    if (!force)
      return fail(superblock.error().code, problem, 0, "Repair the witness, or skip it with --force");
    print_warning(context, problem);
  }
  std::vector<std::string> wiped;
  for (const auto& witness : witnesses) {
    if (!witness.superblock) continue;
    RETURN_IF_ERROR(context.environment.wipe_quorum(witness.config));
    wiped.push_back(witness.device);
  }
  return wiped;
}

// Names of the cluster in hosts files of this machine, as far as its copy of the database knows them.
void forget_names(const NodeConfig& c, std::vector<std::string>* removed, std::vector<std::string>* left) {
  const auto tree = Replica::load_tree(c.replica_path(), "resources");
  if (!tree) return;  // it never was a member
  for (const auto& resource : tree->children("resources")) {
    const std::string key = "resources/" + resource;
    if (tree->text(key, "Type") != core::network_name::type_name) continue;
    const auto names = names::Registration::from_published(tree->list(key, "Published"));
    if (names.hosts_file.empty() || !exists(names.hosts_file)) continue;
    const std::string what = names.records.name + " in " + names.hosts_file;
    const auto gone = names::put_into_hosts(names.hosts_file, resource, {});
    gone ? removed->push_back(what) : left->push_back(what + " (" + gone.error().text() + ")");
  }
}

// Removes Holdfast's own files by name. Saved copies and the files of other programs stay, and are listed in
// `kept`.
void remove_state(const NodeConfig& c, std::vector<std::string>* removed, std::vector<std::string>* left,
                  std::vector<std::string>* kept) {
  if (!exists(c.state_dir)) return;
  std::vector<std::string> gone;
  const auto remove = [&](const std::string& path, Status (*how)(const std::string&)) {
    if (!exists(path)) return;
    const Status done = how(path);
    done ? gone.push_back(path) : left->push_back(path + " (" + done.error().text() + ")");
  };
  for (const char* name :
       {"replica.db", "replica.db-wal", "replica.db-shm", "replica.db-journal", "replica.db.damaged",
        "replica.db.damaged-wal", "peers.toml", "peers.toml.holdfast-new"})
    remove(c.state_dir + "/" + name, remove_file);
  remove(c.module_record_path(), remove_file);
  remove(names::hosts_list_path(c.state_dir), remove_file);
  remove(file_records_dir(c.state_dir), remove_tree);
  remove(nvme::records_dir(c.state_dir), remove_tree);
  if (c.quorum.kind == "local" && c.quorum.device.starts_with(c.state_dir + "/"))
    remove(c.quorum.device, remove_file);
  // Release 0.1.0 kept the records of its monitors here.
  const std::string monitors = c.state_dir + "/monitors/";
  const auto remove_records = [&](const std::string& directory) {
    for (const char* name : {"/resources.json", "/monitor.lock"}) remove(directory + name, remove_file);
  };
  remove_records(c.state_dir);
  for (const auto& name : list_directory(monitors).value_or(std::vector<std::string>{})) {
    if (!exists(monitors + name + "/monitor.lock")) continue;
    remove_records(monitors + name);
    rmdir((monitors + name).c_str());
  }
  for (const auto& directory : {monitors, saved_files_dir(c.state_dir)})
    rmdir(directory.c_str());  // only if empty
  if (rmdir(c.state_dir.c_str()) == 0) return removed->push_back(c.state_dir);
  removed->insert(removed->end(), gone.begin(), gone.end());
  for (const auto& name : list_directory(c.state_dir).value_or(std::vector<std::string>{""}))
    kept->push_back(to_utf8(c.state_dir + "/" + name));
}

}  // namespace

int cluster_destroy(Context& context, const DestroyOptions& o) {
  auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot destroy the cluster on this host: {}", error.message);
    return report(context, error);
  };
  if (!context.environment.is_root())
    return refuse({ErrorCode::permission, 0, "only root can change this host", "Run the command as root"});
  auto c = load_node_config(context.config_path);
  if (!c) return refuse(c.error());
  if (o.wipe_quorum && c->quorum.witnesses.empty())
    if (const auto content = context.environment.inspect_quorum(*c);
        content && !content->superblock_text.empty())
      add_unlisted_witnesses(&*c);
  if (auto spare = o.force ? Status() : check_witness_is_spare(context, *c); !spare)
    return refuse(spare.error());
  std::string question = fmt::format(
      "This stops node '{}' of cluster '{}' and deletes its configuration, keys and local database",
      c->node_name, c->cluster_name);
  if (o.wipe_quorum)
    question += !c->quorum.witnesses.empty()
                    ? ", and wipes all witnesses"
                    : fmt::format(", and wipes the quorum on {}", redact(c->quorum.device));
  if (exists(own_witness_data(*c))) question += ". It also deletes the witness on this node";
  if (int no = confirm(context, question)) return no;
  const std::string elsewhere = o.wipe_quorum ? "" : left_elsewhere(context, *c);
  if (auto stopped = stop_service(context, *c, o.force); !stopped) return refuse(stopped.error());
  const auto wiped = o.wipe_quorum ? wipe_witnesses(context, *c, o.force) : std::vector<std::string>();
  if (!wiped) return refuse(wiped.error());

  std::vector<std::string> removed, left, kept;
  if (const std::string path = own_witness_data(*c); exists(path)) {
    if (auto gone = remove_own_witness(context, *c); !gone) return refuse(gone.error());
    removed.push_back(path);
  }
  for (const char* name : {"authority.pem", "node.pem", "node.key", "authority.key",
                           pki::next_authority_key_file, checkpoint_key_file}) {
    std::string path = c->tls_dir + "/" + name;
    if (!exists(path)) continue;
    unlink(path.c_str()) == 0 ? removed.push_back(path) : left.push_back(path);
  }
  rmdir(c->tls_dir.c_str());
  forget_names(*c, &removed, &left);
  remove_state(*c, &removed, &left, &kept);
  unlink(context.config_path.c_str()) == 0 ? removed.push_back(context.config_path)
                                           : left.push_back(context.config_path);
  if (context.json) {
    print_json(context.out, Json{{"done", left.empty()},
                                 {"removed", removed},
                                 {"left", left},
                                 {"kept", kept},
                                 {"quorum_wiped", o.wipe_quorum}});
  } else {
    for (const auto& path : removed) context.out << fmt::format("Removed {}\n", path);
    for (const auto& path : kept) context.out << "kept    " << in_one_line(path) << "\n";
    for (const auto& path : left) context.err << fmt::format("holdfast: Cannot remove {}\n", path);
    for (const auto& device : *wiped) context.out << "wiped   " << device << "\n";
    if (!elsewhere.empty()) context.out << elsewhere << "\n";
  }
  return left.empty() ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
