// Evaluates the location constraints once, for each node.
#include <algorithm>

#include "base/text/saved_text.h"
#include "model/database/field.h"
#include "ops/pacemaker/cib/rules.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

struct LocationEffect {
  std::vector<int> scores;
  NodeMask named;
  std::set<std::string> probes;  // the attributes whose failure lowers a score

  void add(size_t node, int score) {
    scores[node] = add_scores(scores[node], score);
    named.set(node);
  }
};

class LocationReader {
 public:
  explicit LocationReader(Translation& translation) : t_(translation) {
    for (const Node& node : t_.nodes)
      for (const auto& [name, value] : node.attributes) fixed_attributes_.insert(name);
  }

  void read(const Element& constraint) {
    Entry& entry = t_.report.add(constraint.id(), "location");
    const auto targets = targets_of(constraint, entry);
    if (constraint.id().starts_with("cli-prefer-") && !constraint.get("score").starts_with("-"))
      return entry.differ("The constraint is left over from a manual move.");
    if (std::ranges::none_of(targets, [&](const Members* members) { return matters(*members); })) return;
    // A move without a destination and a deliberate ban get the same id.
    if (constraint.id().starts_with("cli-ban-") || constraint.id().starts_with("cli-standby-"))
      return entry.lose(
          "The ban may be deliberate, or left over from a manual move. To keep it, set PossibleOwners.");
    const std::string& role = constraint.get("role");
    if (!role.empty() && role != "Started" && role != "Slave" && role != "Unpromoted")
      return entry.lose("The constraint applies to a role that Holdfast does not have.");
    if (!constraint.child("lifetime").name.empty())
      return entry.lose("Holdfast has no constraints with a lifetime.");
    const auto effect = effect_of(constraint, entry);
    if (!effect) return entry.lose(effect.error().message);
    if (effect->named.any())
      entry.take(std::ranges::any_of(effect->scores, [](int score) { return score < 0; })
                     ? "Counts towards PossibleOwners."
                     : "Counts towards PreferredOwners and failback.");
    for (const Members* members : targets) apply(*effect, *members, constraint, entry);
  }

 private:
  // The number of hosts that answer a probe.
  enum class Answers : uint8_t { none, one, all };

  bool matters(const Members& members) const {
    return std::ranges::any_of(members.resources,
                               [&](size_t i) { return t_.resources[i].affects_placement(); });
  }

  std::vector<const Members*> targets_of(const Element& constraint, Entry& entry) {
    std::vector<std::string> ids;
    if (!constraint.get("rsc").empty()) ids.push_back(constraint.get("rsc"));
    if (const std::string& pattern = constraint.get("rsc-pattern"); !pattern.empty()) {
      auto matches = ids_matching(t_.cib, pattern, t_.top_level_ids);
      if (matches)
        ids = std::move(*matches);
      else
        entry.lose(matches.error().message);
    }
    for (const Element& set : constraint.children) {
      if (set.name != "resource_set") continue;
      const auto& references = t_.cib.resolve(set).children;
      if (!t_.cib.spend(references.size())) break;
      for (const Element& reference : references)
        if (t_.cib.spend(0, reference.id().size())) ids.push_back(reference.id());
    }
    std::vector<const Members*> targets;
    for (const auto& id : ids) std::ranges::copy(t_.expand(id, entry), std::back_inserter(targets));
    return targets;
  }

  // Only the probe `tested` gets `answers`. All other probes succeed.
  Result<std::optional<int>> evaluate(const Element& rule, const Node& node, const std::string& tested,
                                      Answers answers) {
    return score_of_rule(t_.cib, rule, [&](const std::string& name) -> Result<std::optional<std::string>> {
      if (name == "#uname") return node.name;
      if (name == "#id") return node.id;
      if (name == "#kind") return "cluster";
      if (const auto probe = t_.probes.find(name); probe != t_.probes.end()) {
        used_probes_.insert(name);
        const size_t all = std::max<size_t>(1, probe->second.hosts.size());
        const size_t count = name != tested || answers == Answers::all ? all : static_cast<size_t>(answers);
        return std::to_string(count * static_cast<size_t>(probe->second.multiplier));
      }
      if (!fixed_attributes_.contains(name))
        return fail(
            ErrorCode::unsupported,
            fmt::format("The rule uses the node attribute '{}', whose value is not in the configuration.",
                        excerpt(name)));
      uses_fixed_attribute_ = true;
      const auto value = node.attributes.find(name);
      return value == node.attributes.end() ? std::nullopt : std::optional(value->second);
    });
  }

