// holdfast-metrics [--socket PATH] [--listen ADDRESS:PORT] [--file PATH [--every SECONDS]]: the cluster for
// Prometheus, at http://ADDRESS:PORT/metrics, or as a file for the textfile collector of node_exporter.
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <exception>
#include <fstream>

#include <CLI/CLI.hpp>

#include "build_config.h"
#include "frontends/metrics/scrape_handler.h"
#include "frontends/metrics/source.h"
#include "holdfast/client.h"

namespace {

using holdfast::metrics::Source;

// Whoever reads it gets the old file or the new one.
bool write_file(const Source& source, const std::string& path) {
  const std::string fresh = path + ".new";
  unlink(fresh.c_str());  // an earlier run may have had another dynamic user
  std::ofstream out(fresh, std::ios::binary | std::ios::trunc);
  out << source.collect();
  out.close();
  if (out && chmod(fresh.c_str(), 0644) == 0 && rename(fresh.c_str(), path.c_str()) == 0) return true;
  fprintf(stderr,
          "holdfast-metrics: Cannot write %s: %m\n  next: Give the exporter write access to the directory. "
          "See " HOLDFAST_DOC_DIR "/reference/metrics.md\n",
          path.c_str());
  return false;
}

// True when it was asked to end.
bool wait(const sigset_t& ends, int seconds) {
  const timespec limit{seconds, 0};
  return sigtimedwait(&ends, nullptr, &limit) > 0;
}

}  // namespace

int main(int argc, char** argv) {
  std::string socket = holdfast::client::default_socket(), listen, file;
  int every_s = 15;
  CLI::App app("Export the state of the cluster for Prometheus");
  app.add_option("--socket", socket, "Use this socket of holdfastd")->capture_default_str();
  auto* port =
      app.add_option("--listen", listen, "Serve /metrics at this ADDRESS:PORT, such as 0.0.0.0:7421");
  app.add_option("--file", file, "Write this .prom file for the textfile collector of node_exporter")
      ->excludes(port);
  app.add_option("--every", every_s, "Write the file at this interval in seconds")
      ->check(CLI::Range(1, 3600))
      ->capture_default_str();
  CLI11_PARSE(app, argc, argv);
  if (listen.empty() && file.empty()) listen = "127.0.0.1:7421";

  // Blocked before any thread starts, so that one place waits for them.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  const Source source(socket);
  if (!file.empty()) {
    // An exit makes the failure visible in systemd, which restarts the exporter.
    while (write_file(source, file))
      if (wait(ends, every_s)) return 0;
    return 1;
  }
  try {
    holdfast::metrics::ScrapeHandler handler(source);
    // A connection occupies a thread until its request arrives, so idle connections must expire quickly.
    CivetServer server({"listening_ports", listen, "num_threads", "64", "request_timeout_ms", "2000"});
    server.addHandler("/metrics", handler);
    while (!wait(ends, 3600)) {
    }
  } catch (const std::exception& error) {
    fprintf(stderr,
            "holdfast-metrics: Cannot listen at %s: %s\n  next: Give --listen a local address and a free "
            "port, such as 0.0.0.0:7421. List the used ports with: ss -ltnp\n",
            listen.c_str(), error.what());
    return 1;
  }
  return 0;
}
