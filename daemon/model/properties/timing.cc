#include "model/properties/timing.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>

#include "build_config.h"

namespace holdfast::core {
namespace {

std::string ms(Duration d) {
  return std::to_string(d.ms()) + " ms";
}

// Inserts the current value after each property name in `text`.
std::string with_values(std::string_view text, const Timing& t) {
  std::string out(text);
  for (const auto& p : timing_properties)
    if (auto at = out.find(p.name); at != std::string::npos)
      out.insert(at + p.name.size(), " (" + ms(t.*p.member) + ")");
  return out;
}

std::string_view name_of(Duration Timing::*member) {
  for (const auto& p : timing_properties)
    if (p.member == member) return p.name;
  return {};
}

enum class Direction { raise, lower };

// Returns the closest legal setting that only raises or only lowers values, or nullopt if that exceeds a
// range.
std::optional<Timing> nearest_legal(Timing t, Direction direction) {
  // A correction can violate further rules, but the rules have no cycle.
  for (size_t step = 0; step < std::size(timing_rules) * 2; ++step) {
    const TimingRule* rule = broken_rule(t);
    if (!rule) break;
    const bool raise = direction == Direction::raise;
    const Duration value = raise ? rule->least(t) : rule->most(t);
    t.*(raise ? rule->low : rule->high) = Duration::milliseconds(value.ms());
  }
  if (!is_legal(t)) return {};
  return t;
}

std::string way(const Timing& from, Direction direction) {
  const std::optional<Timing> to = nearest_legal(from, direction);
  if (!to) return {};
  std::string out;
  size_t changes = 0;
  for (const auto& p : timing_properties) {
    if (from.*p.member == (*to).*p.member) continue;
    append_item(out, " and ",
                std::string(p.name) + " to " + std::to_string(((*to).*p.member).ms()) +
                    (direction == Direction::raise ? " or more" : " or less"));
    ++changes;
  }
  return out + (changes > 1 ? " in one command" : "");
}

std::string advice(const Timing& t) {
  const std::string raise = way(t, Direction::raise), lower = way(t, Direction::lower);
  if (raise.empty() && lower.empty())
    return "Change both properties in one command. See " HOLDFAST_DOC_DIR "/reference/TIMING.md";
  return "set " + raise + (raise.empty() || lower.empty() ? "" : ", or ") + lower;
}

}  // namespace

Timing timing_from(const Tree& tree) {
  Timing t;
  for (const auto& p : timing_properties) {
    const uint64_t ms = tree.get("cluster", p.field);
    t.*p.member = Duration::milliseconds(static_cast<int64_t>(ms));
  }
  return t;
}

std::string settings_for_timeout(const Timing& present, Duration timeout) {
  Timing wanted = present;
  wanted.heartbeat_timeout = timeout;
  const auto legal =
      nearest_legal(wanted, timeout > present.heartbeat_timeout ? Direction::raise : Direction::lower);
  std::string out;
  for (const auto& p : timing_properties)
    if (legal && present.*p.member != (*legal).*p.member)
      append_item(out, " ", fmt::format("{}={}", p.name, ((*legal).*p.member).ms()));
  return out;
}

Status check_timing(const Timing& t) {
  for (const auto& p : timing_properties) {
    const Duration is = t.*p.member, least = timing_least.*p.member, most = timing_most.*p.member;
    if (is >= least && is <= most) continue;
    return fail(ErrorCode::invalid_argument,
                fmt::format("{} of {} is out of range: expected {} to {}", std::string(p.name), ms(is),
                            least.ms(), ms(most)),
                0, fmt::format("Set {} to a value in this range", std::string(p.name)));
  }
  const TimingRule* rule = broken_rule(t);
  if (!rule) return {};
  return fail(
      ErrorCode::invalid_argument,
      fmt::format("{} of {} is too short: at least {} is needed, {}, {}", std::string(name_of(rule->low)),
                  ms(t.*rule->low), ms(rule->least(t)), with_values(rule->need, t), std::string(rule->why)),
      0, advice(t));
}

Status keep_timing_legal(const Tree& tree, Transaction* transaction) {
  // Check even a change that has no effect on this replica, because the replica may be behind.
  const auto concerns = [](const auto& change) {
    return change.key() == "cluster" &&
           (change.kind() == tree::Change::DELETE_KEY ||
            std::any_of(std::begin(timing_properties), std::end(timing_properties),
                        [&](const auto& p) { return change.name() == p.name; }));
  };
  if (std::none_of(transaction->changes().begin(), transaction->changes().end(), concerns)) return {};
  Tree changed;
  RETURN_IF_ERROR(changed.load(tree.to_proto("cluster")));
  changed.apply(*transaction, Sequence{1});
  RETURN_IF_ERROR(check_timing(timing_from(changed)));
  Edit rely;
  for (const auto& p : timing_properties) {
    const Value* present = tree.find_value("cluster", p.name);
    if (present)
      rely.require_equal("cluster", p.name, *present);
    else
      rely.require_unset("cluster", p.name);
  }
  transaction->mutable_preconditions()->MergeFrom(rely.done().preconditions());
  return {};
}

}  // namespace holdfast::core
