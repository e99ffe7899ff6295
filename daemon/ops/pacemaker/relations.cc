// Turns the links between different groups into relations. Drops each relation that `apply` would refuse
// (model/schema/relation_rules.cc), and reports its constraint as lost.
#include <algorithm>

#include "model/properties/fields.h"
#include "model/relations/relations.h"
#include "ops/pacemaker/graph.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

namespace property = core::group;

struct Relation {
  std::string_view property;
  size_t from = 0, to = 0;
  Entry* entry = nullptr;
  bool is_lost = false;

  void lose(const std::string& reason) {
    entry->lose(reason);
    is_lost = true;
  }
};

class RelationBuilder {
 public:
  explicit RelationBuilder(Translation& translation) : t_(translation) {}

  void run() {
    for (const Link& link : t_.links)
      linked_.insert({link.kind, t_.resources[link.dependent].group, t_.resources[link.provider].group});
    for (const Link& link : t_.links) add(link);
    break_cycles({property::Requires}, {property::Requires});
    break_cycles({property::Requires, property::Dependencies}, {property::Dependencies});
    break_cycles({property::Requires, property::ApartFrom}, {property::ApartFrom});
    const core::Names placing{property::SameNodeAs, property::ApartFrom, property::PreferApartFrom};
    break_cycles(placing, {property::PreferApartFrom});
    break_cycles(placing, {property::ApartFrom});
    break_cycles(placing, {property::SameNodeAs});
    limit_depth({property::Requires, property::ApartFrom});
    limit_depth(placing);
    check_owners();
    write();
    report_stop_orders();
    set_await_reset();
  }

 private:
  void add(const Link& link) {
    const size_t from = t_.resources[link.dependent].group;
    const size_t to = t_.resources[link.provider].group;
    if (link.kind == Link::Kind::same_group || link.kind == Link::Kind::stop_after_start) return;
    if (t_.groups[from].resources.empty() || t_.groups[to].resources.empty())
      return link.entry->differ("The constraint names a resource that is not imported.");
    if (from == to) return report_within_group(link, t_.groups[from]);
    const std::string_view name = property_for(link, t_.groups[from], t_.groups[to],
                                               linked_.contains({Link::Kind::together, from, to}));
    const bool separates = name == property::ApartFrom || name == property::PreferApartFrom;
    if (separates && separations_.contains({name, to, from})) {
      link.entry->take("Another constraint already keeps these groups apart.");
    } else if (!name.empty()) {
      if (separates) separations_.insert({name, from, to});
      relations_.push_back({name, from, to, link.entry});
    }
    if (!name.empty() && link.dependent != t_.groups[from].resources.front())
      link.entry->differ(fmt::format("The constraint applies to the whole group {}.", t_.groups[from].name));
    // Pacemaker stops a resource whose primary does not run.
    if (name == property::SameNodeAs) relations_.push_back({property::Requires, from, to, link.entry});
    if (link.kind == Link::Kind::together && !name.empty() &&
        !linked_.contains({Link::Kind::after, from, to}))
      link.entry->differ("The dependent group also starts after the other group.");
  }

  static void report_within_group(const Link& link, const Group& group) {
    if (link.kind == Link::Kind::together || link.kind == Link::Kind::prefer_together)
      link.entry->take(fmt::format("The resources are joined in group {}.", group.name));
    else if (link.kind == Link::Kind::apart || link.kind == Link::Kind::prefer_apart)
      link.entry->lose(
          fmt::format("Other constraints or shared storage join the resources in group {}.", group.name));
  }

  // Returns an empty name if no relation fits.
  static std::string_view property_for(const Link& link, const Group& from, const Group& to, bool colocated) {
    Entry& entry = *link.entry;
    if (link.kind == Link::Kind::optionally_after) return property::Dependencies;
    if (link.kind == Link::Kind::after) {
      if (colocated && to.parallel) return property::Requires;
      // Requires would tie the group to the nodes of the instances.
      if (to.parallel ? (from.owners & ~to.owners).any() : from.parallel) {
        entry.lose(fmt::format("Group {} only waits for {} at its start, and keeps running without it.",
                               from.name, to.name));
        return property::Dependencies;
      }
      if (to.parallel) entry.differ("The instance on the same node counts.");
      return property::Requires;
    }
    if (link.kind == Link::Kind::together && to.parallel) return property::Requires;
    if (link.kind == Link::Kind::prefer_together) {
      entry.lose(
          "Holdfast has no optional colocation. Give the groups the same PreferredOwners, or set "
          "SameNodeAs.");
    } else if (from.parallel || to.parallel) {
      entry.lose("A parallel group cannot follow or avoid another group.");
    } else if (link.kind == Link::Kind::together) {
      return property::SameNodeAs;
    } else {
      return link.kind == Link::Kind::apart ? property::ApartFrom.name : property::PreferApartFrom.name;
    }
    return {};
  }

  std::vector<Relation*> select(core::Names properties) {
    std::vector<Relation*> selected;
    for (Relation& relation : relations_)
      if (!relation.is_lost && is_in(relation.property, properties)) selected.push_back(&relation);
    return selected;
  }

  static std::vector<Edge> edges_of(const std::vector<Relation*>& relations) {
    std::vector<Edge> edges;
    edges.reserve(relations.size());
    for (const Relation* relation : relations) edges.push_back({relation->from, relation->to});
    return edges;
  }

  // Returns the relations of each group after those of the groups that it names. There must be no cycle.
  std::vector<Relation*> in_order(core::Names properties) {
    auto relations = select(properties);
    std::vector<size_t> position(t_.groups.size());
    size_t next = 0;
    for (const size_t group : providers_first(t_.groups.size(), edges_of(relations)))
      position[group] = next++;
    std::ranges::stable_sort(relations, [&](const Relation* a, const Relation* b) {
      return position[a->from] < position[b->from];
    });
    return relations;
  }

