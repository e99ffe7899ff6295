#include "core/failover/placement/placement_text.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace holdfast::core {
namespace {

constexpr std::pair<PlacementCause, std::string_view> causes[] = {
    {PlacementCause::created, "created"},
    {PlacementCause::node_failure, "node-failure"},
    {PlacementCause::resource_failure, "resource-failure"},
    {PlacementCause::manual, "manual"},
    {PlacementCause::drain, "drain"},
    {PlacementCause::connectivity, "connectivity"},
    {PlacementCause::relation, "relation"},
};
constexpr std::pair<Unfit, std::string_view> unfits[] = {
    {Unfit::unconfigured, "unconfigured"},
    {Unfit::down, "down"},
    {Unfit::leaving, "leaving"},
    {Unfit::draining, "draining"},
    {Unfit::paused, "paused"},
    {Unfit::not_with, "not-with"},
    {Unfit::apart, "apart"},
    {Unfit::no_instance, "no-instance"},
    {Unfit::failed_before, "failed-before"},
    {Unfit::unsuitable, "unsuitable"},
    {Unfit::not_possible, "not-possible"},
    {Unfit::lacks_files, "lacks-files"},
    {Unfit::vetoed, "vetoed"},
    {Unfit::no_watchdog, "no-watchdog"},
    {Unfit::excluded, "has-it"},
    {Unfit::no_better, "no-better"},
};
// The penalties that name an object.
constexpr std::pair<std::string CandidateNode::*, std::string_view> named_penalties[] = {
    {&CandidateNode::out_of_reach, "out-of-reach"},
    {&CandidateNode::stops_group, "stops"},
    {&CandidateNode::avoided_group, "avoids"},
    {&CandidateNode::awaited_instance, "awaits"},
};

bool plain(std::string_view word) {
  return !word.empty() && is_alphanumeric(word, "._-");
}

std::string word(std::string_view text) {
  if (plain(text)) return std::string(text);
  std::string out = "\"";
  for (char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c == '\n' ? ' ' : c;
  }
  return out + "\"";
}

// "key=a=b" or "key=a,b" as {"key", "a", "b"}.
using Word = std::vector<std::string>;

Result<std::vector<Word>> words_of(std::string_view line) {
  std::vector<Word> out;
  bool inside = false, quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quoted) {
      if (c == '\\' && i + 1 < line.size())
        out.back().back() += line[++i];
      else if (c == '"')
        quoted = false;
      else
        out.back().back() += c;
      continue;
    }
    if (c == ' ') {
      inside = false;
      continue;
    }
    if (!inside) out.push_back({""});
    inside = true;
    if (c == '"')
      quoted = true;
    else if (c == '=' || c == ',')
      out.back().emplace_back();
    else
      out.back().back() += c;
  }
  if (quoted)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot parse the placement record: a quotation mark is missing in: {}",
                            std::string(line)));
  return out;
}

Result<uint64_t> number_of(const Word& word) {
  uint64_t number = 0;
  const std::string text = word.size() > 1 ? word[1] : "";
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text.empty() || error != std::errc() || end != text.data() + text.size())
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot parse the placement record: '{}' needs a number, not '{}'", word[0], text));
  return number;
}

Status read_node_word(const Word& word, CandidateNode* node) {
  const std::string detail = word.size() > 1 ? word[1] : "";
  for (const auto& [unfit, name] : unfits)
    if (word[0] == name) {
      node->fitness = {unfit, detail};
      return {};
    }
  if (word[0] == "neighbour" || word[0] == "quarantined") {
    (word[0] == "neighbour" ? node->neighbour : node->quarantined) = true;
    return {};
  }
  for (const auto& [penalty, name] : named_penalties)
    if (word[0] == name) {
      node->*penalty = detail.empty() ? "?" : detail;
      return {};
    }
  HOLDFAST_TRY(const uint64_t number, number_of(word));
  const auto percent = static_cast<uint32_t>(std::min<uint64_t>(number, 100));
  if (word[0] == "groups") {
    node->groups = number;
  } else if (word[0] == "cpu") {
    node->load.cpu_percent = percent;
  } else if (word[0] == "memory") {
    node->load.memory_percent = percent;
  } else if (word[0] == "pressure") {
    node->load.pressure_percent = percent;
  } else if (word[0] == "connectivity") {
    node->connectivity = static_cast<uint32_t>(std::min<uint64_t>(number, UINT32_MAX));
    if (word.size() > 2) node->connectivity_text = word[2];
  } else if (word[0] == "score") {
    node->score = percent;
    if (word.size() > 2) node->score_text = word[2];
  } else {
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot parse the placement record: unknown node attribute '{}'", word[0]));
  }
  return {};
}

}  // namespace

