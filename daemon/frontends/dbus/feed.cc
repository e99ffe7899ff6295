#include "frontends/dbus/feed.h"

#include <chrono>
#include <thread>

#include "base/time/clock.h"
#include "holdfast/client.h"
#include "model/properties/secrets.h"

namespace holdfast::dbus {
namespace {

constexpr Duration feed_timeout = Duration::seconds(5);
// Some of the state changes without an event.
constexpr Duration refresh = Duration::seconds(5);
// Several events make one state: a move has twenty, and the state of a large cluster has megabytes.
constexpr auto pause = std::chrono::milliseconds(50);
constexpr auto retry = std::chrono::milliseconds(500);
constexpr size_t events_max = 1000;

// Until the service is away. Returns why, with the last events.
News follow_once(const std::function<void(News)>& tell, Position& at) {
  const bool again = at.boottime_ns != 0;
  if (!again) at.boottime_ns = static_cast<uint64_t>(uptime_now().ns);
  auto stream = client::Client::connect(client::default_socket(), feed_timeout, "D-Bus");
  if (!stream) return {fail(stream.error()), {}};
  auto service = client::Client::connect(client::default_socket(), feed_timeout, "D-Bus");
  if (!service) return {fail(service.error()), {}};
  if (auto sent = stream->subscribe(again, feed_timeout); !sent) return {fail(sent.error()), {}};
  bool resumed = true;
  News news;
  while (true) {
    news.status = service->status(feed_timeout);
    if (!news.status) return news;
    // This process runs as root, and every user can read the properties of its objects.
    core::hide_secrets(&*news.status);
    tell(std::move(news));
    news = {};
    std::this_thread::sleep_for(pause);
    auto event = stream->next_event(refresh);
    for (; event; event = stream->next_event(Duration{})) {
      if (at.is_past(*event)) continue;
      if (resumed) event->set_dropped(event->dropped() + at.missed_before(*event));
      resumed = false;
      at = {event->boottime_ns(), event->number()};
      news.events.push_back(std::move(*event));
      if (news.events.size() == events_max) break;
    }
    if (!event && event.error().code != ErrorCode::timeout) {
      news.status = fail(event.error());
      return news;
    }
  }
}

}  // namespace

bool Position::is_past(const api::Event& e) const {
  return e.boottime_ns() < boottime_ns || (e.boottime_ns() == boottime_ns && e.number() <= number);
}

uint64_t Position::missed_before(const api::Event& e) const {
  if (number == 0) return 0;
  return e.number() > number ? e.number() - number - 1 : e.number() - 1;
}

void follow(const std::function<void(News)>& tell) {
  Position at;
  while (true) {
    News last = follow_once(tell, at);
    // People want to read that it is not there, rather than how that was noticed.
    if (last.status.error().code == ErrorCode::connection_lost)
      if (auto there = client::Client::connect(client::default_socket(), feed_timeout, "D-Bus"); !there)
        last.status = fail(there.error());
    tell(std::move(last));
    std::this_thread::sleep_for(retry);
  }
}

}  // namespace holdfast::dbus
