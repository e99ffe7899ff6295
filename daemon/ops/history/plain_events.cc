#include "ops/history/plain_events.h"

#include <utility>

#include "base/error.h"
#include "model/state/nodes.h"

namespace holdfast::ops {

std::string plain_cause(const std::string& cause, const NodeNames& names) {
  std::string text = cause;
  for (const std::string_view start : {" (epoch ", " (key "})
    if (const size_t begin = text.find(start), end = text.find(')', begin); end != std::string::npos)
      text.erase(begin, end + 1 - begin);
  auto words = split(text, ' ');
  for (size_t i = 1; i < words.size(); ++i) {
    if (const auto id = to_number<uint32_t>(words[i]); id && names && words[i - 1] == "node")
      words[i] = names(*id);
    if (const auto us = to_number<uint64_t>(words[i - 1]); us && (words[i] == "us" || words[i] == "us;")) {
      words[i - 1] = std::to_string((*us + 999) / 1000);
      words[i].front() = 'm';
    }
  }
  return join(words, " ");
}

std::optional<api::Event> PlainEvents::rewrite(api::Event event) {
  const std::string& kind = event.kind();
  if (kind == "REGROUP" || kind == "QUORUM_STATE" || kind == "CLUSTER_STATE")
    event.set_cause(plain_cause(event.cause(), names_));
  if (kind == "REGROUP" ||
      (kind == "CLUSTER_STATE" && is_in(event.new_value(), std::array{"ready", "restarted"})))
    event.set_object("cluster");
  if (kind == "QUORUM_STATE") event.set_object("quorum");
  if (kind == "NODE_REMOVED") event.clear_cause();  // This is only the phase of the reporting node.
  if (kind == "GROUP_OWNER") {
    const bool moves = event.old_value() != core::no_node && event.old_value() != event.new_value();
    event.set_new_value(moves ? fmt::format("moved from {} to {}", event.old_value(), event.new_value())
                              : "assigned to " + event.new_value());
    event.clear_old_value();
  }
  if (kind != "RESOURCE_STATE" && kind != "RESOURCE_DIRTY") return event;

  constexpr uint64_t repeat_window_ms = 10'000;
  api::Event& previous = previous_[event.object()];
  const bool has_same_cause = previous.node() == event.node() && previous.cause().ends_with(event.cause()) &&
                              event.wall_time_ms() - previous.wall_time_ms() < repeat_window_ms;
  if (has_same_cause && previous.new_value() == event.new_value() && event.dropped() == 0)
    return std::nullopt;
  const bool follows_forced_stop = std::exchange(previous, event).kind() == "RESOURCE_DIRTY";
  if (has_same_cause && follows_forced_stop) event.clear_cause();
  return event;
}

}  // namespace holdfast::ops
