#include "monitor/plugin_test/trial.h"

#include <string.h>
#include <unistd.h>

#include <thread>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "monitor/cleanup/sweep_file.h"
#include "monitor/runtime/context.h"

namespace holdfast::monitor {
namespace {

constexpr size_t times_kept = 10'000;
constexpr uint64_t some_key = 0x4846000100000001;

bool known_result(int code) {
  switch (code) {
    case HOLDFAST_OK:
    case HOLDFAST_INVALID_ARGUMENT:
    case HOLDFAST_NOT_FOUND:
    case HOLDFAST_ALREADY_EXISTS:
    case HOLDFAST_CONFLICT:
    case HOLDFAST_UNREACHABLE:
    case HOLDFAST_TIMEOUT:
    case HOLDFAST_UNSUPPORTED:
    case HOLDFAST_CORRUPT:
    case HOLDFAST_FOREIGN:
    case HOLDFAST_PERMISSION:
    case HOLDFAST_BUSY:
    case HOLDFAST_IO:
    case HOLDFAST_INTERNAL:
    case HOLDFAST_CANCELLED:
      return true;
    default:
      return false;
  }
}

}  // namespace

Trial::Trial(const Plugin& plugin, Findings& findings, Parameters parameters, const std::string& state_dir)
    : plugin_(plugin),
      findings_(findings),
      parameters_(std::move(parameters)),
      ledger_path_(state_dir + "/resources.json"),
      ledger_(ledger_path_),
      identity_{"00000000-test", "test", "node1", 1, 0},
      glue_("test", ledger_, lease_,
            GlueSinks{[](std::string) {}, [](std::string) {}, [](int, std::string) {}}) {
  lease_.renew(Instant::infinite());
}

Order Trial::order() const {
  Order out;
  out.set_resource("test");
  out.set_type(plugin_.table->type);
  out.set_generation(generation_);
  out.set_reservation_key(some_key);
  for (const auto& [name, value] : parameters_) {
    auto* p = out.add_parameters();
    p->set_name(name);
    p->set_value(value);
  }
  return out;
}

Trial::Answer Trial::guarded(const char* name, const std::function<int(holdfast_answer*)>& work) {
  holdfast_answer raw{};
  const Instant began = uptime_now();
  Findings::enter(name);
  int code = work(&raw);
  Answer answer;
  const std::string where = std::string(" (") + name + ")";
  if (code == HOLDFAST_PENDING && (strcmp(name, "online") == 0 || strcmp(name, "offline") == 0)) {
    code = glue_.wait_completion(&answer.text);
  } else {
    if (memchr(raw.text, 0, sizeof raw.text) == nullptr) {
      findings_.failed(fmt::format("the answer text is not terminated{}", where));
      raw.text[sizeof raw.text - 1] = 0;
    }
    answer.text = raw.text;
  }
  Findings::leave();
  auto& times = times_[name];
  if (times.empty()) times.reserve(times_kept);  // or its growth would look like a leak
  if (times.size() < times_kept) times.push_back((uptime_now() - began).us());
  answer.code = code;
  if (!known_result(code))
    findings_.failed(fmt::format("result {} is not defined in resource.h{}", code, where));
  else if (!answer.ok() && answer.text.empty())
    findings_.failed(fmt::format("an error has no message{}", where));
  if (to_utf8(answer.text) != answer.text)
    findings_.failed(fmt::format("the answer text is not valid UTF-8{}", where));
  return answer;
}

Trial::Answer Trial::call(const char* name, int (*function)(void*, holdfast_answer*)) {
  return guarded(name, [&](holdfast_answer* answer) { return function(instance_, answer); });
}

Trial::Answer Trial::open() {
  const Context context(order(), identity_);
  void* made = nullptr;
  Answer answer = guarded(
      "open", [&](holdfast_answer* a) { return table().open(glue_.host(), context.get(), &made, a); });
  if (answer.ok()) instance_ = made;
  return answer;
}

void Trial::close() {
  guarded("close", [&](holdfast_answer*) {
    table().close(instance_);
    return static_cast<int>(HOLDFAST_OK);
  });
  instance_ = nullptr;
}

Trial::Answer Trial::online() {
  ++generation_;
  event_fd_ = -1;
  const Context context(order(), identity_);
  return guarded("online",
                 [&](holdfast_answer* a) { return table().online(instance_, context.get(), &event_fd_, a); });
}

// As a monitor does: what runs beside it is told to stop, and the next call starts afresh.
Trial::Answer Trial::terminate() {
  glue_.set_cancelled(true);
  Answer answer = call("terminate", table().terminate);
  glue_.set_cancelled(false);
  glue_.clear_published();
  return answer;
}

Trial::Race Trial::terminate_beside_online(Duration delay) {
  ++generation_;
  const Context context(order(), identity_);
  holdfast_answer online{}, terminate{};
  Race race;
  const Instant began = uptime_now();
  Findings::enter("online, with a concurrent terminate,");
  std::thread beside([&] {
    int event_fd = -1;
    race.online.code = table().online(instance_, context.get(), &event_fd, &online);
    race.online.text = online.text;
    if (race.online.code == HOLDFAST_PENDING) race.online.code = glue_.wait_completion(&race.online.text);
    race.online_took = uptime_now() - began;
  });
  usleep(static_cast<useconds_t>(delay.us()));
  glue_.set_cancelled(true);
  race.terminate.code = table().terminate(instance_, &terminate);
  race.terminate.text = terminate.text;
  beside.join();
  Findings::leave();
  glue_.set_cancelled(false);
  if (race.online.ok()) race.terminate = this->terminate();
  glue_.clear_published();
  return race;
}

Trial::Answer Trial::control(const char* verb) {
  return guarded("control", [&](holdfast_answer* a) { return table().control(instance_, verb, a); });
}

std::vector<std::string> Trial::noted_for_sweep() const {
  std::vector<std::string> out;
  const auto entries = read_ledger(ledger_path_);
  if (!entries) return {"a damaged cleanup record"};
  for (const auto& entry : *entries)
    if (entry.kind != "device") out.push_back(entry.kind + " " + entry.key);
  return out;
}

}  // namespace holdfast::monitor
