// holdfastd: the cluster service. One a node, started by systemd.
#include <sched.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "base/process/locked_memory.h"
#include "base/version.h"
#include "journal/journal.h"
#include "journal/journal_process.h"
#include "pki/pki.h"
#include "service/host/disk_guard.h"
#include "service/host/own_heap.h"
#include "service/monitors/adoption.h"
#include "service/monitors/state_directories.h"
#include "service/service.h"

namespace {

// For systemd, as soon as the service has ended: where the monitors were killed with it nobody else ends what
// they ran before the next start, and other nodes do not wait for that.
int sweep_after_service(const holdfast::NodeConfig& config) {
  const auto left =
      holdfast::clear_all(config.monitor_program, config.monitor_dir(), config.state_dir,
                          holdfast::find_adoptable_monitors(config.monitor_dir()).directories());
  if (!left) fprintf(stderr, "holdfastd: %s\n", left.error().text().c_str());
  return left ? 0 : EXIT_FAILURE;
}

}  // namespace

// The exit status tells systemd whether another start can help (RestartPreventExitStatus= of the unit file):
// EX_USAGE 64, EX_DATAERR 65 and EX_NOINPUT 66 need a person, 1 may pass by itself.
int main(int argc, char** argv) {
  using namespace holdfast;
  std::string path = default_config_path;
  std::string new_disk, served;
  bool check = false, sweep = false, read_journal = false;
  CLI::App app("Run this node of a Holdfast cluster");
  app.option_defaults()->take_last();
  app.set_version_flag("--version", "holdfastd " + version_text());
  app.add_option("--config", path, "Read this configuration file")->capture_default_str();
  app.add_flag("--check", check, "Validate the configuration and the certificates, then exit");
  app.add_flag("--sweep", sweep, "Stop all remaining resources after holdfastd has exited (for systemd)");
  app.add_option("--guard-disk", new_disk, "Protect a disk that has just appeared (for udev)");
  app.add_option("--is-served", served,
                 "Exit with 0 if the cluster exports this block device over iSCSI or mirrors it (for udev)");
  app.add_flag("--read-journal", read_journal)->group("");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : EX_USAGE;
  }
  if (read_journal) {
    serve_journal(STDIN_FILENO, STDOUT_FILENO);
    return 0;
  }
  auto config = load_node_config(path);
  if (!served.empty()) return is_on_served_disk(config, served) ? 0 : 1;
  if (!new_disk.empty()) {  // for udev, which has no use for the errors of a node without a cluster
    if (config) guard_new_disk(*config, new_disk);
    return 0;
  }
  if (sweep) {
    if (getenv("SERVICE_RESULT") == nullptr) {
      fprintf(stderr,
              "holdfastd: Cannot run --sweep outside systemd: the option stops all cluster resources on this "
              "node, and is only for cleanup after holdfastd exits\n");
      return EX_USAGE;
    }
    // What was started with a configuration that has become unreadable runs all the same.
    if (!config && config.error().code == ErrorCode::not_found) return 0;
    return sweep_after_service(config ? *config : NodeConfig());
  }
  if (!config) {
    fprintf(stderr, "holdfastd: %s\n", config.error().text().c_str());
    if (config.error().code == ErrorCode::not_found) return EX_NOINPUT;
    return config.error().code == ErrorCode::invalid_argument ? EX_DATAERR : EXIT_FAILURE;
  }
  // Each life reads them again; a node that never had any is told apart here from one whose disk fails.
  auto credentials = pki::load_credentials(config->tls_dir);
  if (!credentials) {
    fprintf(stderr, "holdfastd: %s\n", credentials.error().text().c_str());
    return credentials.error().code == ErrorCode::not_found ? EX_NOINPUT : EXIT_FAILURE;
  }
  if (check) {
    if (auto good = pki::check_credentials(*credentials, config->tls_dir); !good) {
      fprintf(stderr, "holdfastd: %s\n", good.error().text().c_str());
      return EX_DATAERR;
    }
    printf("%s is valid\n", path.c_str());
    return 0;
  }
  set_log_level(config->log_level);
  set_log_node(config->node_name);
  for (const auto& dir : {config->state_dir, config->runtime_dir})
    if (mkdir(dir.c_str(), 0755) != 0 && errno != EEXIST) {
      fprintf(stderr, "holdfastd: Cannot create directory %s: %s\n", dir.c_str(), strerror(errno));
      return EXIT_FAILURE;
    }
  keep_to_own_heap();
  if (const Status locked = lock_memory(); !locked)
    log(Priority::warning, locked.error().text() + ", ignoring");
  // A cluster service that is starved accuses the healthy and is accused itself.
  sched_param parameters{};
  parameters.sched_priority = 20;
  if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &parameters) != 0)
    log(Priority::warning, fmt::format("Cannot get real-time priority, so heartbeats may be late under load: "
                                       "{}. Run holdfastd through its systemd unit",
                                       strerror(errno)));
  log(Priority::notice, fmt::format("Starting holdfastd {} on node '{}'", version_text(), config->node_name));
  run_service(std::move(*config), path);
  return 0;
}
