#include "frontends/cli/cluster/new_node.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <nlohmann/json.hpp>
#include <ostream>
#include <set>

#include "base/io/local_socket.h"
#include "base/witness_name.h"
#include "frontends/cli/cluster/witness_verbs.h"
#include "frontends/cli/common/cli.h"
#include "ops/session/output.h"
#include "ops/session/service.h"
#include "storage/files/file_seal.h"
#include "witness/client/connection.h"

namespace holdfast::cli {
namespace {

constexpr const char* tls_files[] = {"authority.pem", "node.pem", "node.key", "authority.key",
                                     checkpoint_key_file};

std::string pending_config(const std::string& dir) {
  return dir + "/holdfast.toml.pending";
}

// The lock is released when the command exits.
Result<Descriptor> lock_setup(const std::string& dir) {
  Descriptor lock(open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock.get() < 0) return file_error("open", dir);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::busy, fmt::format("another command is setting up {}", dir), errno);
  return lock;
}

// The pending configuration is written first and renamed last. While it exists, no service has used the keys.
Status undo_interrupted_setup(const Context& context, const std::string& dir) {
  if (!exists(pending_config(dir))) return {};
  HOLDFAST_TRY(const Descriptor lock, lock_setup(dir));
  if (access((dir + "/holdfast.toml").c_str(), F_OK) == 0 || errno != ENOENT) return {};
  HOLDFAST_TRY(const auto config, load_node_config(pending_config(dir)));
  if (config.peers.empty()) RETURN_IF_ERROR(wipe_new_quorum(context, config));  // a joining node has peers
  for (const char* name : tls_files) RETURN_IF_ERROR(remove_file(config.tls_dir + "/" + name));
  return remove_file(pending_config(dir));
}

}  // namespace

Status wipe_new_quorum(const Context& context, const NodeConfig& config) {
  if (!node_of_witness(config.quorum.device).empty())
    return exists(own_witness_data(config)) ? remove_own_witness(context, config) : Status();
  if (is_file_witness(config.quorum.device)) {
    // A file that stays behind does not hinder the next attempt, which has another cluster id.
    const Status removed = witness::remove_cluster(config, Duration::seconds(5));
    if (!removed && removed.error().code != ErrorCode::not_found)
      context.err << fmt::format(
          "holdfast: Cannot clean up witness {}: {}. Run there: holdfast witness remove {}\n",
          config.quorum.device, removed.error().message, config.cluster_id);
    return {};
  }
  HOLDFAST_TRY(const auto content, context.environment.inspect_quorum(config));
  return content.cluster_id == config.cluster_id ? context.environment.wipe_quorum(config) : Status{};
}

Status make_setup_dir(const std::string& path, mode_t mode, Undo& undo) {
  bool created = false;
  const Status made = make_dir(path, mode, &created);
  if (!created) return made;
  undo.on_failure("directory " + path, [path]() -> Status {
    if (rmdir(path.c_str()) != 0 && errno != ENOENT && errno != ENOTEMPTY) return file_error("remove", path);
    return {};
  });
  return made ? sync_parent(path) : made;
}

Status check_host_is_free(const Context& context, const std::string& dir) {
  if (!context.environment.is_root())
    return fail(ErrorCode::permission, "only root can change this host", 0, "Run the command as root");
  if (dir.empty() || dir[0] != '/')
    return fail(ErrorCode::invalid_argument, fmt::format("'{}' is not an absolute path", dir), 0,
                "Give --dir a path that starts with /");
  RETURN_IF_ERROR(undo_interrupted_setup(context, dir));
  for (const char* name : {"/holdfast.toml", "/tls/node.key", "/tls/authority.key"})
    if (exists(dir + name))
      return fail(
          ErrorCode::already_exists,
          fmt::format("this host already belongs to a cluster: {}{} exists", dir, name), 0,
          "Show that cluster with 'holdfast cluster status', or remove it with: holdfast cluster destroy");
  return {};
}

Status check_is_local(const Context& context, const std::string& address) {
  auto mine = context.environment.local_addresses();
  if (is_in(address, mine)) return {};
  std::string all = join(mine, ", ");
  return fail(ErrorCode::not_found, fmt::format("address {} is not on this host", address), 0,
              fmt::format("Configure the address first, or use one of: {}", (all.empty() ? "(none)" : all)));
}

Result<std::vector<NetworkAddress>> check_addresses(const Context& context,
                                                    const std::vector<std::string>& given) {
  std::vector<NetworkAddress> out;
  std::set<std::string> names, addresses;
  if (given.size() > networks_max)
    return fail(ErrorCode::invalid_argument,
                fmt::format("{} addresses were given, but at most 8 networks are supported", given.size()));
  for (const auto& text : given) {
    HOLDFAST_TRY(auto address, parse_network_address(text));
    if (!names.insert(address.network).second)
      return fail(ErrorCode::invalid_argument, fmt::format("network '{}' is given twice", address.network));
    if (!addresses.insert(address.address).second)
      return fail(ErrorCode::invalid_argument, fmt::format("address {} is given twice", address.address));
    RETURN_IF_ERROR(check_is_local(context, address.address));
    out.push_back(std::move(address));
  }
  return out;
}