  Status add_rule(const Element& rule, size_t node, Entry& entry, LocationEffect* effect) {
    used_probes_.clear();
    HOLDFAST_TRY(const auto healthy, evaluate(rule, t_.nodes[node], {}, Answers::all));
    if (healthy) effect->add(node, *healthy);
    for (const std::string& probe : std::set(used_probes_)) {
      HOLDFAST_TRY(const auto failed, evaluate(rule, t_.nodes[node], probe, Answers::none));
      HOLDFAST_TRY(const auto partial, evaluate(rule, t_.nodes[node], probe, Answers::one));
      if (failed.value_or(0) < healthy.value_or(0) || (healthy > 0 && !failed)) effect->probes.insert(probe);
      if (failed.value_or(0) > healthy.value_or(0))
        entry.lose("The rule prefers the nodes whose check fails.");
      if (partial != healthy)
        entry.lose("Holdfast does not count the hosts that answer. One answer is enough.");
    }
    return {};
  }

  Result<LocationEffect> effect_of(const Element& constraint, Entry& entry) {
    const auto needs_nodes = [] {
      return fail(ErrorCode::unsupported, "The CIB lists no nodes. Name all nodes with --nodes.");
    };
    LocationEffect effect{std::vector<int>(t_.nodes.size()), {}, {}};
    if (const std::string& name = constraint.get("node"); !name.empty()) {
      const int score = parse_score(constraint.get("score"));
      if (score < 0 && !t_.knows_all_nodes) return needs_nodes();
      const auto node = std::ranges::find(t_.nodes, name, &Node::name);
      if (node != t_.nodes.end())
        effect.add(static_cast<size_t>(node - t_.nodes.begin()), score);
      else if (score >= 0)
        entry.lose(fmt::format("'{}' is not a cluster node.", excerpt(name)));
    }
    uses_fixed_attribute_ = false;
    for (const Element& child : constraint.children) {
      if (child.name != "rule") continue;
      if (!t_.knows_all_nodes) return needs_nodes();
      const Element& rule = t_.cib.resolve(child);
      if (is_in(rule.get("role"), core::Names{"Master", "Promoted"})) continue;
      for (size_t node = 0; node < t_.nodes.size(); ++node)
        RETURN_IF_ERROR(add_rule(rule, node, entry, &effect));
    }
    if (uses_fixed_attribute_) entry.differ("The node attributes are evaluated once, during this import.");
    return effect;
  }

  void apply(const LocationEffect& effect, const Members& members, const Element& constraint, Entry& entry) {
    if (!matters(members)) return;
    for (const size_t i : members.resources) {
      if (!t_.cib.spend(1 + effect.probes.size(), t_.nodes.size())) return;
      Resource& resource = t_.resources[i];
      resource.named |= effect.named;
      if (constraint.get("resource-discovery") == "exclusive") resource.exclusive |= effect.named;
      // The score of a group counts once.
      if (members.colocated && i != members.resources.front()) continue;
      for (size_t node = 0; node < t_.nodes.size(); ++node)
        resource.scores[node] = add_scores(resource.scores[node], effect.scores[node]);
      for (const auto& probe : effect.probes)
        if (t_.cib.spend(0, probe.size())) resource.probes[probe].insert(&entry);
    }
  }

  Translation& t_;
  std::set<std::string> fixed_attributes_;
  std::set<std::string> used_probes_;
  bool uses_fixed_attribute_ = false;
};

}  // namespace

void read_locations(Translation& t) {
  for (Resource& resource : t.resources) resource.scores.resize(t.nodes.size());
  LocationReader reader(t);
  for (const Element& constraint : t.cib.section("constraints").children)
    if (constraint.name == "rsc_location") reader.read(constraint);
}

}  // namespace holdfast::pacemaker