std::string to_text(const PlacementQuestion& q) {
  const auto name_of = [&](NodeId id) {
    for (const auto& node : q.nodes)
      if (node.id == id) return word(node.name);
    return std::string();  // evicted meanwhile
  };
  std::string out;
  for (const auto& [cause, name] : causes)
    if (cause == q.cause) out = name;
  if (const auto owner = name_of(q.owner); !owner.empty()) out += " owner=" + owner;
  for (size_t i = 0; i < q.preferred.size(); ++i)
    out += (i == 0 ? " prefer=" : ",") + name_of(q.preferred[i]);
  if (const auto home = name_of(q.home); !home.empty()) out += " home=" + home;
  if (q.enforced) out += " enforced";
  out += '\n';
  for (const auto& node : q.nodes) {
    const auto say = [&](const char* what, uint64_t number, uint64_t usual = 0) {
      if (number != usual) out += std::string(" ") + what + "=" + std::to_string(number);
    };
    out += word(node.name);
    for (const auto& [unfit, name] : unfits)
      if (unfit == node.fitness.unfit)
        out += " " + std::string(name) + (node.fitness.detail.empty() ? "" : "=" + word(node.fitness.detail));
    for (const auto& [penalty, name] : named_penalties)
      if (!(node.*penalty).empty()) out += fmt::format(" {}={}", name, word(node.*penalty));
    say("connectivity", node.connectivity);
    if (node.connectivity != 0 && !node.connectivity_text.empty()) out += "=" + word(node.connectivity_text);
    if (node.quarantined) out += " quarantined";
    if (node.neighbour) out += " neighbour";
    say("groups", node.groups);
    say("cpu", node.load.cpu_percent);
    say("memory", node.load.memory_percent);
    say("pressure", node.load.pressure_percent);
    say("score", node.score, score_best);
    if (node.score != score_best && !node.score_text.empty()) out += "=" + word(node.score_text);
    out += '\n';
  }
  return out;
}

Result<PlacementQuestion> parse_question(std::string_view text) {
  PlacementQuestion q;
  std::vector<Word> head;
  for (size_t at = 0; at < text.size();) {
    const std::string_view line = text.substr(at, text.find('\n', at) - at);
    at += line.size() + 1;
    HOLDFAST_TRY(std::vector<Word> words, words_of(line));
    if (words.empty()) continue;
    if (head.empty()) {
      head = std::move(words);
      continue;
    }
    CandidateNode node;
    node.id = NodeId{q.nodes.size() + 1};
    node.name = words[0][0];
    for (size_t i = 1; i < words.size(); ++i) RETURN_IF_ERROR(read_node_word(words[i], &node));
    q.nodes.push_back(std::move(node));
  }
  if (head.empty())
    return fail(ErrorCode::invalid_argument, "Cannot parse the placement record: the record is empty");
  const auto cause = std::find_if(std::begin(causes), std::end(causes),
                                  [&](const auto& c) { return c.second == head[0][0]; });
  if (cause == std::end(causes))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot parse the placement record: unknown cause '{}'", head[0][0]));
  q.cause = cause->first;
  const auto ids = [&](const Word& word) -> Result<std::vector<NodeId>> {
    std::vector<NodeId> out;
    for (size_t i = 1; i < word.size(); ++i) {
      auto node =
          std::find_if(q.nodes.begin(), q.nodes.end(), [&](const auto& n) { return n.name == word[i]; });
      if (node == q.nodes.end())
        return fail(ErrorCode::invalid_argument,
                    fmt::format("Cannot parse the placement record: '{}' names the unknown node '{}'",
                                word[0], word[i]));
      out.push_back(node->id);
    }
    return out;
  };
  for (size_t i = 1; i < head.size(); ++i) {
    const std::string& key = head[i][0];
    if (key == "enforced") {
      q.enforced = true;
      continue;
    }
    HOLDFAST_TRY(std::vector<NodeId> named, ids(head[i]));
    if (key == "prefer") {
      q.preferred = std::move(named);
    } else if (key == "owner" || key == "home") {
      if (!named.empty()) (key == "owner" ? q.owner : q.home) = named.front();
    } else {
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot parse the placement record: unknown group attribute '{}'", key));
    }
  }
  return q;
}

}  // namespace holdfast::core
