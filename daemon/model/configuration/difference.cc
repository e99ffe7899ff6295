#include <algorithm>
#include <set>

#include "model/configuration/configuration.h"
#include "model/properties/address_notation.h"
#include "model/properties/api_property.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/relations/dependency_graph.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

using C = api::Command;
using Objects = std::map<std::string, Settings>;

const Value* find(const Settings& settings, std::string_view name) {
  auto it = settings.find(name);
  return it == settings.end() ? nullptr : &it->second;
}
std::string text(const Settings& settings, std::string_view name) {
  const Value* value = find(settings, name);
  return value ? display(*value) : std::string();
}
std::vector<std::string> items(const Settings& settings, std::string_view name) {
  const Value* value = find(settings, name);
  if (!value || !value->has_list()) return {};
  return {value->list().items().begin(), value->list().items().end()};
}

api::Command command(C::Verb verb, const std::string& object, bool force = false) {
  api::Command out;
  out.set_verb(verb);
  out.set_object(object);
  out.set_force(force);
  return out;
}

void give(api::Command& command, std::string_view name, const Value& value) {
  add_api_property(name, value, command.mutable_properties());
}

// An empty list is equivalent to an absent value.
bool says_nothing(const Value* value) {
  return !value || (value->has_list() && value->list().items().empty());
}
bool same(const Value* a, const Value* b) {
  if (says_nothing(a) || says_nothing(b)) return says_nothing(a) && says_nothing(b);
  return same_value(*a, *b);
}

bool contains(Names names, std::string_view name) {
  return is_in(name, names);
}

// Appends `set` to `out` if properties other than `skip` differ.
void change(api::Command set, const Settings& from, const Settings& to, Names skip,
            std::vector<api::Command>* out) {
  for (const auto& [name, wanted] : to) {
    // A secret that the export omitted keeps its value.
    const Value* now = find(from, name);
    const Value value = now == nullptr ? wanted : with_hidden_of(*now, wanted);
    if (!contains(skip, name) && !same(now, &value)) give(set, name, value);
  }
  for (const auto& [name, value] : from)
    if (!contains(skip, name) && !says_nothing(&value) && !find(to, name)) {
      auto* p = set.add_properties();
      p->set_name(name);
      p->set_unset(true);
    }
  if (!set.properties().empty()) out->push_back(std::move(set));
}

// Gives each address the form in which it is stored, so that a second apply finds no difference. The cluster
// reports invalid values later.
Configuration with_normal_addresses(Configuration configuration) {
  for (auto& [resource, settings] : configuration.resources) {
    if (text(settings, resource::Type) != ip_address::type_name) continue;
    AddressProperties written;
    for (const auto& [name, value] : settings) written[name] = display(value);
    const auto normal = normalize_address(written);
    if (!normal) continue;
    std::erase_if(settings, [&](const auto& setting) { return !normal->contains(setting.first); });
    for (const auto& [name, value] : *normal)
      if (written[name] != value) settings[name] = text_value(value);
  }
  return configuration;
}

class Difference {
 public:
  Difference(const Configuration& from, const Configuration& to) : from_(from), to_(to) {
    for (const auto& [name, settings] : from.resources)
      if (!stays(name)) gone_.insert(name);
  }

  std::vector<api::Command> run() {
    delete_resources();
    change(command(C::CLUSTER_SET, ""), from_.cluster, to_.cluster, {}, &out_);
    for (const auto& [name, settings] : to_.types)
      change(command(C::RESOURCE_TYPE_SET, name, true), settings_of(from_.types, name), settings, {}, &out_);
    for (const auto& [name, settings] : from_.types)
      if (!to_.types.count(name)) change(command(C::RESOURCE_TYPE_SET, name, true), settings, {}, {}, &out_);
    // Parallel changes only in an empty group, and resources move only between groups that are not parallel.
    create_groups();
    set_groups(false);
    move_resources();
    set_groups(true);
    for (const auto& [name, settings] : from_.groups)
      if (!to_.groups.count(name)) out_.push_back(command(C::GROUP_DELETE, name));
    set_group_dependencies();
    create_resources();
    set_resources();
    return std::move(out_);
  }

 private:
  static bool is_parallel(const Configuration& configuration, const std::string& group) {
    return text(settings_of(configuration.groups, group), group::Parallel) == "1";
  }
  bool stays(const std::string& name) const {
    const auto now = to_.resources.find(name);
    const Settings& before = from_.resources.at(name);
    if (now == to_.resources.end() || text(now->second, resource::Type) != text(before, resource::Type))
      return false;
    const std::string old_group = text(before, resource::Group);
    const std::string new_group = text(now->second, resource::Group);
    // The cluster reports a missing group.
    if (!to_.groups.contains(new_group)) return true;
    const bool parallel = is_parallel(to_, new_group);
    return is_parallel(from_, old_group) == parallel && (!parallel || old_group == new_group);
  }
  static const Settings& settings_of(const Objects& objects, const std::string& name) {
    static const Settings none;
    auto it = objects.find(name);
    return it == objects.end() ? none : it->second;
  }

