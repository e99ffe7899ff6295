#include "frontends/metrics/source.h"

#include <algorithm>
#include <utility>

#include "base/time/clock.h"
#include "frontends/metrics/families.h"
#include "holdfast/client.h"

namespace holdfast::metrics {
namespace {

// Prometheus gives up after 10 s by default.
constexpr Duration answer_limit = Duration::seconds(5);
constexpr Duration look_for_end = Duration::milliseconds(500);
constexpr Duration look_again = Duration::milliseconds(250);

Result<api::Status> ask(const std::string& socket) {
  HOLDFAST_TRY(auto client, client::Client::connect(socket, answer_limit, "holdfast-metrics"));
  return client.overview(answer_limit);
}

}  // namespace

Source::Source(std::string socket) : socket_(std::move(socket)), listener_([this] { listen(); }) {}

Source::~Source() {
  stop_ = true;
  listener_.join();
}

std::string Source::collect() const {
  const auto status = ask(socket_);
  if (!status) return silence();
  std::lock_guard lock(mutex_);
  return families(*status, failovers_.causes());
}

void Source::listen() {
  while (!stop_) {
    auto events = client::Client::connect(socket_, answer_limit, "holdfast-metrics");
    auto client = client::Client::connect(socket_, answer_limit, "holdfast-metrics");
    if (!events || !client || !events->subscribe_to_changes(answer_limit)) {
      sleep_for(look_for_end);
      continue;
    }
    for (bool look = true; !stop_;) {
      const Duration until_look = std::max(looked_at_ + look_again - uptime_now(), Duration{});
      const auto event = events->next_event(look ? until_look : look_for_end);
      if (!event && event.error().code != ErrorCode::timeout) break;
      const Instant now = uptime_now();
      if (event) {
        std::lock_guard lock(mutex_);
        failovers_.heard(now);
        look = true;
      }
      if (!look || now < looked_at_ + look_again) continue;
      const auto status = client->overview(answer_limit);
      if (!status) break;
      looked_at_ = uptime_now();
      std::lock_guard lock(mutex_);
      look = failovers_.look(*status, looked_at_);
    }
  }
}

}  // namespace holdfast::metrics
