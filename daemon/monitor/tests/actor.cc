// A plug-in that does what its parameters say. Each call appends "<entry> <resource>" to the file `Trace`.
//   Online = ok | fail | hang (until terminate) | deaf (ignores terminate for `Delay` ms, then succeeds) |
//   slow (reports
//            progress every 20 ms for `Delay` ms) | async | crash | overflow (of the stack) | mumble (no
//            UTF-8)
//   Open, Offline, IsAlive, Terminate, Close = ok | fail | hang | crash | nap (`Delay` ms)
//   control "fail-now" reports a failure, "fail-event" fires the event descriptor, "fail-check" makes the
//   checks fail
//   Checks = the results of the next thorough checks, one digit each (HOLDFAST_OK is 0)
#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "holdfast/resource.h"

namespace {

struct Actor {
  const holdfast_host* host;
  std::string name;
  std::mutex mutex;  // guards parameters: terminate, hold and release come from another thread
  std::map<std::string, std::string> parameters;
  int event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::atomic<bool> check_fails{false};
  std::atomic<size_t> thorough_checks{0};
  std::mutex joining;  // guards `background`
  std::thread background;

  void join() {
    std::lock_guard lock(joining);
    if (background.joinable()) background.join();
  }

  void read(const holdfast_context* c) {
    std::lock_guard lock(mutex);
    if (name.empty()) name = c->resource;
    for (size_t i = 0; i < c->parameters_size; ++i)
      parameters[c->parameters[i].name] = c->parameters[i].value;
  }
  std::string get(const char* key) {
    std::lock_guard lock(mutex);
    auto it = parameters.find(key);
    return it == parameters.end() ? "" : it->second;
  }
  int delay_ms() { return atoi(get("Delay").c_str()); }
  void trace(const char* entry) {
    if (get("Trace").empty()) return;
    int fd = ::open(get("Trace").c_str(), O_WRONLY | O_APPEND | O_CREAT, 0600);
    std::string line = std::string(entry) + " " + name + "\n";
    (void)!write(fd, line.data(), line.size());
    close(fd);
  }
};

Actor& of(void* p) {
  return *static_cast<Actor*>(p);
}

int say(holdfast_answer* answer, const char* text, int code) {
  strncpy(answer->text, text, sizeof answer->text - 1);
  return code;
}

// Each frame needs the next one's result, so that none can be left out.
int deep(int levels) {
  volatile char frame[4096];
  frame[0] = static_cast<char>(levels);
  return levels == 0 ? 0 : deep(levels - 1) + frame[0];
}

int act(Actor& a, const char* key, holdfast_answer* answer) {
  if (a.get(key) == "fail") return say(answer, "it was told to fail", HOLDFAST_IO);
  while (a.get(key) == "hang") pause();
  if (a.get(key) == "crash") abort();
  if (a.get(key) == "nap") usleep(static_cast<useconds_t>(a.delay_ms()) * 1000);
  return HOLDFAST_OK;
}

int simple(void* p, const char* entry, const char* key, holdfast_answer* answer) {
  of(p).trace(entry);
  return act(of(p), key, answer);
}

int open_actor(const holdfast_host* host, const holdfast_context* context, void** instance,
               holdfast_answer* answer) {
  auto* a = new Actor;
  a->host = host;
  a->read(context);
  *instance = a;
  return simple(a, "open", "Open", answer);
}

void close_actor(void* p) {
  holdfast_answer ignored{};
  (void)simple(p, "close", "Close", &ignored);
  of(p).join();
  close(of(p).event);
  delete &of(p);
}

int online(void* p, const holdfast_context* context, int* event_fd, holdfast_answer* answer) {
  Actor& a = of(p);
  a.read(context);
  a.check_fails = false;
  a.trace("online");
  eventfd_t old;
  eventfd_read(a.event, &old);
  std::string how = a.get("Online");
  if (how == "fail") return say(answer, "it was told to fail", HOLDFAST_NOT_FOUND);
  if (how == "crash") abort();
  if (how == "overflow") return deep(1'000'000);
  if (how == "mumble") {
    a.host->log(a.host, 5, "caf\xe9");
    a.host->publish(a.host, "Node", "n\xff");
    return say(answer, "cut in a character: \xe2\x82", HOLDFAST_OK);
  }
  while (how == "hang" && a.host->cancelled(a.host) == 0) usleep(1000);
  if (how == "deaf") usleep(static_cast<useconds_t>(a.delay_ms()) * 1000);
  for (int ms = 0; how == "slow" && ms < a.delay_ms() && !a.host->cancelled(a.host); ms += 20) {
    usleep(20000);
    a.host->progress(a.host, "still at it");
  }
  *event_fd = a.get("Event") == "1" ? a.event : -1;
  if (context->provided_size > 0) a.host->publish(a.host, "Seen", context->provided[0].value);
  a.host->publish(a.host, "Node", context->node_name);
  if (how == "async") {
    a.join();
    std::lock_guard lock(a.joining);
    a.background = std::thread([&a] {
      usleep(static_cast<useconds_t>(a.delay_ms()) * 1000);
      a.host->complete(a.host, HOLDFAST_OK, "came up in the background");
    });
    return HOLDFAST_PENDING;
  }
  return HOLDFAST_OK;
}

int offline(void* p, holdfast_answer* answer) {
  of(p).join();
  return simple(p, "offline", "Offline", answer);
}
int terminate(void* p, holdfast_answer* answer) {
  of(p).join();  // An exiting monitor does not call close.
  return simple(p, "terminate", "Terminate", answer);
}
int check(void* p, holdfast_answer* answer) {
  if (of(p).check_fails) return say(answer, "it was told not to be alive", HOLDFAST_IO);
  return simple(p, "check", "IsAlive", answer);
}
int thorough_check(void* p, holdfast_answer* answer) {
  const std::string results = of(p).get("Checks");
  const size_t number = of(p).thorough_checks++;
  if (number >= results.size()) return check(p, answer);
  return say(answer, ("result of check " + std::to_string(number + 1)).c_str(), results[number] - '0');
}
int hold(void* p, holdfast_answer* answer) {
  return simple(p, "hold", "Hold", answer);
}
int release(void* p, holdfast_answer* answer) {
  return simple(p, "release", "Release", answer);
}

int control(void* p, const char* verb, holdfast_answer* answer) {
  Actor& a = of(p);
  if (int code = act(a, "Control", answer); code != HOLDFAST_OK) return code;
  if (strncmp(verb, "nap-", 4) == 0) usleep(static_cast<useconds_t>(atoi(verb + 4)) * 1000);
  if (strcmp(verb, "fail-now") == 0) a.host->fail(a.host, "it was told to fail now");
  if (strcmp(verb, "fail-check") == 0) a.check_fails = true;
  if (strcmp(verb, "fail-event") == 0) {
    a.check_fails = true;
    eventfd_write(a.event, 1);
  }
  return say(answer, (std::string("did ") + verb).c_str(), HOLDFAST_OK);
}

int preflight(const holdfast_context* c, holdfast_answer* answer) {
#ifdef ACTOR_UNGUARDED
  abort();  // beyond the end of its table
#endif
  for (size_t i = 0; i < c->parameters_size; ++i)
    if (strcmp(c->parameters[i].name, "Lacks") == 0)
      return say(answer, c->parameters[i].value, HOLDFAST_NOT_FOUND);
  return HOLDFAST_OK;
}

}  // namespace

// The unguarded one is as if it had been built before the last entry point was added.
#ifdef ACTOR_UNGUARDED
#define ACTOR_TYPE "floating"
#define ACTOR_FLAGS HOLDFAST_UNGUARDED
#define ACTOR_SIZE HOLDFAST_PLUGIN_SIZE_MIN
#else
#define ACTOR_TYPE "actor"
#define ACTOR_FLAGS 0
#define ACTOR_SIZE sizeof(holdfast_plugin)
#endif

extern "C" {
extern const holdfast_plugin holdfast_resource_plugin;
const holdfast_plugin holdfast_resource_plugin = {HOLDFAST_RESOURCE_ABI,
                                                  ACTOR_SIZE,
                                                  ACTOR_TYPE,
                                                  "acts as told",
                                                  ACTOR_FLAGS,
                                                  open_actor,
                                                  close_actor,
                                                  online,
                                                  offline,
                                                  terminate,
                                                  check,
                                                  thorough_check,
                                                  control,
                                                  hold,
                                                  release,
                                                  preflight};
}
