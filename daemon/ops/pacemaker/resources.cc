// Reads the primitives, groups, clones, templates and tags.
#include <algorithm>

#include "base/text/saved_text.h"
#include "model/database/field.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

constexpr const char* rules_are_ignored = "The values that depend on a rule are ignored.";

// The values that a group or clone passes to its members.
struct Inherited {
  Values parameters, meta;
  const Element* container = nullptr;
  Entry* clone = nullptr;
  std::string refusal;
};

// Old configurations have meta-attributes among the parameters.
void move_old_meta_attributes(Values* parameters, Values* meta) {
  const core::Names names{"target-role",
                          "is-managed",
                          "resource-stickiness",
                          "migration-threshold",
                          "failure-timeout",
                          "multiple-active",
                          "allow-migrate",
                          "clone-max",
                          "clone-node-max",
                          "globally-unique",
                          "resource-failure-stickiness"};
  std::erase_if(*parameters, [&](const auto& parameter) {
    const std::string name = modern_name(parameter.first);
    if (is_in(name, names)) meta->try_emplace(name, parameter.second);
    return is_in(name, names);
  });
}

void read_own_values(Cib& cib, const Element& element, Entry& entry, Values* parameters, Values* meta) {
  if (!cib.add_values(element, "instance_attributes", parameters)) entry.lose(rules_are_ignored);
  if (!cib.add_values(element, "meta_attributes", meta)) entry.lose(rules_are_ignored);
  move_old_meta_attributes(parameters, meta);
}

void read_operations(Translation& t, const Element& primitive, Resource& resource) {
  for (const Element& op : t.cib.resolve(primitive.child("operations")).children) {
    if (!t.cib.spend(1 + op.attributes.size())) return;
    Values values, parameters;
    for (const auto& [name, value] : op.attributes)
      if (t.cib.spend(0, name.size() + value.size())) values.emplace(modern_name(name), value);
    read_own_values(t.cib, op, *resource.entry, &parameters, &values);
    if (auto level = parameters.extract("OCF_CHECK_LEVEL")) values.insert(std::move(level));
    if (!parameters.empty()) resource.entry->lose("The parameters of a single operation are ignored.");
    t.cib.inherit(t.operation_defaults, &values);
    if (!parse_boolean(value_of(values, "enabled"), true)) continue;
    const std::string role = value_of(values, "role");
    if (role == "Stopped")
      resource.entry->lose("Holdfast does not check a resource on the nodes where it is stopped.");
    else if (role != "Master" &&
             role != "Promoted")  // pcs adds these, but only a promotable clone runs them.
      resource.operations.push_back({op.get("name"), std::move(values)});
  }
}

size_t read_primitive(Translation& t, const Element& element, const Inherited& inherited) {
  const size_t index = t.resources.size();
  Resource& resource = t.resources.emplace_back();
  resource.id = element.id();
  resource.name = t.resource_names.take(resource.id);
  resource.entry = &t.report.add(resource.id, "resource");
  resource.entry->concern(index);
  resource.description = element.get("description");
  resource.container = inherited.container;
  resource.clone = inherited.clone;
  if (!inherited.refusal.empty()) resource.refuse(inherited.refusal);

  const std::string& template_id = element.get("template");
  const Element* shared = template_id.empty() ? nullptr : t.cib.find("template", template_id);
  const Element& definition = shared != nullptr ? *shared : element;
  resource.standard = definition.get("class");
  resource.provider = definition.get("provider");
  resource.agent = definition.get("type");
  t.cib.spend(1, resource.standard.size() + resource.provider.size() + resource.agent.size());
  if (t.cib.is_exhausted()) resource.standard = resource.provider = resource.agent = std::string();
  for (const Element* source : {&element, shared}) {
    if (source == nullptr || t.cib.is_exhausted()) continue;
    read_own_values(t.cib, *source, *resource.entry, &resource.parameters, &resource.meta);
    read_operations(t, *source, resource);
  }
  if (shared != nullptr) {
    t.collections[template_id].push_back(resource.id);
    Entry& entry = t.report.add(template_id, "template");
    entry.take("The values are copied to the resources that use the template.");
    entry.concern(index);
  }
  t.cib.inherit(inherited.parameters, &resource.parameters);
  t.cib.inherit(inherited.meta, &resource.meta);
  t.cib.inherit(t.resource_defaults, &resource.meta);
  resource.is_disabled = same_letters(value_of(resource.meta, "target-role"), "Stopped");
  if (resource.meta.contains("remote-node"))
    resource.refuse("Holdfast has no guest nodes: every node is a full member of the cluster.");
  return index;
}

std::string container_refusal(const Element& element, const Values& meta) {
  if (element.name == "bundle")
    return "Holdfast has no bundles: run the container as a systemd unit instead.";
  if (element.name == "group") return {};
  if (element.name == "master" || parse_boolean(value_of(meta, "promotable"), false))
    return "Holdfast has no promotable clones: run one instance on a shared disk instead.";
  if (parse_boolean(value_of(meta, "globally-unique"), false) ||
      parse_score(value_of(meta, "clone-node-max")) > 1)
    return "Holdfast has no unique clones: a parallel group runs one identical instance on each node.";
  return {};
}

