// cluster destroy: forget the cluster on this host. The quorum is wiped first, while it is still known where
// it is.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>

#include "adapters/file_keeper/file_seal.h"
#include "adapters/replica/replica.h"
#include "cli/actions.h"
#include "cli/files.h"
#include "cli/new_node.h"
#include "cli/output.h"
#include "cli/redact.h"
#include "cli/service.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/registration.h"

namespace holdfast::cli {
namespace {

Status stop_service(const Context& context, const NodeConfig& c, bool force) {
  if (context.environment.has_systemd() && context.config_path == default_config_path) {
    auto stopped =
        context.environment.run({"systemctl", "disable", "--now", service_unit}, Duration::seconds(600));
    if (stopped.exit_code != 0 && !force)
      return fail(ErrorCode::busy, "the service did not stop: " + stopped.output.substr(0, 400), 0,
                  "journalctl -u holdfastd -n 50; --force goes on all the same");
  }
  std::string socket = context.socket.empty() ? c.socket_path() : context.socket;
  if (!force && client::Client::connect(socket, Duration::seconds(2), "holdfast"))
    return fail(ErrorCode::busy, "the service still runs", 0, "stop it: 'systemctl stop holdfastd'");
  return {};
}

// What is to be done elsewhere about this node, in one sentence; empty: nothing.
std::string left_elsewhere(const Context& context, const NodeConfig& c) {
  const std::string evict = "'holdfast node evict " + c.node_name + "' there";
  auto client = client::Client::connect(socket_here(context), Duration::seconds(2), "holdfast");
  auto status = client ? client->status(Duration::seconds(5)) : Result<api::Status>(fail(client.error()));
  if (!status || (status->nodes().empty() && status->phase_reason().find("evicted") == std::string::npos))
    return "If 'holdfast node list' on another node still has '" + c.node_name + "': " + evict + ".";
  const bool others = std::any_of(status->nodes().begin(), status->nodes().end(),
                                  [&](const auto& node) { return node.name() != c.node_name; });
  return others ? "The other nodes still know '" + c.node_name + "': " + evict + "." : "";
}

// A mistake in the configuration must not delete a system folder.
bool safe_to_remove(const std::string& path) {
  return path.rfind("/", 0) == 0 && path.find("..") == std::string::npos &&
         std::count(path.begin(), path.end(), '/') >= 3 && path.back() != '/';
}

// Names of the cluster in hosts files of this machine, as far as its copy of the database knows them.
void forget_names(const NodeConfig& c, std::vector<std::string>* removed, std::vector<std::string>* left) {
  const auto tree = Replica::load_tree(c.state_dir + "/replica.db", "resources");
  if (!tree) return;  // it never was a member
  for (const auto& resource : tree->children("resources")) {
    const std::string key = "resources/" + resource;
    if (tree->text(key, "Type") != "network-name") continue;
    const auto names = names::Registration::from_published(tree->list(key, "Published"));
    if (names.hosts_file.empty() || !exists(names.hosts_file)) continue;
    const std::string what = names.records.name + " in " + names.hosts_file;
    const auto gone = names::put_into_hosts(names.hosts_file, resource, {});
    gone ? removed->push_back(what) : left->push_back(what + " (" + gone.error().text() + ")");
  }
}

void remove_tree(const std::string& path, std::vector<std::string>* removed, std::vector<std::string>* left) {
  std::error_code error;
  if (!exists(path)) return;
  if (!safe_to_remove(path)) {
    left->push_back(path + " (remove it yourself)");
    return;
  }
  std::filesystem::remove_all(path, error);
  error ? left->push_back(path + " (" + error.message() + ")") : removed->push_back(path);
}

}  // namespace

int cluster_destroy(Context& context, const DestroyOptions& o) {
  auto refuse = [&](Error error) {
    error.message = "cannot destroy the cluster on this host: " + error.message;
    return report(context, error);
  };
  if (!context.environment.is_root())
    return refuse({ErrorCode::permission, 0, "this changes the host", "run it as root"});
  auto c = load_node_config(context.config_path);
  if (!c) return refuse(c.error());
  std::string question = "This stops node '" + c->node_name + "' of cluster '" + c->cluster_name +
                         "' and deletes its configuration, keys and local database";
  if (o.wipe_quorum) question += ", and wipes the quorum device " + redact(c->quorum.device);
  if (int no = confirm(context, question)) return no;
  const std::string elsewhere = o.wipe_quorum ? "" : left_elsewhere(context, *c);
  if (auto stopped = stop_service(context, *c, o.force); !stopped) return refuse(stopped.error());
  if (o.wipe_quorum)
    if (auto wiped = context.environment.wipe_quorum(*c); !wiped) return refuse(wiped.error());

  std::vector<std::string> removed, left;
  for (const char* name : {"authority.pem", "node.pem", "node.key", "authority.key",
                           pki::next_authority_key_file, checkpoint_key_file}) {
    std::string path = c->tls_dir + "/" + name;
    if (!exists(path)) continue;
    unlink(path.c_str()) == 0 ? removed.push_back(path) : left.push_back(path);
  }
  rmdir(c->tls_dir.c_str());
  forget_names(*c, &removed, &left);
  remove_tree(c->state_dir, &removed, &left);
  unlink(context.config_path.c_str()) == 0 ? removed.push_back(context.config_path)
                                           : left.push_back(context.config_path);
  if (context.json) {
    print_json(
        context.out,
        Json{{"done", left.empty()}, {"removed", removed}, {"left", left}, {"quorum_wiped", o.wipe_quorum}});
  } else {
    for (const auto& path : removed) context.out << "removed " << path << "\n";
    for (const auto& path : left) context.err << "holdfast: not removed: " << path << "\n";
    if (o.wipe_quorum)
      context.out << "wiped   " << redact(c->quorum.device) << "\n";
    else if (!elsewhere.empty())
      context.out << elsewhere << "\n";
  }
  return left.empty() ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
