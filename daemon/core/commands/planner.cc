#include "core/commands/planner.h"

#include "base/text/utf8.h"
#include "model/configuration/deleted_objects.h"
#include "model/configuration/expected.h"
#include "model/properties/fields.h"
#include "model/properties/secret_text.h"
#include "model/properties/secrets.h"
#include "model/state/nodes.h"
#include "model/time/local_time.h"

namespace holdfast::core {

PropertyInput input_of(const api::Property& p) {
  return {p.value(), {p.list().begin(), p.list().end()}, p.is_list()};
}

std::vector<std::string> items_of(const api::Property& p) {
  if (p.is_list()) return {p.list().begin(), p.list().end()};
  return split_list(p.value());
}

Planner::Planner(const Tree& tree, const api::Command& command, const CommandContext& context,
                 ObjectLookup& lookup)
    : tree_(tree), command_(command), context_(context), lookup_(lookup), object_(command.object()) {}

Result<CommandPlan> Planner::plan() {
  std::set<std::string> seen;
  for (const auto& p : command_.properties())
    if (!seen.insert(p.name()).second)
      return refuse(ErrorCode::invalid_argument, fmt::format("'{}' is given twice", p.name()));
  using C = api::Command;
  static constexpr struct {
    C::Verb verb;
    Status (Planner::*plan)();
  } verbs[] = {
      {C::CLUSTER_SET, &Planner::cluster_set},
      {C::CLUSTER_MAINTENANCE, &Planner::cluster_maintenance},
      {C::CLUSTER_SHUTDOWN, &Planner::cluster_shutdown},
      {C::CLUSTER_UPGRADE, &Planner::cluster_upgrade},
      {C::CLUSTER_CONFIRM, &Planner::cluster_confirm},
      {C::QUORUM_MOVE, &Planner::quorum_move},
      {C::QUORUM_REPLACE, &Planner::quorum_replace},
      {C::QUORUM_SET, &Planner::quorum_set},
      {C::NODE_ADD, &Planner::node_add},
      {C::NODE_PAUSE, &Planner::node_pause},
      {C::NODE_RESUME, &Planner::node_resume},
      {C::NODE_STOP, &Planner::node_stop},
      {C::NODE_EVICT, &Planner::node_evict},
      {C::NODE_MAINTENANCE, &Planner::node_maintenance},
      {C::NODE_CONFIRM_OFF, &Planner::node_confirm_off},
      {C::NETWORK_ADD, &Planner::network_add},
      {C::NETWORK_SET, &Planner::network_set},
      {C::NETWORK_REMOVE, &Planner::network_remove},
      {C::GROUP_CREATE, &Planner::group_create},
      {C::GROUP_DELETE, &Planner::group_delete},
      {C::GROUP_SET, &Planner::group_set},
      {C::GROUP_ONLINE, &Planner::group_online},
      {C::GROUP_OFFLINE, &Planner::group_offline},
      {C::GROUP_MOVE, &Planner::group_move},
      {C::RESOURCE_CREATE, &Planner::resource_create},
      {C::RESOURCE_DELETE, &Planner::resource_delete},
      {C::RESOURCE_SET, &Planner::resource_set},
      {C::RESOURCE_ONLINE, &Planner::resource_online},
      {C::RESOURCE_OFFLINE, &Planner::resource_offline},
      {C::RESOURCE_MOVE, &Planner::resource_move},
      {C::RESOURCE_FAIL, &Planner::resource_fail},
      {C::RESOURCE_RESTART, &Planner::resource_restart},
      {C::GROUP_RESTART, &Planner::group_restart},
      {C::RESOURCE_FEEDBACK, &Planner::resource_feedback},
      {C::RESOURCE_RESTORE, &Planner::resource_restore},
      {C::RESOURCE_TYPE_SET, &Planner::resource_type_set},
  };
  for (const auto& entry : verbs) {
    if (entry.verb != command_.verb()) continue;
    RETURN_IF_ERROR(plan_with_relations(entry.plan));
    excuse_new_resources();
    if (!plan_.stopped.empty() && !is_repeated_)
      add_remark(fmt::format("this also stops the groups {}", quoted_list(plan_.stopped)));
    if (edit_.empty()) edit_ = Edit();  // An empty plan needs no preconditions.
    plan_.transaction.MergeFrom(edit_.done());
    plan_.cause =
        fmt::format("{}, asked by {}", describe(), context_.who.empty() ? "an unknown client" : context_.who);
    return std::move(plan_);
  }
  return fail(ErrorCode::unsupported,
              fmt::format("Cannot run command {}: this release of holdfastd does not support it",
                          static_cast<int>(command_.verb())),
              0, "Upgrade and restart holdfastd");
}

std::string Planner::describe() const {
  std::string name = " '" + object_ + "'", target = " to '" + command_.target() + "'";
  using C = api::Command;
  switch (command_.verb()) {
    case C::CLUSTER_SET:
      return "set properties of the cluster";
    case C::CLUSTER_MAINTENANCE:
      return object_.empty() ? "set maintenance of the cluster" : "set maintenance of" + name;
    case C::CLUSTER_SHUTDOWN:
      return "shut the cluster down";
    case C::CLUSTER_UPGRADE:
      return "raise the functional level of the cluster";
    case C::CLUSTER_CONFIRM:
      return "confirm the last change";
    case C::QUORUM_MOVE:
      return "move the quorum" + target;
    case C::QUORUM_SET:
      return "change the witnesses";
    case C::QUORUM_REPLACE:
      return fmt::format("move the quorum to device '{}'", command_.target());
    case C::NODE_ADD:
      return "add node" + name;
    case C::NODE_PAUSE:
      return "pause node" + name;
    case C::NODE_RESUME:
      return "resume node" + name;
    case C::NODE_STOP:
      return "stop node" + name;
    case C::NODE_EVICT:
      return "evict node" + name;
    case C::NODE_MAINTENANCE:
      return fmt::format("set maintenance of node{}", name);
    case C::NODE_CONFIRM_OFF:
      return fmt::format("confirm the power-off of node{}", name);
    case C::NETWORK_ADD:
      return "add network" + name;
    case C::NETWORK_SET:
      return "change addresses on network" + name;
    case C::NETWORK_REMOVE:
      return "remove network" + name;
    case C::GROUP_CREATE:
      return "create group" + name;
    case C::GROUP_DELETE:
      return "delete group" + name;
    case C::GROUP_SET:
      return fmt::format("set properties of group{}", name);
    case C::GROUP_ONLINE:
      return "bring group" + name + " online";
    case C::GROUP_OFFLINE:
      return "take group" + name + " offline";
    case C::GROUP_MOVE:
      return fmt::format("move group{}{}", name, command_.target().empty() ? "" : target);
    case C::RESOURCE_CREATE:
      return "create resource" + name;
    case C::RESOURCE_DELETE:
      return "delete resource" + name;
    case C::RESOURCE_SET:
      return fmt::format("set properties of resource{}", name);
    case C::RESOURCE_ONLINE:
      return "bring resource" + name + " online";
    case C::RESOURCE_OFFLINE:
      return "take resource" + name + " offline";
    case C::RESOURCE_MOVE:
      return fmt::format("move resource{} to group '{}'", name, command_.target());
    case C::RESOURCE_TYPE_SET:
      return fmt::format("set properties of resource type{}", name);
    case C::RESOURCE_RESTORE:
      return fmt::format("restore files of resource{}", name);
    case C::RESOURCE_RESTART:
      return "restart resource" + name;
    case C::GROUP_RESTART:
      return "restart group" + name;
    case C::RESOURCE_FAIL:
      return "fail resource" + name;
    case C::RESOURCE_FEEDBACK:
      return fmt::format("record the feedback of resource{} about node '{}'", name, command_.target());
    default:
      return fmt::format("run command {}", static_cast<int>(command_.verb()));
  }
}

std::unexpected<Error> Planner::refuse(ErrorCode code, std::string why, std::string hint) const {
  return fail(code, without_secrets_in(fmt::format("Cannot {}: {}", describe(), why)), 0, std::move(hint));
}
std::unexpected<Error> Planner::refuse(Error error) const {
  return refuse(error.code, error.message, error.hint);
}

Result<NodeRecord> Planner::need_node(std::string_view name) const {
  if (auto node = find_node(tree_, name)) return *node;
  std::string known;
  for (const auto& node : all_nodes(tree_)) append_item(known, ", ", node.name);
  return refuse(
      ErrorCode::not_found,
      name.empty() ? "no node was specified" : fmt::format("there is no node '{}'", std::string(name)),
      "Use one of these nodes: " + known);
}

Status Planner::need_group(std::string_view name) const {
  if (valid_component(name) && tree_.exists(group_path(name))) return {};
  if (valid_component(name) && tree_.exists(resource_path(name)))
    return refuse(ErrorCode::not_found,
                  fmt::format("there is no group '{}', but a resource has this name", name),
                  fmt::format("Name its group '{}', or see: holdfast resource --help",
                              tree_.get(resource_path(name), resource::Group)));
  auto names = tree_.children("groups");
  std::vector<std::string_view> views(names.begin(), names.end());
  auto near = nearest_name(name, views);
  return refuse(
      ErrorCode::not_found,
      name.empty() ? "no group was specified" : fmt::format("there is no group '{}'", std::string(name)),
      near.empty() ? "List the groups with: holdfast group list"
                   : fmt::format("Did you mean '{}'?", std::string(near)));
}

Status Planner::need_resource(std::string_view name) const {
  if (valid_component(name) && tree_.exists(resource_path(name))) return {};
  auto names = tree_.children("resources");
  std::vector<std::string_view> views(names.begin(), names.end());
  auto near = nearest_name(name, views);
  return refuse(ErrorCode::not_found,
                name.empty() ? "no resource was specified"
                             : fmt::format("there is no resource '{}'", std::string(name)),
                near.empty() ? "List the resources with: holdfast resource list"
                             : fmt::format("Did you mean '{}'?", std::string(near)));
}

Status Planner::check_new_name(std::string_view name, const std::vector<std::string>& taken) const {
  // Release 0.1.0 accepted some characters that a terminal cannot show.
  if (!valid_component(name) || name.size() > object_name_bytes_max ||
      (in_one_line(name) != name && !context_.stored) || name.find_first_of(",|") != std::string_view::npos)
    return refuse(ErrorCode::invalid_argument, "the name is not allowed",
                  "Use 1 to 64 bytes, without '/', ',', '|', control characters or outer spaces");
  for (const auto& other : taken)
    if (same_letters(other, name))
      return refuse(ErrorCode::already_exists, fmt::format("'{}' already exists", other),
                    other == name ? "Choose another name"
                                  : "Choose a name that differs by more than upper and lower case");
  return {};
}

Status Planner::check_new_object_name(const std::string& root) const {
  if (!lookup_.in_batch()) return check_new_name(object_, tree_.children(root));
  return check_new_name(
      object_, tree_.exists(root + "/" + object_) ? std::vector{object_} : std::vector<std::string>{});
}

Status Planner::check_node_names(std::string_view property, const std::vector<std::string>& names) const {
  for (size_t i = 0; i < names.size(); ++i) {
    auto node = find_node(tree_, names[i]);
    if (!node || node->name != names[i])
      return refuse(
          ErrorCode::not_found,
          fmt::format("{} names the unknown node '{}'", std::string(property), names[i]),
          context_.stored
              ? fmt::format("Rename the node with --node {0}=NEW, or omit it with --node {0}=", names[i])
              : "List the nodes with: holdfast node list");
    for (size_t k = 0; k < i; ++k)
      if (names[i] == names[k])
        return refuse(ErrorCode::invalid_argument,
                      fmt::format("{} names '{}' twice", std::string(property), names[i]));
  }
  return {};
}

// Validates the rules that the property table cannot express.
Status Planner::check_meaning(const Property& property, const Value& value) const {
  if (property.name == cluster::TimeZone) {
    if (auto zone = TimeZone::parse(value.text()); !zone) return refuse(zone.error());
  }
  if (property.name == group::FailbackDays) {
    for (const auto& day : value.list().items())
      if (!is_in(day, day_names))
        return refuse(ErrorCode::invalid_argument,
                      fmt::format("FailbackDays names the unknown day '{}'", day),
                      "Use mon, tue, wed, thu, fri, sat or sun");
  }
  return check_fencing_property(property, value);
}

Status Planner::set_property(Scope scope, std::string_view type, const std::string& key,
                             const api::Property& p) {
  // Unsetting a reserved or unknown name is refused like setting it.
  const Property* known = find_property(scope, type, p.name());
  Result<Value> value = p.unset() && known && known->access == PropertyAccess::open
                            ? Value()
                            : parse_property(scope, type, p.name(), input_of(p));
  if (!value) return refuse(value.error());
  if (known != nullptr && known->since > tree_.get("cluster", cluster::FunctionalLevel))
    return refuse(ErrorCode::version,
                  fmt::format("{} needs functional level {}, but the cluster has level {}", p.name(),
                              known->since, tree_.get("cluster", cluster::FunctionalLevel)),
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  if (is_withheld(*value))
    return refuse(
        ErrorCode::invalid_argument,
        fmt::format("the file has no value for {}, because exports by non-administrators omit secrets",
                    p.name()),
        "Add the value to the file, or ask an administrator to export the configuration");
  if (known != nullptr && value->kind_case() != Value::KIND_NOT_SET)
    RETURN_IF_ERROR(check_meaning(*known, *value));
  bool is_parameter = known ? known->scope == Scope::parameter : scope == Scope::resource;
  std::string where = is_parameter ? key + "/Parameters" : key;
  if (p.unset() || value->kind_case() == Value::KIND_NOT_SET) {
    if (known && known->required)
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("{} is required and cannot be removed", p.name()));
    drop(where, p.name());
  } else {
    if (known && known->required && display(*value).empty())
      return refuse(ErrorCode::invalid_argument, fmt::format("{} is required and cannot be empty", p.name()));
    put(where, p.name(), std::move(*value));
    if (const auto old = known ? ignored_by_monitor(tree_, *known) : ""; !old.empty())
      add_remark(fmt::format("Warning: {}. {}", old, old_monitor_remedy));
  }
  return {};
}

Tree::Key Planner::edited(const std::string& key) const {
  Tree::Key out = tree_.key(key);
  for (const auto& change : edit_.done().changes()) {
    if (change.key() != key) continue;
    if (change.kind() == tree::Change::SET_VALUE)
      out.values[change.name()] = change.value();
    else
      out.values.erase(change.name());
  }
  return out;
}

Situation Planner::situation() const {
  return Situation({tree_, context_.members, context_.wall_time_ms, context_.load_of});
}

const api::Property* Planner::given(std::string_view name) const {
  for (const auto& p : command_.properties())
    if (p.name() == name) return &p;
  return nullptr;
}

Result<bool> Planner::flag(std::string_view name, bool fallback) const {
  const api::Property* p = given(name);
  if (!p) return fallback;
  Property boolean;
  boolean.name = name, boolean.kind = PropertyType::boolean, boolean.max = 1;
  auto value = parse_value(boolean, input_of(*p));
  if (!value) return refuse(value.error());
  return value->number() != 0;
}

Status Planner::only_properties(std::initializer_list<std::string_view> allowed) const {
  for (const auto& p : command_.properties()) {
    if (is_in(p.name(), allowed)) continue;
    std::string names;
    for (auto name : allowed) append_item(names, ", ", std::string(name));
    return refuse(ErrorCode::invalid_argument, fmt::format("the command does not accept '{}'", p.name()),
                  names.empty() ? "Remove all properties" : fmt::format("Use only: {}", names));
  }
  return {};
}

void Planner::change_structure() {
  if (structure_changed_) return;
  structure_changed_ = true;
  rely_on("cluster", cluster::Structure);
  edit_.set("cluster", cluster::Structure, tree_.get("cluster", cluster::Structure) + 1);
}

void Planner::rely_on(const std::string& key, std::string_view name) {
  if (const Value* value = tree_.find_value(key, name))
    edit_.require_equal(key, name, *value);
  else
    edit_.require_unset(key, name);
}

void Planner::put(const std::string& key, std::string_view name, Value value) {
  const Value* present = tree_.find_value(key, name);
  if (!present || !same_value(*present, value)) edit_.set(key, name, std::move(value));
}

void Planner::drop(const std::string& key, std::string_view name) {
  if (tree_.find_value(key, name)) edit_.unset(key, name);
}

Result<CommandPlan> plan_command(const Tree& tree, const api::Command& command,
                                 const CommandContext& context) {
  ObjectLookup lookup(tree);
  HOLDFAST_TRY(CommandPlan plan, Planner(tree, command, context, lookup).plan());
  forget_deleted_objects(tree, &plan.transaction);
  return plan;
}

Result<CommandPlan> plan_expected_command(const Tree& tree, const api::Command& command,
                                          const CommandContext& context) {
  RETURN_IF_ERROR(check_expected(tree, command));
  HOLDFAST_TRY(CommandPlan plan, plan_command(tree, command, context));
  plan.transaction.mutable_preconditions()->MergeFrom(command.expected());
  return plan;
}

}  // namespace holdfast::core