// Adds the order and the colocation that a Pacemaker group implies.
void link_members(Translation& t, const Members& members, Entry& entry) {
  for (size_t i = 1; i < members.resources.size(); ++i) {
    const size_t member = members.resources[i];
    const size_t before = members.resources[i - 1];
    if (members.colocated) t.links.push_back({Link::Kind::same_group, member, before, &entry});
    if (members.ordered) t.links.push_back({Link::Kind::after, member, before, &entry});
    if (members.colocated) t.resources[member].predecessor = before;
  }
}

bool is_resource(const Element& element) {
  return is_in(element.name, core::Names{"primitive", "group", "clone", "master", "bundle"});
}

// NOLINTNEXTLINE(misc-no-recursion): parse_xml() limits the depth
const Members& read_resource(Translation& t, const Element& element, const Inherited& outer) {
  Members& members = t.members[element.id()];
  if (element.name == "primitive") {
    members.resources = {read_primitive(t, element, outer)};
    return members;
  }
  const bool is_group = element.name == "group";
  Entry& entry = t.report.add(element.id(), element.name == "master" ? "clone" : element.name);
  Inherited inner{{}, {}, &element, is_group ? outer.clone : &entry, outer.refusal};
  read_own_values(t.cib, element, entry, &inner.parameters, &inner.meta);
  if (is_group) {
    members.ordered = parse_boolean(value_of(inner.meta, "ordered"), true);
    members.colocated = outer.clone != nullptr || parse_boolean(value_of(inner.meta, "collocated"), true);
    inner.meta.erase("ordered");
  }
  t.cib.inherit(outer.parameters, &inner.parameters);
  t.cib.inherit(outer.meta, &inner.meta);
  Values effective = inner.meta;
  t.cib.inherit(t.resource_defaults, &effective);
  if (inner.refusal.empty()) inner.refusal = container_refusal(element, effective);
  if (!inner.refusal.empty()) entry.refuse(inner.refusal);
  for (const Element& child : element.children) {
    if (!is_resource(child)) continue;
    const Members& nested = read_resource(t, child, inner);
    members.resources.insert(members.resources.end(), nested.resources.begin(), nested.resources.end());
    if (!is_group) members.ordered = nested.ordered;
  }
  // A bundle needs no primitive. The placeholder makes its constraints count as lost.
  if (members.resources.empty() && entry.is_refused()) {
    members.resources = {t.resources.size()};
    Resource& placeholder = t.resources.emplace_back();
    placeholder.entry = &entry;
    placeholder.fate = Resource::Fate::refused;
  }
  for (const size_t member : members.resources) entry.concern(member);
  // The colocations of a group use the attribute of the group, and the import uses that of its first member.
  const auto is_critical = [](const Values& meta) { return parse_boolean(value_of(meta, "critical"), true); };
  if (!members.resources.empty() && !is_critical(effective) &&
      is_critical(t.resources[members.resources.front()].meta))
    entry.lose("The meta-attribute critical=false is ignored, because the first member overrides it.");
  if (is_group) t.ties.push_back(&entry);
  if (is_group) link_members(t, members, entry);
  return members;
}

}  // namespace

std::vector<const Members*> Translation::expand(const std::string& id, Entry& constraint) {
  const auto collection = collections.find(id);
  const std::vector<std::string> single{id};
  std::vector<const Members*> result;
  for (const auto& name : collection == collections.end() ? single : collection->second) {
    const auto found = members.find(name);
    if (!cib.spend(1 + (found == members.end() ? 0 : found->second.resources.size()), name.size())) return {};
    if (found == members.end()) {
      constraint.lose(fmt::format("'{}' is not a resource.", excerpt(name)));
    } else if (!found->second.resources.empty()) {
      result.push_back(&found->second);
      for (const size_t member : found->second.resources) constraint.concern(member);
    }
  }
  return result;
}

void read_resources(Translation& t) {
  for (const Element& element : t.cib.section("resources").children) {
    if (element.name == "template") {
      t.report.add(element.id(), "template");
      t.collections.try_emplace(element.id());
    } else if (is_resource(element)) {
      t.top_level_ids.push_back(element.id());
      read_resource(t, element, {});
    } else {
      t.report.add(element.id(), "resource")
          .refuse("This release of Holdfast does not know this kind of resource.");
    }
  }
  for (const Element& tag : t.cib.section("tags").children) {
    t.report.add(tag.id(), "tag")
        .differ("Holdfast has no tags. A constraint on the tag applies to each of its resources.");
    auto& ids = t.collections[tag.id()];
    for (const Element& reference : tag.children) ids.push_back(reference.id());
  }
}

}  // namespace holdfast::pacemaker
