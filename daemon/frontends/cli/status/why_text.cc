#include "frontends/cli/status/why_text.h"

#include <algorithm>
#include <sstream>

#include "base/error.h"
#include "holdfast/named.h"
#include "model/codes/released_text.h"
#include "model/health/problem_list.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

std::string why_summary(const api::Explanation& why, const api::Status& status) {
  const std::string state = why.state() + (why.owner().empty() ? "" : " on " + why.owner());
  if (!why.resource().empty()) return fmt::format("Resource '{}' is {}\n", why.resource(), state);
  const auto services = core::assess_health(status).services;
  const auto health = std::ranges::find(services, why.group(), &core::ServiceHealth::name);
  if (health == services.end()) return fmt::format("Group '{}' is {}\n", why.group(), state);
  return fmt::format("Group '{}' is {}\n{}State: {}\n", why.group(),
                     in_one_line(with_reason(core::words_of(health->state), health->cause)),
                     health->next.empty() || health->next.find("holdfast why group") != std::string::npos
                         ? ""
                         : "  next: " + in_one_line(health->next) + "\n",
                     state);
}

// Returns the sentences of `text` that `shown` lacks.
std::string new_sentences(std::string_view text, const std::string& shown) {
  std::string rest;
  while (!text.empty()) {
    const std::string_view sentence = text.substr(0, text.find(". "));
    if (shown.find(sentence) == std::string::npos) append_item(rest, ". ", sentence);
    text.remove_prefix(std::min(text.size(), sentence.size() + 2));
  }
  return rest;
}

// The owner is ready unless the group has failed there. A holdfastd before 0.5.0 sends no problems.
std::vector<std::string> row_of(const api::Explanation& why, const api::NodeReason& node,
                                const api::Status& status) {
  const auto* group = client::find_named(status.groups(), why.group());
  std::string problem = node.problem();
  if (group != nullptr && node.node() == why.owner() && group->state_text() == "Failed")
    problem = node.can() ? "is the owner, and has failed to run the group" : node.why();
  if (group != nullptr && node.node() != why.owner() && !why.has_protection() && node.can() &&
      group->state_text() == "Online" && !group->parallel() && group->instance_of().empty())
    problem = group->standby_problem();
  return {node.node(), node.can() && problem.empty() ? "yes" : "no",
          problem.empty() ? node.why() : in_one_line(problem)};
}

// The message of a failed resource is quoted in several places, but its hint is needed only once.
std::string without_repeated_hints(std::string text, const api::Status& status) {
  for (const auto& resource : status.resources()) {
    const std::string hint = " (" + in_one_line(core::split_hint(resource.message()).second) + ")";
    while (text.rfind(hint) != text.find(hint)) text.erase(text.rfind(hint), hint.size());
  }
  return text;
}

}  // namespace

void print_why(std::ostream& out, const api::Explanation& why, const api::Status& status, bool verbose) {
  std::string text = why_summary(why, status);
  const auto add_once = [&](const std::string& cause) {
    if (const auto rest = new_sentences(in_one_line(cause), text); !rest.empty()) text += "  " + rest + "\n";
  };
  for (const auto& sentence : why.because()) add_once(sentence);
  // The reason for a move appears below, with its time.
  if (why.moves().empty() || why.moves().rbegin()->cause() != why.reason()) add_once(why.reason());
  std::ostringstream page;
  ops::set_line_limit(page, ops::line_limit(out));
  page << text << fmt::format("If group '{}' had to be placed now\n", why.group());
  ops::Table nodes({"NODE", "READY", "REASON"});
  for (const auto& node : why.nodes()) nodes.row(row_of(why, node, status));
  nodes.print(page, "  ");
  const auto print_history = [&](const char* heading, const auto& entries, bool with_causes) {
    if (!entries.empty()) page << heading << "\n";
    for (const auto& entry : entries)
      page << "  " << ops::wall_time(entry.wall_time_ms()) << "  " << in_one_line(entry.text())
           << (with_causes && !entry.cause().empty() ? "  (" + in_one_line(entry.cause()) + ")" : "") << "\n";
  };
  print_history("Owners", why.moves(), true);
  print_history("Recent events", why.happened(), verbose);
  if (verbose && !why.answer().empty())
    page << "The last placement, recomputed\n  " << in_one_line(why.answer()) << "\n";
  out << without_repeated_hints(page.str(), status);
}

}  // namespace holdfast::cli
