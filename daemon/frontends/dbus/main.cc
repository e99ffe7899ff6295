// holdfast-dbus: org.holdfast.Cluster1 on the system bus. Started by D-Bus, or by systemd.
#include <signal.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <future>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "frontends/dbus/calls.h"
#include "frontends/dbus/feed.h"
#include "frontends/dbus/objects.h"

namespace holdfast::dbus {
namespace {

int give_up(const char* what, int error) {
  fprintf(stderr, "holdfast-dbus: %s: %s\n", what, strerror(-error));
  return EXIT_FAILURE;
}

// Returns only what went wrong at the start.
int run() {
  // Before there is any other thread, which would take the signal instead.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  sigprocmask(SIG_BLOCK, &ends, nullptr);

  sd_event* loop = nullptr;
  sd_bus* bus = nullptr;
  int r = sd_event_default(&loop);
  if (r >= 0) r = sd_event_add_signal(loop, nullptr, SIGTERM, nullptr, nullptr);
  if (r >= 0) r = sd_event_add_signal(loop, nullptr, SIGINT, nullptr, nullptr);
  if (r < 0) return give_up("Cannot create the event loop", r);
  if ((r = sd_bus_open_system(&bus)) < 0) return give_up("Cannot reach the system bus", r);
  // The name is lost with the connection: systemd starts it anew.
  if ((r = sd_bus_set_exit_on_disconnect(bus, 1)) < 0 || (r = sd_bus_attach_event(bus, loop, 0)) < 0)
    return give_up("Cannot use the system bus", r);

  LoopQueue mailbox;
  const auto on_tasks = [](sd_event_source*, int, uint32_t, void* queue) {
    static_cast<LoopQueue*>(queue)->run(uptime_now());
    return 0;
  };
  if ((r = sd_event_add_io(loop, nullptr, mailbox.fd(), EPOLLIN, on_tasks, &mailbox)) < 0)
    return give_up("Cannot create the event loop", r);
  Calls calls(mailbox);
  Objects objects(bus, calls);
  bool named = false;
  // The name comes with the first state: who started this by a call gets its answer from there.
  const auto take = [&](const News& news) {
    int error = objects.update(news);
    if (error >= 0 && !named) error = sd_bus_request_name(bus, root_interface, 0);
    named = true;
    // Signals that are lost would leave readers with an old state for good. They see the name go, and come
    // back.
    if (error < 0) sd_event_exit(loop, give_up("Cannot publish on the system bus", error));
  };
  WorkerThread feed("cluster");
  feed.post([&] {
    follow([&](News news) {
      std::promise<void> taken;
      mailbox.post([&] {
        take(news);
        taken.set_value();
      });
      taken.get_future().wait();
    });
  });
  r = sd_event_loop(loop);
  sd_bus_flush(bus);
  // No return: threads may still wait for the cluster service, and then use what belongs to this one.
  _exit(r == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

}  // namespace
}  // namespace holdfast::dbus

int main(int argc, char** argv) {
  if (argc == 2 && strcmp(argv[1], "--version") == 0) {
    printf("holdfast-dbus %s\n", holdfast::version_text().c_str());
    return 0;
  }
  if (argc != 1) {
    fprintf(stderr, "usage: holdfast-dbus [--version]\n");
    return 64;
  }
  return holdfast::dbus::run();
}