  void delete_resources() {
    // Remove dependencies on deleted resources first. Their replacements may not exist yet.
    for (const auto& [name, settings] : from_.resources) {
      if (gone_.count(name)) continue;
      auto needs = items(settings, resource::Dependencies);
      const size_t before = needs.size();
      std::erase_if(needs, [&](const std::string& item) {
        const auto names = failover::providers_named({item});
        return std::any_of(names.begin(), names.end(), [&](const auto& n) { return gone_.count(n) != 0; });
      });
      if (needs.size() == before) continue;
      remaining_needs_[name] = needs;
      out_.push_back(command(C::RESOURCE_SET, name));
      give(out_.back(), resource::Dependencies, list_value(needs));
    }
    for (const auto& name : providers_first(from_.resources, gone_, true))
      out_.push_back(command(C::RESOURCE_DELETE, name));
  }

  void create_groups() {
    for (const auto& [name, settings] : to_.groups) {
      if (from_.groups.count(name)) continue;
      auto create = command(C::GROUP_CREATE, name);
      for (const auto& [property, value] : settings)
        if (property != group::Dependencies && !says_nothing(&value)) give(create, property, value);
      out_.push_back(std::move(create));
    }
  }

  void set_groups(bool parallel) {
    for (const auto& [name, settings] : to_.groups)
      if (from_.groups.count(name) && is_parallel(to_, name) == parallel)
        change(command(C::GROUP_SET, name), from_.groups.at(name), settings,
               {group::PersistentState, group::Dependencies}, &out_);
  }

  void move_resources() {
    for (const auto& [name, settings] : from_.resources) {
      if (gone_.count(name)) continue;
      const std::string target = text(to_.resources.at(name), resource::Group);
      if (target == text(settings, resource::Group)) continue;
      out_.push_back(command(C::RESOURCE_MOVE, name, true));
      out_.back().set_target(target);
    }
  }

  void set_resources() {
    for (const auto& [name, settings] : from_.resources) {
      if (gone_.count(name)) continue;
      Settings before = settings;
      if (const auto rest = remaining_needs_.find(name); rest != remaining_needs_.end())
        before[std::string(resource::Dependencies.name)] = list_value(rest->second);
      change(command(C::RESOURCE_SET, name), before, to_.resources.at(name),
             {resource::Group, resource::Type, resource::PersistentState, resource::StartHolds}, &out_);
    }
  }

  void set_group_dependencies() {
    for (const auto& [name, settings] : to_.groups) {
      const Value* wanted = find(settings, group::Dependencies);
      if (same(find(settings_of(from_.groups, name), group::Dependencies), wanted)) continue;
      out_.push_back(command(C::GROUP_SET, name));
      give(out_.back(), group::Dependencies, wanted ? *wanted : list_value({}));
    }
  }

  void create_resources() {
    std::set<std::string> fresh;
    for (const auto& [name, settings] : to_.resources)
      if (!from_.resources.count(name) || gone_.count(name)) fresh.insert(name);
    for (const auto& name : providers_first(to_.resources, fresh, false)) {
      auto create = command(C::RESOURCE_CREATE, name, true);
      for (const auto& [property, value] : to_.resources.at(name))
        if (!says_nothing(&value)) give(create, property, value);
      out_.push_back(std::move(create));
    }
  }

  // Returns `names` in creation order, or in deletion order if `reversed`. The cluster rejects cycles later.
  static std::vector<std::string> providers_first(const Objects& all, const std::set<std::string>& names,
                                                  bool reversed) {
    std::vector<std::string> out;
    std::set<std::string> left = names;
    const std::vector<std::string> sorted(names.begin(), names.end());
    const failover::DependencyGraph graph(sorted, [&](size_t i) {
      return failover::providers_named(items(all.at(sorted[i]), resource::Dependencies));
    });
    for (const size_t i : graph.providers_first) out.push_back(std::move(left.extract(sorted[i]).value()));
    out.insert(out.end(), left.begin(), left.end());
    if (reversed) std::reverse(out.begin(), out.end());
    return out;
  }

  const Configuration& from_;
  const Configuration& to_;
  std::set<std::string> gone_;
  std::map<std::string, std::vector<std::string>> remaining_needs_;  // after the deletions
  std::vector<api::Command> out_;
};

}  // namespace

std::vector<api::Command> difference(const Configuration& from, const Configuration& to) {
  return Difference(from, with_normal_addresses(to)).run();
}

api::Apply changes_between(const Configuration& from, const Configuration& to) {
  api::Apply changes;
  changes.set_complete(true);
  for (auto& step : difference(from, to)) *changes.add_commands() = std::move(step);
  return changes;
}

std::string describe(const api::Command& command) {
  static constexpr struct {
    C::Verb verb;
    const char* what;
  } verbs[] = {{C::CLUSTER_SET, "set the cluster"},        {C::GROUP_CREATE, "create group"},
               {C::GROUP_DELETE, "delete group"},          {C::GROUP_SET, "set group"},
               {C::RESOURCE_CREATE, "create resource"},    {C::RESOURCE_DELETE, "delete resource"},
               {C::RESOURCE_SET, "set resource"},          {C::RESOURCE_MOVE, "move resource"},
               {C::RESOURCE_TYPE_SET, "set resource type"}};
  std::string out = "change";
  for (const auto& entry : verbs)
    if (entry.verb == command.verb()) out = entry.what;
  if (!command.object().empty()) out += " '" + command.object() + "'";
  if (!command.target().empty()) out += " to '" + command.target() + "'";
  const char* separator = ": ";
  for (const auto& p : command.properties()) {
    out += separator + p.name() + "=";
    separator = ", ";
    if (p.unset()) out += "(default)";
    if (!p.is_list()) out += p.value();
    for (int i = 0; i < p.list_size(); ++i) out += (i ? "," : "") + p.list(i);
  }
  return out;
}

}  // namespace holdfast::core
