// holdfast-witness: serves file witnesses, on a node or on a machine outside the cluster.
#include <sysexits.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>

#include "base/version.h"
#include "witness/protocol/protocol.h"
#include "witness/server/server.h"

int main(int argc, char** argv) {
  using namespace holdfast;
  std::string directory = witness::default_directory;
  uint16_t port = witness::witness_port;
  CLI::App app("Serve file witnesses for Holdfast clusters");
  app.set_version_flag("--version", "holdfast-witness " + version_text());
  app.add_option("--dir", directory, "Keep the key and the data in this directory")->capture_default_str();
  app.add_option("--port", port, "Listen on this TCP port. A node must use the default")
      ->check(CLI::Range(1, 65535))
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : EX_USAGE;
  }
  signal(SIGPIPE, SIG_IGN);
  if (const Status started = witness::start_server(directory, port); !started) {
    fprintf(stderr, "holdfast-witness: %s\n", started.error().text().c_str());
    _exit(EXIT_FAILURE);  // other threads may be running
  }
  sd_notify(0, "READY=1");
  while (true) pause();
}