Status install_files(const NodeConfig& config, const std::string& dir, const NodeFiles& files, Undo& undo,
                     const std::function<Status()>& before_commit) {
  const auto remove_later = [&](const std::string& path) {
    undo.on_failure("file " + path, [path] { return remove_file(path); });
  };
  const std::string pending = pending_config(dir), path = dir + "/holdfast.toml";
  RETURN_IF_ERROR(make_setup_dir(dir, 0755, undo));
  HOLDFAST_TRY(const Descriptor lock, lock_setup(dir));
  RETURN_IF_ERROR(make_setup_dir(config.tls_dir, 0700, undo));
  RETURN_IF_ERROR(make_setup_dir(config.state_dir, 0700, undo));
  // The next attempt removes these files, so they must be ours.
  for (const char* name : tls_files)
    if (exists(config.tls_dir + "/" + name))
      return fail(ErrorCode::already_exists, fmt::format("{}/{} already exists", config.tls_dir, name));
  remove_later(pending);
  RETURN_IF_ERROR(save_node_config(config, pending));
  const std::string* contents[std::size(tls_files)] = {&files.authority_pem, &files.certificate_pem,
                                                       &files.private_key_pem, &files.authority_key_pem,
                                                       &files.checkpoint_key};
  for (size_t i = 0; i < std::size(tls_files); ++i) {
    if (contents[i]->empty()) continue;
    const std::string file = config.tls_dir + "/" + tls_files[i];
    RETURN_IF_ERROR(write_new_file(file, *contents[i], file.ends_with(".pem") ? 0644 : 0600));
    remove_later(file);
  }
  if (before_commit) RETURN_IF_ERROR(before_commit());
  if (rename(pending.c_str(), path.c_str()) != 0) return file_error("create", path);
  remove_later(path);
  return sync_parent(path);
}

Result<Started> start_service(const Context& context, const std::string& dir, bool wanted, Undo* undo) {
  if (!wanted) return Started::not_wanted;
  if (dir != default_config_dir) return Started::other_dir;  // the unit reads /etc/holdfast
  if (!context.environment.has_systemd()) return Started::no_systemd;
  auto run = context.environment.run;
  if (undo)
    undo->on_failure("service holdfastd", [run]() -> Status {
      auto stopped = run({"systemctl", "disable", "--now", service_unit}, Duration::seconds(120));
      if (stopped.exit_code != 0)
        return fail(ErrorCode::io, fmt::format("systemctl failed: {}", stopped.output));
      return {};
    });
  auto started = run({"systemctl", "enable", "--now", service_unit}, Duration::seconds(120));
  if (started.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("holdfastd did not start: {}", started.output.substr(0, 400)), 0,
                "Read the log with: journalctl -u holdfastd -n 50");
  return Started::yes;
}

std::string how_to_start(Started started, const std::string& dir) {
  switch (started) {
    case Started::yes:
      return "";
    case Started::not_wanted:
      if (dir == default_config_dir)
        return "holdfastd was not started. Start it with: systemctl enable --now holdfastd";
      [[fallthrough]];
    case Started::other_dir:
      return fmt::format("holdfastd was not started. Start it with: holdfastd --config {}/holdfast.toml",
                         dir);
    case Started::no_systemd:
      return fmt::format(
          "holdfastd was not started, because systemd is not running. Start it with: holdfastd --config "
          "{}/holdfast.toml",
          dir);
  }
  return "";
}

Status wait_until_member(const Context& context, const NodeConfig& config) {
  std::string socket = context.socket.empty() ? config.socket_path() : context.socket;
  std::string last = fmt::format("holdfastd does not answer on {}", socket);
  int64_t until = context.environment.unix_time() + context.wait_seconds;
  do {
    if (auto client = client::Client::connect(socket, Duration::seconds(2), "holdfast")) {
      if (auto status = client->status(Duration::seconds(5))) {
        if (status->phase() == "member") return {};
        last = fmt::format("the node is {}{}", status->phase(),
                           status->phase_reason().empty() ? "" : ": " + status->phase_reason());
      }
    }
    if (context.wait_seconds != 0) poll(nullptr, 0, 200);
  } while (context.environment.unix_time() < until);
  if (context.wait_seconds == 0) return {};
  return fail(
      ErrorCode::timeout,
      fmt::format("Node '{}' has not joined after {} s: {}", config.node_name, context.wait_seconds, last), 0,
      "holdfastd keeps trying. Check its progress with: holdfast cluster status");
}

void print_new_node_json(Context& context, const NodeConfig& config, const std::string& dir,
                         Started started) {
  print_json(context.out, Json{{"done", true},
                               {"cluster_name", config.cluster_name},
                               {"cluster_id", config.cluster_id},
                               {"node_name", config.node_name},
                               {"node_id", config.node.value},
                               {"config", dir + "/holdfast.toml"},
                               {"started", started == Started::yes}});
}

int give_up(Context& context, const std::string& doing, Error error, Undo& undo) {
  error.message = doing + ": " + error.message;
  for (const auto& line : undo.run()) error.message += "; " + line;
  return report(context, error, error.code == ErrorCode::timeout ? exit_timeout : exit_failed);
}

}  // namespace holdfast::cli
