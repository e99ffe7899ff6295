// holdfast-alert runs on every node. See sender.h.
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cstdio>

#include <CLI/CLI.hpp>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "frontends/alerts/sender.h"
#include "holdfast/client.h"

namespace holdfast::alerts {
namespace {

constexpr Duration connect_timeout = Duration::seconds(10), reconnect_delay = Duration::seconds(1);
// The loop checks for signals and finished deliveries at this interval.
constexpr Duration tick = Duration::milliseconds(200);
// The delay between an event and the next poll. It is shorter while the duration of a failover is measured.
constexpr Duration event_delay = Duration::milliseconds(500), outage_resolution = Duration::milliseconds(100);

std::atomic<bool> stop = false;

api::Subscribe relevant_changes() {
  api::Subscribe wanted;
  wanted.set_history(true);  // The cluster may have restarted before this process has connected.
  for (const char* kind : {"NODE_REMOVED", "VIEW", "QUORUM_STATE", "CLUSTER_STATE"}) wanted.add_kinds(kind);
  for (const char* key : {"alerts", "cluster", "groups", "nodes", "resources"}) wanted.add_keys(key);
  return wanted;
}

// Returns after a signal or an error. Calls `on_poll` after each successful poll.
Status watch(const std::string& socket, Sender& sender, const std::function<void()>& on_poll) {
  HOLDFAST_TRY(auto events, client::Client::connect(socket, connect_timeout, "holdfast-alert"));
  HOLDFAST_TRY(auto client, client::Client::connect(socket, connect_timeout, "holdfast-alert"));
  RETURN_IF_ERROR(events.subscribe(relevant_changes(), connect_timeout));
  for (Instant next = uptime_now(); !stop;) {
    const auto event = events.next_event(std::clamp(next - uptime_now(), Duration::milliseconds(1), tick));
    if (!event && event.error().code != ErrorCode::timeout) return fail(event.error());
    if (event) {
      sender.on_event(*event);
      const bool urgent = sender.measures_failover() || event->kind() == "NODE_REMOVED";
      next = std::min(next, uptime_now() + (urgent ? outage_resolution : event_delay));
    }
    if (uptime_now() < next && !sender.has_results()) continue;
    RETURN_IF_ERROR(sender.poll(client));
    on_poll();
    next = sender.next_poll();
  }
  return sender.finish(client);
}

void run(const std::string& socket, Sender::Options options) {
  Sender sender(options);
  std::string last_error;
  while (!stop) {
    const Status watched = watch(socket, sender, [&] { last_error.clear(); });
    if (watched) return;
    if (const std::string error = in_one_line(watched.error().text()); error != last_error) {
      fprintf(stderr, "<4>Cannot update the alerts, trying again: %s\n", error.c_str());
      last_error = error;
    }
    sleep_for(reconnect_delay);
  }
}

}  // namespace
}  // namespace holdfast::alerts

int main(int argc, char** argv) {
  using holdfast::Duration;
  std::string socket = holdfast::client::default_socket();
  int warning_delay_s = 120, repeat_s = 30;
  CLI::App app("Send alerts about the cluster");
  app.add_option("--socket", socket, "Use this socket of holdfastd")->capture_default_str();
  app.add_option("--warning-delay", warning_delay_s, "Send a warning when it has lasted this many seconds")
      ->check(CLI::Range(0, 86400))
      ->capture_default_str();
  app.add_option("--repeat", repeat_s, "Repeat the alerts to Alertmanager at this interval in seconds")
      ->check(CLI::Range(1, 240))
      ->capture_default_str();
  CLI11_PARSE(app, argc, argv);
  struct sigaction end {};
  end.sa_handler = [](int) { holdfast::alerts::stop = true; };
  sigaction(SIGTERM, &end, nullptr);
  sigaction(SIGINT, &end, nullptr);
  signal(SIGPIPE, SIG_IGN);
  holdfast::alerts::run(socket, {Duration::seconds(warning_delay_s), Duration::seconds(repeat_s)});
  return 0;
}
