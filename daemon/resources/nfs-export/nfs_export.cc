// Resource type nfs-export: a directory that the kernel's NFS server gives to clients, under a file-system id
// that is the same on every node, so that clients go on with what they have open.
#include <sys/stat.h>

#include <algorithm>
#include <fstream>
#include <mutex>
#include <set>
#include <sstream>

#include "base/process/process.h"
#include "base/stable_id.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "fs-hooks/mounts/mounts.h"
#include "fs-hooks/nfs/exports.h"
#include "grace.h"
#include "lock_tracker.h"
#include "resources/nfs-export/clients.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::nfs {
namespace {

constexpr Duration terminate_limit = Duration::milliseconds(1500);
constexpr Duration restart_patience = Duration::seconds(1), restart_limit = Duration::seconds(20);

struct Settings {
  std::string directory;
  std::string mounted;  // the file system on which it lies; empty: none of the group's
  std::vector<std::string> clients;
  std::string options;
  std::string id;  // the same on every node
  Duration limit;
  bool reclaim_v4 = true;

  static Result<Settings> read(const sdk::Context& context) {
    Settings s;
    s.mounted = context.provided("MountPoint", "filesystem").value_or("");
    s.directory = context.text("Directory", s.mounted);
    while (s.directory.size() > 1 && s.directory.back() == '/') s.directory.pop_back();
    if (!(fs::real_path(s.directory) + "/").starts_with(s.mounted + "/")) s.mounted = "";
    if (!s.directory.empty() && !s.directory.starts_with("/"))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use Directory '{}': expected an absolute path", s.directory));
    s.clients = context.list("Clients");
    if (s.clients.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot start '{}': the property Clients is not set", context.resource()), 0,
                  "Set for example Clients=192.0.2.0/24");
    s.options = context.text("ExportOptions", "rw,sync,no_subtree_check");
    s.id = stable_id(context.cluster_id() + "/" + context.resource());
    if (s.options.find("fsid=") == std::string::npos) s.options += ",fsid=" + s.id;
    HOLDFAST_TRY(s.limit, context.milliseconds("CommandTimeout", 30000, 100, 3600000));
    HOLDFAST_TRY(s.reclaim_v4, context.boolean("ReclaimV4Locks", true));
    return s;
  }
};

class NfsExport : public sdk::Instance {
 public:
  static Result<std::unique_ptr<NfsExport>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context).transform([](auto&&) {}));
    return std::unique_ptr<NfsExport>(new NfsExport(host));
  }
  ~NfsExport() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(Settings settings, Settings::read(context));
    struct stat directory {};
    if (settings.directory.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot start '{}': no Directory is set, and it depends on no filesystem",
                              context.resource()));
    if (stat(settings.directory.c_str(), &directory) != 0 || !S_ISDIR(directory.st_mode))
      return fail(ErrorCode::not_found,
                  fmt::format("Cannot export {}: the directory does not exist", settings.directory), errno);
    // Another export may be about to start the same server, or to start it anew.
    static std::mutex server;
    const std::lock_guard one_by_one(server);
    std::shared_ptr<LockTracker> keeper;
    const std::string v4_database = settings.reclaim_v4 ? client_database_directory() : "";
    if (!settings.mounted.empty())
      keeper = std::make_shared<LockTracker>(
          host_, settings.mounted + "/.holdfast-nfs-locks-" + settings.id.substr(0, 8), settings.id,
          v4_database);
    HOLDFAST_TRY(auto grace, start_server(settings, keeper.get(), v4_database));
    {
      std::lock_guard lock(mutex_);
      settings_ = settings;
      device_ = directory.st_dev;
    }
    const std::string note = fs::export_note(settings.directory, directory.st_dev);
    RETURN_IF_ERROR(host_.record("export", settings.directory, note));
    skipped_.clear();
    unresolved_.clear();
    for (const auto& client : settings.clients) {
      if (resolves(client, host_.pending("Resolving " + client + "."))) {
        RETURN_IF_ERROR(export_to(client, settings));
      } else {
        skipped_.insert(client);
      }
    }
    RETURN_IF_ERROR(check_can_skip(skipped_, settings));
    publish_warning();
    if (keeper) {
      std::lock_guard lock(mutex_);
      keeper_ = keeper;
      keeper->start(std::move(grace));
    }
    if (host_.cancelled()) {
      // The terminate that ran beside this may have found nothing yet; the next one must look again.
      (void)host_.record("export", settings.directory, note);
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    host_.publish("Directory", settings.directory);
    return settings.directory + " is exported.";
  }

  static Result<std::string> preflight(const sdk::Context& context) {
    RETURN_IF_ERROR(sdk::installed(context, "exportfs", "nfs-server"));
    for (const auto& client : context.list("Clients"))
      if (!resolves(client))
        return fmt::format("NFS client '{}' does not resolve, and would be skipped", client);
    return "";
  }

  // Retries the skipped clients. With a slow name server, the names take turns over several calls.
  Status review(const sdk::Context& context) {
    const Settings running = current().settings;
    std::set<std::string> names = skipped_;
    names.insert(running.clients.begin(), running.clients.end());
    const Instant deadline = uptime_now() + Duration::seconds(3);
    for (size_t left = names.size(); left > 0 && uptime_now() < deadline; --left) {
      const auto next = names.upper_bound(last_resolved_);
      const std::string& client = last_resolved_ = next == names.end() ? *names.begin() : *next;
      if (!resolves(client, [this] { return !host_.cancelled(); })) {
        unresolved_.insert(client);
        continue;
      }
      unresolved_.erase(client);
      if (!skipped_.contains(client)) continue;
      RETURN_IF_ERROR(export_to(client, running));
      skipped_.erase(client);
    }
    publish_warning();
    RETURN_IF_ERROR(check_can_skip(unresolved_, running));
    return sdk::present_on_owner(context, context.text("Directory"));
  }

  Result<sdk::Ended> offline() override {
    const auto now = current();
    return end(now, now.settings.limit,
               host_.pending(fmt::format("Removing the export of {}.", now.settings.directory)));
  }

  Result<sdk::Ended> terminate() override { return end(current(), terminate_limit, {}); }

  Status looks_alive() override {
    return patiently([this] { return exports(); });
  }

  Status is_alive() override {
    return patiently([this]() -> Status {
      RETURN_IF_ERROR(exports());
      if (lets_in()) return {};
      return fail(ErrorCode::not_found,
                  "rpc.mountd is not running on this node, so clients cannot access the export.");
    });
  }

 private:
  // A server that is being restarted, by hand or with its package, has its exports again afterwards.
  Status patiently(const std::function<Status()>& check) const {
    const Instant until = uptime_now() + restart_limit;
    Status found = check();
    for (bool again = true; !found && again && host_.sleep(restart_patience); found = check()) {
      const auto jobs = run_program({"systemctl", "list-jobs", "--no-legend", "nfs*"}, restart_limit,
                                    [this] { return !host_.cancelled(); });
      again = jobs && jobs->exit_code == 0 && jobs->output.find("start") != std::string::npos &&
              uptime_now() < until;
    }
    return found;
  }

  Status exports() {
    if (!serves()) return fail(ErrorCode::not_found, "The NFS server is not running on this node.");
    const auto there = fs::exported_now();
    const Current now = current();
    for (const auto& exported : now.exports) {
      if (is_in(exported, there) || skipped_.contains(exported.client)) continue;
      if (resolves(exported.client, [this] { return !host_.cancelled(); }))
        return fail(ErrorCode::not_found,
                    fmt::format("{} is no longer exported to {}.", exported.path, exported.client));
      skipped_.insert(exported.client);  // each run of exportfs drops such a client
    }
    return check_can_skip(skipped_, now.settings);  // the broader export may have started later
  }

  static Status check_can_skip(const std::set<std::string>& clients, const Settings& settings) {
    const std::string entry =
        clients.empty() ? ""
                        : more_permissive_entry(fs::export_table(), settings.directory, settings.options);
    if (entry.empty()) return {};
    return fail(
        ErrorCode::not_found,
        fmt::format(
            "Cannot skip NFS client '{}', which does not resolve: the export {} could give it more rights",
            *clients.begin(), entry),
        0, "Correct the name, or remove it from Clients");
  }

  void publish_warning() {
    unresolved_.insert(skipped_.begin(), skipped_.end());
    host_.publish_if_set(
        "Warning", unresolved_.empty()
                       ? ""
                       : fmt::format("These NFS clients do not resolve, and have no access until they do: {}",
                                     join(unresolved_)));
  }

  explicit NfsExport(sdk::Host host) : host_(host) {}

  static bool serves() {
    int threads = 0;
    std::ifstream("/proc/fs/nfsd/threads") >> threads;
    return threads > 0;
  }

  // The kernel asks a program whether a client may have an export. nfsv4.exportd is the one of servers that
  // speak version 4 only.
  static bool lets_in() {
    const auto pids = all_processes();
    return std::any_of(pids.begin(), pids.end(), [](pid_t pid) {
      const auto process = read_process(pid);
      return process && process->state != 'Z' &&
             (process->command == "rpc.mountd" || process->command == "nfsv4.exportd");
    });
  }

  // As the table of exportfs has a client: IPv6 without brackets, and a host by its full name.
  std::string name_in_table(std::string client, Duration limit) const {
    if (client.find(':') != std::string::npos) {
      std::erase_if(client, [](char c) { return c == '[' || c == ']'; });
      return client;
    }
    const auto found =
        run_program({"getent", "ahosts", client}, limit, [this] { return !host_.cancelled(); });
    std::istringstream words(found && found->exit_code == 0 ? found->output : "");
    std::string address, socket, name;
    return words >> address >> socket >> name ? name : client;
  }

  // exportfs ends with 0 for a name that does not resolve, and with 1 for a slip in /etc/exports: what counts
  // is its table.
  Status export_to(const std::string& client, const Settings& settings) {
    const auto before = fs::exported_now();
    HOLDFAST_TRY(const auto outcome,
                 run({"exportfs", "-i", "-o", settings.options, client + ":" + settings.directory}, settings,
                     "Exporting " + settings.directory + "."));
    fs::Export found{settings.directory, client};
    const auto now = fs::exported_now();
    for (const auto& exported : now)
      if (exported.path == settings.directory && !is_in(exported, before)) found = exported;
    const auto is_there = [&] { return is_in(found, now); };
    if (!is_there()) found.client = name_in_table(client, settings.limit);
    if (!is_there())
      return fail(
          ErrorCode::io,
          fmt::format("Cannot export {} to '{}': the NFS server rejects this client{}", settings.directory,
                      client, outcome.output.empty() ? "" : ": " + outcome.output.substr(0, 300)),
          0, fmt::format("Check that the name resolves: getent hosts {}", shell_word(client)));
    {
      std::lock_guard lock(mutex_);
      if (!is_in(found, exports_)) exports_.push_back(found);
    }
    if (auto kept = fs::keep_exported(found, settings.options, settings.mounted); !kept)
      host_.warn(
          fmt::format("Cannot register the export in /etc/exports.d, so 'exportfs -ra' would remove it: {}",
                      kept.error().text()));
    return {};
  }

  // It serves exports of other groups and of nobody as well, so it is started and never stopped.
  Result<std::unique_ptr<Grace>> start_server(const Settings& settings, const LockTracker* keeper,
                                              const std::string& v4_database) {
    const bool serves_others = serves() && !fs::exported_now().empty();
    bool reclaims_v4 = keeper != nullptr && keeper->has_v4_clients();
    if (reclaims_v4) {
      const Status admitted = admit_v4_clients(settings, keeper->earlier(), v4_database, serves_others);
      if (!admitted) host_.warn(fmt::format("NFSv4 clients lose their locks: {}", admitted.error().text()));
      reclaims_v4 = admitted.has_value();
    } else if (keeper != nullptr && settings.reclaim_v4 && !serves()) {
      if (const Status started = start_nfsdcld(settings); !started)
        host_.warn(fmt::format("NFSv4 clients lose their locks in a move: {}", started.error().text()));
    }
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    const bool served = serves();
    if (!served || !lets_in()) RETURN_IF_ERROR(start_all_of_it(settings));
    // The clients of other exports already know the scope.
    if (keeper != nullptr && settings.reclaim_v4 && !serves_others)
      if (const Status set =
              set_server_scope(reclaims_v4 ? keeper->earlier().scope : "holdfast-" + settings.id);
          !set)
        host_.warn(fmt::format("NFSv4 clients lose their locks in a move: {}", set.error().text()));
    std::unique_ptr<Grace> grace;
    if (keeper != nullptr && keeper->has_to_tell()) {
      auto begun = Grace::begin(serves_others, [&](const auto& command) {
        return run(command, settings, "Letting NFS clients reclaim their locks.");
      });
      if (begun) grace = std::move(*begun);
      if (!begun) host_.warn(fmt::format("NFS clients lose their locks: {}", begun.error().text()));
    }
    if (served && (serves_others || !grace)) return grace;
    // Without clients that can reclaim, the grace periods of 90 and 50 s are useless.
    for (const Status& ended :
         {reclaims_v4 ? Status{} : end_grace_of_version_4(), grace ? Status{} : end_grace_of_locks()})
      if (!ended)
        host_.warn(
            fmt::format("NFS clients must wait for the grace period to expire: {}", ended.error().text()));
    return grace;
  }

  // The server reads its clients only when it starts, so an idle server is stopped.
  Status admit_v4_clients(const Settings& settings, const LockHolders& earlier, const std::string& database,
                          bool serves_others) {
    if (serves_others) {
      // Another export from the same server may have admitted them.
      const auto known = read_v4_clients(database);
      if (known && server_scope() == earlier.scope && std::ranges::includes(*known, earlier.v4_clients))
        return {};
      return fail(ErrorCode::busy, "the NFS server of this node has other exports, so it is not restarted");
    }
    const std::string text = "Letting NFSv4 clients reclaim their locks.";
    // An nfsdcld that outlives its server can spin on the closed pipe, and never connects to the next server.
    RETURN_IF_ERROR(run({"systemctl", "stop", "nfs-server.service", "nfsdcld.service"}, settings, text));
    if (serves()) return fail(ErrorCode::busy, "nfs-server.service did not stop");
    RETURN_IF_ERROR(start_nfsdcld(settings));
    return write_v4_clients(database, earlier.v4_clients);
  }

  // A server that starts waits only one second for nfsdcld, and then runs without its list of clients.
  Status start_nfsdcld(const Settings& settings) {
    const std::string text = "Starting nfsdcld.";
    HOLDFAST_TRY(const auto started, run({"systemctl", "start", "nfsdcld.service"}, settings, text));
    if (started.exit_code != 0)
      return fail(ErrorCode::io, fmt::format("Cannot start nfsdcld.service: {}", trim(started.output)));
    const KeepWaiting keep_waiting = host_.pending(text);
    for (const Instant until = uptime_now() + settings.limit; !is_nfsdcld_ready();) {
      HOLDFAST_TRY(const auto state, run({"systemctl", "is-active", "nfsdcld.service"}, settings, text));
      if (const std::string word = trim(state.output); word == "inactive" || word == "failed")
        return fail(ErrorCode::io, "Cannot start nfsdcld.service: nfsdcld has exited", 0,
                    "Find the cause with: systemctl status nfsdcld");
      if (uptime_now() >= until)
        return fail(
            ErrorCode::timeout,
            fmt::format("Cannot start nfsdcld.service: nfsdcld is not ready after {} ms (CommandTimeout)",
                        settings.limit.ms()));
      if (!keep_waiting() || !host_.sleep(Duration::milliseconds(200)))
        return fail(ErrorCode::cancelled, "The start was cancelled");
    }
    return {};
  }

  Status start_all_of_it(const Settings& settings) {
    HOLDFAST_TRY(const auto outcome,
                 run({"systemctl", "start", "nfs-server.service"}, settings, "Starting the NFS server."));
    if (!serves())
      return fail(ErrorCode::not_found,
                  fmt::format("Cannot start the NFS server on this node: {}", outcome.output), 0,
                  "Find the cause with: systemctl status nfs-server");
    if (!lets_in())
      return fail(ErrorCode::not_found,
                  fmt::format("Cannot start rpc.mountd on this node: {}", outcome.output), 0,
                  "Find the cause with: systemctl status nfs-mountd");
    return {};
  }

  Result<ProgramOutcome> run(const std::vector<std::string>& argv, const Settings& settings,
                             const std::string& text) {
    auto outcome = run_program(argv, settings.limit, host_.pending(text));
    if (!outcome && outcome.error().code == ErrorCode::not_found)
      return fail(ErrorCode::not_found, fmt::format("{} is not installed on this node", argv[0]), 0,
                  "Run: " + install_command("nfs-server"));
    return outcome;
  }

  struct Current {
    Settings settings;
    std::vector<fs::Export> exports;
    dev_t device;
  };
  Current current() {
    std::lock_guard lock(mutex_);
    return {settings_, exports_, device_};
  }

  // Clients find their files where the group goes; what they have open here must not keep the file system.
  // After a crash of the monitor its sweep does the same, before it dismounts.
  Result<sdk::Ended> end(const Current& now, Duration limit, const KeepWaiting& keep_waiting) {
    std::shared_ptr<LockTracker> keeper;
    {
      std::lock_guard lock(mutex_);
      std::swap(keeper, keeper_);
    }
    keeper.reset();  // before clients lose their locks here: the next owner has to know them
    for (const auto& exported : now.exports)
      RETURN_IF_ERROR(fs::end_export(exported, now.device, limit, keep_waiting));
    host_.forget("export", now.settings.directory);
    std::lock_guard lock(mutex_);
    exports_.clear();
    return sdk::Ended{};
  }

  sdk::Host host_;
  std::set<std::string> skipped_, unresolved_;  // clients; terminate() uses neither
  std::string last_resolved_;
  std::mutex mutex_;  // guards what follows
  Settings settings_;
  std::vector<fs::Export> exports_;  // none while it is offline
  dev_t device_ = 0;
  std::shared_ptr<LockTracker> keeper_;
};

}  // namespace
}  // namespace holdfast::nfs

HOLDFAST_PLUGIN(holdfast::nfs::NfsExport, "nfs-export", "Exports a directory by NFS", 0)
