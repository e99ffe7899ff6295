// Expands the order and colocation constraints into links between two resources.
#include <algorithm>

#include "model/database/field.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

using LinkKind = Link::Kind;

// One side of a simple constraint, or a resource set.
struct ResourceSet {
  std::vector<const Members*> items;
  bool sequential = false;
  std::string action;
  const Element* element = nullptr;  // null for a simple constraint

  // A sequential set meets its neighbours at one end.
  std::vector<const Members*> front() const {
    return sequential && !items.empty() ? std::vector{items.front()} : items;
  }
  std::vector<const Members*> back() const {
    return sequential && !items.empty() ? std::vector{items.back()} : items;
  }
};

class LinkReader {
 public:
  LinkReader(Translation& translation, const Element& constraint, const char* kind)
      : t_(translation), constraint_(constraint), entry_(t_.report.add(constraint.id(), kind)) {}

  void read_colocation() {
    const auto sets = read_sets("rsc", "with-rsc");
    const std::string& attribute = constraint_.get("node-attribute");
    const int score = parse_score(constraint_.get("score"));
    if (score >= 0) t_.ties.push_back(&entry_);
    if (!is_usable(sets)) return;
    if (!attribute.empty() && attribute != "#uname")
      return entry_.lose("Holdfast relates groups only by node, not by a node attribute.");
    if (!parse_boolean(constraint_.get("influence"), true))
      entry_.lose("A failure of the dependent resource can move the other resource.");
    for (size_t i = 0; i < sets.size(); ++i) {
      if (sets[i].sequential) colocate_within(sets[i], score);
      if (i > 0) colocate(sets[i - 1].front(), sets[i].back(), score);
    }
  }

  void read_order() {
    auto sets = read_sets("first", "then");
    t_.ties.push_back(&entry_);
    if (!is_usable(sets)) return;
    if (sets.front().element == nullptr) {
      sets[0].action = constraint_.get("first-action");
      sets[1].action =
          constraint_.get("then-action").empty() ? sets[0].action : constraint_.get("then-action");
    }
    for (size_t i = 0; i < sets.size(); ++i) {
      const ResourceSet& set = sets[i];
      for (size_t k = 1; set.sequential && k < set.items.size(); ++k)
        order({set.items[k - 1]}, set.action, {set.items[k]}, set.action, *set.element);
      if (i == 0) continue;
      const ResourceSet& first = sets[i - 1];
      if (first.element != nullptr && first.items.size() > 1 &&
          !parse_boolean(first.element->get("require-all"), true))
        entry_.lose("The later resources wait for all resources of the set, despite require-all=false.");
      order(first.back(), first.action, set.front(), set.action, constraint_);
    }
  }

  void read_unsupported(const char* reason) {
    read_sets("rsc", "rsc");
    entry_.refuse(reason);
  }

 private:
  std::vector<ResourceSet> read_sets(const char* first, const char* second) {
    std::vector<ResourceSet> sets;
    for (const Element& child : constraint_.children) {
      if (child.name != "resource_set") continue;
      const Element& element = t_.cib.resolve(child);
      if (!t_.cib.spend(1 + element.children.size(), element.get("action").size())) break;
      sets.push_back({{}, parse_boolean(element.get("sequential"), true), element.get("action"), &element});
      for (const Element& reference : element.children)
        std::ranges::copy(t_.expand(reference.id(), entry_), std::back_inserter(sets.back().items));
    }
    if (sets.empty())
      for (const char* side : {first, second})
        sets.push_back({t_.expand(constraint_.get(side), entry_), false, {}, nullptr});
    return sets;
  }

  bool is_usable(const std::vector<ResourceSet>& sets) {
    const auto is_other_role = [](const std::string& role) {
      return is_in(role, core::Names{"Master", "Promoted", "Stopped"});
    };
    if (!constraint_.child("lifetime").name.empty()) {
      entry_.lose("Holdfast has no constraints with a lifetime.");
      return false;
    }
    if (is_other_role(constraint_.get("rsc-role")) || is_other_role(constraint_.get("with-rsc-role")) ||
        std::ranges::any_of(sets, [&](const auto& set) {
          return set.element != nullptr && is_other_role(set.element->get("role"));
        })) {
      entry_.lose("The constraint applies to a role that Holdfast does not have.");
      return false;
    }
    return true;
  }

  enum class End : uint8_t { first, last };

