#include "monitor/plugin_test/findings.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <nlohmann/json.hpp>
#include <thread>

#include "base/strings.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"

namespace holdfast::monitor {
namespace {

int out = 1;
const char* current_check = "";
std::atomic<const char*> current_call{nullptr};
std::atomic<int64_t> call_began_ns{0};

void put(const char* text) {
  (void)!write(out, text, strlen(text));
}

// In a signal handler: literals only, which need no escapes.
void last_line(const char* what) {
  const char* call = current_call.load();
  put("{\"check\":\"");
  put(current_check);
  put("\",\"result\":\"failed\",\"text\":\"it ");
  put(what);
  put(" in ");
  put(call != nullptr ? call : "a thread of the plug-in, or while loading");
  put("\"}\n");
}

void report_crash(int signal) {
  last_line("crashes");
  raise(signal);
}

void watch(Duration limit) {
  for (;; usleep(20'000)) {
    const int64_t began = call_began_ns.load();
    if (began == 0 || (uptime_now() - Instant{began}) < limit) continue;
    last_line("does not return");
    _exit(1);
  }
}

}  // namespace

Findings::Findings(Duration limit) {
  out = fcntl(1, F_DUPFD_CLOEXEC, 10);
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  dup2(null, 1);
  dup2(null, 2);
  close(null);
  struct sigaction action {};
  action.sa_handler = report_crash;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGSYS}) sigaction(signal, &action, nullptr);
  std::thread([limit] { watch(limit); }).detach();
}

void Findings::enter(const char* call) {
  current_call = call;
  call_began_ns = uptime_now().ns;
}
void Findings::leave() {
  call_began_ns = 0;
  current_call = nullptr;
}

void Findings::add(Result result, const std::string& text) {
  result_ = std::max(result_, result);
  if (text_.find(text) == std::string::npos) append_item(text_, "; ", text);
}
void Findings::failed(const std::string& text) {
  add(Result::failed, text);
}
void Findings::noted(const std::string& text) {
  add(Result::noted, text);
}
void Findings::skipped(const std::string& text) {
  add(Result::skipped, text);
}

void Findings::check(const char* name, const std::function<void()>& what) {
  current_check = name;
  result_ = Result::passed;
  text_.clear();
  what();
  static constexpr const char* results[] = {"passed", "noted", "skipped", "failed"};
  nlohmann::ordered_json line = {
      {"check", name}, {"result", results[static_cast<int>(result_)]}, {"text", to_utf8(text_, 1000)}};
  put((line.dump() + "\n").c_str());
  good_ = good_ && result_ != Result::failed;
}

}  // namespace holdfast::monitor