  void break_cycles(core::Names properties, core::Names removable) {
    const auto relations = select(properties);
    const auto in_cycle = edges_in_cycles(t_.groups.size(), edges_of(relations));
    for (size_t i = 0; i < relations.size(); ++i)
      if (in_cycle[i] && is_in(relations[i]->property, removable))
        relations[i]->lose("The relations between the groups would form a cycle.");
  }

  void limit_depth(core::Names properties) {
    std::vector<size_t> depth(t_.groups.size());
    for (Relation* relation : in_order(properties)) {
      if (depth[relation->to] == core::failover::relation_depth_max)
        relation->lose(
            fmt::format("A chain can have at most {} relations.", core::failover::relation_depth_max));
      else
        depth[relation->from] = std::max(depth[relation->from], depth[relation->to] + 1);
    }
  }

  void check_owners() {
    // Without a list of nodes there are no bans, but the named nodes may not be all nodes.
    const bool opt_in = !parse_boolean(value_of(t_.properties, "symmetric-cluster"), true);
    std::vector<NodeMask> usable;
    std::vector<size_t> leaders;
    for (const Group& group : t_.groups) {
      usable.push_back(t_.knows_all_nodes || (opt_in && group.owners.any()) ? group.owners : ~NodeMask());
      leaders.push_back(leaders.size());
    }
    const auto narrow = [](Relation* relation, NodeMask* nodes, NodeMask others) {
      if ((*nodes & others).none()) return relation->lose("The groups have no possible owner in common.");
      *nodes &= others;
    };
    for (Relation* relation : in_order({property::Requires}))
      if (t_.groups[relation->to].parallel) narrow(relation, &usable[relation->from], usable[relation->to]);
    std::map<size_t, size_t> followed;
    for (Relation* relation : in_order({property::SameNodeAs})) {
      if (const auto known = followed.find(relation->from); known != followed.end()) {
        if (known->second != relation->to) relation->lose("A group can follow only one other group.");
        continue;
      }
      narrow(relation, &usable[leaders[relation->to]], usable[relation->from]);
      if (relation->is_lost) continue;
      followed.emplace(relation->from, relation->to);
      leaders[relation->from] = leaders[relation->to];
    }
    for (Relation* relation : select({property::ApartFrom, property::PreferApartFrom})) {
      if (followed.contains(relation->from))
        relation->lose("A group that follows another group cannot also avoid a group.");
      else if (relation->property == property::ApartFrom &&
               (usable[relation->from] | usable[leaders[relation->to]]).count() == 1)
        relation->lose("The groups must run apart, but have only one possible owner.");
    }
  }

  void write() {
    std::map<std::pair<size_t, std::string_view>, std::set<std::string>> values;
    for (const Relation& relation : relations_)
      if (!relation.is_lost) values[{relation.from, relation.property}].insert(t_.groups[relation.to].name);
    for (const auto& [key, names] : values) {
      Settings& settings = t_.groups[key.first].settings;
      if (key.second == property::SameNodeAs)
        settings.set(key.second, *names.begin());
      else
        settings.set_list(key.second, {names.begin(), names.end()});
    }
    for (Relation& relation : relations_) {
      Group& from = t_.groups[relation.from];
      if (!relation.is_lost && !from.settings.has(relation.property))
        relation.lose("The list of related groups exceeds 64 KiB.");
      if (relation.is_lost) continue;
      from.related.insert(relation.to);
      if (relation.property == property::Requires) t_.groups[relation.to].required_by.insert(relation.from);
      relation.entry->take(fmt::format("Becomes {}={} of group {}.", relation.property,
                                       t_.groups[relation.to].name, from.name));
    }
  }

  // "Start A, then stop B" is part of PreferApartFrom.
  void report_stop_orders() {
    std::set<std::pair<size_t, size_t>> giving_way;
    for (const Relation* relation : select({property::PreferApartFrom}))
      giving_way.insert({relation->from, relation->to});
    for (const Link& link : t_.links) {
      if (link.kind != Link::Kind::stop_after_start) continue;
      const size_t from = t_.resources[link.dependent].group;
      if (giving_way.contains({from, t_.resources[link.provider].group}))
        link.entry->take(fmt::format("PreferApartFrom moves group {} only after the other group is online.",
                                     t_.groups[from].name));
      else
        link.entry->lose("Holdfast orders only starts, and stops in the reverse order.");
    }
  }

  void set_await_reset() {
    if (!t_.has_fencing) return;
    for (const Relation* relation : in_order({property::Requires}))
      if (t_.groups[relation->to].parallel)
        t_.groups[relation->from].has_unguarded_data |= t_.groups[relation->to].has_unguarded_data;
    for (Group& group : t_.groups) {
      if (group.parallel || !group.has_unguarded_data) continue;
      group.settings.set_number(property::AwaitReset, 1);
      t_.resources[group.resources.front()].entry->differ(
          fmt::format("Group {} gets AwaitReset, because no reservation protects its data. Its nodes need an "
                      "armed watchdog.",
                      group.name));
    }
  }

  Translation& t_;
  std::vector<Relation> relations_;
  std::set<std::tuple<Link::Kind, size_t, size_t>> linked_;  // by group
  std::set<std::tuple<std::string_view, size_t, size_t>> separations_;
};

}  // namespace

void set_relations(Translation& t) {
  RelationBuilder(t).run();
}

}  // namespace holdfast::pacemaker