  // Returns the resources at one end of each item, or all its resources if they are independent.
  std::vector<size_t> ends(const std::vector<const Members*>& items, End end, bool Members::*chained) {
    std::vector<size_t> result;
    for (const Members* members : items) {
      if (!t_.cib.spend(members->resources.size())) return {};
      std::vector<size_t> usable;
      std::ranges::copy_if(members->resources, std::back_inserter(usable),
                           [&](size_t i) { return t_.resources[i].affects_placement(); });
      if (usable.empty()) {
        if (std::ranges::any_of(members->resources,
                                [&](size_t i) { return t_.resources[i].fate == Resource::Fate::refused; }))
          entry_.lose("The constraint names a refused resource.");
        else
          entry_.differ("The constraint names a resource that Holdfast does not need.");
      } else if (members->*chained) {
        result.push_back(end == End::first ? usable.front() : usable.back());
      } else {
        result.insert(result.end(), usable.begin(), usable.end());
      }
    }
    return result;
  }

  void add(LinkKind kind, const std::vector<size_t>& dependents, const std::vector<size_t>& providers) {
    constexpr size_t steps_per_link = 8;
    if (!t_.cib.spend(dependents.size() * providers.size() * steps_per_link)) return;
    const bool is_one_way = !parse_boolean(constraint_.get("symmetrical"), true);
    for (const size_t dependent : dependents)
      for (const size_t provider : providers)
        t_.links.push_back({kind, dependent, provider, &entry_, is_one_way});
  }

  void colocate(const std::vector<const Members*>& dependents, const std::vector<const Members*>& primaries,
                int score) {
    if (score == 0) return;
    LinkKind kind = score > 0 ? LinkKind::prefer_together : LinkKind::prefer_apart;
    if (score == infinity) kind = LinkKind::together;
    if (score == -infinity) kind = LinkKind::apart;
    const auto first = ends(dependents, End::first, &Members::colocated);
    // A mandatory colocation with a group needs all its members.
    add(kind, first,
        ends(primaries, kind == LinkKind::together ? End::last : End::first, &Members::colocated));
  }

  void colocate_within(const ResourceSet& set, int score) {
    if (!set.element->get("score").empty()) score = parse_score(set.element->get("score"));
    const auto& items = set.items;
    for (auto item = items.begin(); item != items.end() && !t_.cib.is_exhausted(); ++item) {
      if (item == items.begin()) continue;
      if (score < 0)
        colocate({*item}, {items.begin(), item}, score);
      else if (set.element->get("ordering") == "listed")
        colocate({item[-1]}, {*item}, score);
      else
        colocate({*item}, {item[-1]}, score);
    }
  }

  // Old schemas have a score instead of a kind.
  std::string kind_of(const Element& source) const {
    for (const Element* element : {&source, &constraint_}) {
      if (!element->get("kind").empty()) return element->get("kind");
      if (!element->get("score").empty())
        return parse_score(element->get("score")) == 0 ? "Optional" : "Mandatory";
    }
    return "Mandatory";
  }

  void order(const std::vector<const Members*>& first, const std::string& first_action,
             const std::vector<const Members*>& then, const std::string& then_action, const Element& source) {
    const auto starts = [](const std::string& action) { return action.empty() || action == "start"; };
    const bool symmetrical = parse_boolean(constraint_.get("symmetrical"), true);
    const std::string kind = kind_of(source);
    // Stopping A before B is the same as starting B before A.
    const bool reversed = first_action == "stop" && then_action == "stop" && symmetrical;
    const auto providers = ends(reversed ? then : first, End::last, &Members::ordered);
    const auto dependents = ends(reversed ? first : then, End::first, &Members::ordered);
    if (providers.empty() || dependents.empty()) return;
    if (kind == "Serialize") {
      entry_.lose("Holdfast does not serialize the starts and stops of independent resources.");
    } else if (reversed || (starts(first_action) && starts(then_action))) {
      if (!symmetrical && kind != "Optional")
        entry_.differ("The resources also stop in the reverse order, despite symmetrical=false.");
      add(kind == "Optional" ? LinkKind::optionally_after : LinkKind::after, dependents, providers);
    } else if (starts(first_action) && then_action == "stop") {
      add(LinkKind::stop_after_start, dependents, providers);
    } else {
      entry_.lose("Holdfast orders only starts, and stops in the reverse order.");
    }
  }

  Translation& t_;
  const Element& constraint_;
  Entry& entry_;
};

}  // namespace

void read_links(Translation& t) {
  for (const Element& constraint : t.cib.section("constraints").children) {
    if (constraint.name == "rsc_colocation")
      LinkReader(t, constraint, "colocation").read_colocation();
    else if (constraint.name == "rsc_order")
      LinkReader(t, constraint, "order").read_order();
    else if (constraint.name == "rsc_ticket")
      LinkReader(t, constraint, "ticket")
          .read_unsupported("Holdfast has no tickets: a cluster is one site with a shared disk.");
    else if (constraint.name != "rsc_location")
      LinkReader(t, constraint, "constraint")
          .read_unsupported("This release of Holdfast does not know this kind of constraint.");
  }
}

}  // namespace holdfast::pacemaker
