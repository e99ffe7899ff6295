#include "monitor/runtime/start_queue.h"

#include <algorithm>
#include <fstream>
#include <thread>

namespace holdfast::monitor {

bool processors_have_room() {
  static const unsigned served_well = 6 * std::max(1U, std::thread::hardware_concurrency());
  double average = 0;
  unsigned runnable = 0;  // If the kernel reports no value, no start waits.
  std::ifstream("/proc/loadavg") >> average >> average >> average >> runnable;
  return runnable <= served_well;
}

std::vector<ToMonitor> StartQueue::add(ToMonitor message, Instant now) {
  if (!message.has_order()) return {std::move(message)};
  const Order& order = message.order();
  if (order.action() != Order::OPEN && order.action() != Order::ONLINE) {
    auto due = take(order.resource());
    due.push_back(std::move(message));
    return due;
  }
  auto [place, fresh] = places_.try_emplace(order.resource());
  const bool first = order.starts_first();
  if (fresh) place->second = line(first).insert(line(first).end(), {now, first, {}});
  place->second->orders.push_back(std::move(message));
  return {};
}

std::vector<ToMonitor> StartQueue::next(Instant now) {
  if (empty()) return {};
  const bool overdue = !others_.empty() && now >= others_.front().since + wait_max;
  const Waiting& first = line(!first_.empty() && !overdue).front();
  if (const Instant paid = std::max(paid_until_, now) + interval; paid <= now + interval * at_once_)
    paid_until_ = paid;
  else if (now < first.since + wait_max && !has_room_())
    return {};
  return take(first.orders.front().order().resource());
}

std::vector<ToMonitor> StartQueue::take(const std::string& resource) {
  const auto place = places_.find(resource);
  if (place == places_.end()) return {};
  auto orders = std::move(place->second->orders);
  line(place->second->first).erase(place->second);
  places_.erase(place);
  return orders;
}

}  // namespace holdfast::monitor
