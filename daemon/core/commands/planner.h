// The shared part of all command plans. It is internal to core/commands; see plan.h.
//
// In a batch, a plan leaves the rules that connect objects to check_configuration().
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/commands/object_lookup.h"
#include "core/commands/plan.h"
#include "core/failover/placement/admission.h"
#include "core/failover/takeover/takeovers.h"
#include "model/properties/property.h"
#include "model/schema/objects.h"
#include "model/state/nodes.h"
#include "model/state/supervised.h"

namespace holdfast::core {

using namespace objects;

class Planner {
 public:
  Planner(const Tree& tree, const api::Command& command, const CommandContext& context, ObjectLookup& lookup);
  Result<CommandPlan> plan();

 private:
  // plan_cluster.cc
  Status cluster_set();
  Status cluster_maintenance();
  void retry_after_maintenance(const std::string& group);
  Status cluster_shutdown();
  Status cluster_upgrade();
  Status cluster_confirm();
  Status quorum_move();
  Status quorum_replace();
  Status quorum_set();
  Status check_quorum_device(const std::string& device);
  Status want_witnesses(const std::vector<std::string>& devices);
  // plan_node.cc
  Status node_add();
  Status node_pause();
  Status node_resume();
  Status node_stop();
  Status node_evict();
  void free_group(const std::string& group, NodeId node);
  Status plan_drain(const NodeRecord& node, Departure how);
  Status accept_risk(const std::string& group, const Takeover& takeover);
  std::vector<std::string> places_of(const NodeRecord& node) const;
  void take_former_places(NodeId now);
  void take_former_place(NodeId now, const std::string& place);
  Status forget_in_lists(const NodeRecord& node);
  // plan_network.cc
  using AddressTable = std::map<std::string, std::vector<NodeAddress>>;  // by node name
  Status network_add();
  Status network_set();
  Status network_remove();
  Result<AddressTable> addresses_to_change(bool network_exists) const;
  Status check_all_nodes_up() const;
  Status take_given_addresses(AddressTable* table) const;
  Status check_addresses(const AddressTable& table) const;
  Status store_addresses(const AddressTable& table);
  Result<std::vector<std::string>> new_addresses();
  // plan_maintenance.cc
  Status node_maintenance();
  Status owner_not_in_maintenance(const std::string& group) const;
  // plan_fencing.cc
  Status node_confirm_off();
  Status check_fencing_property(const Property& property, const Value& value) const;
  void forget_fence_settings(const std::string& node);
  void exclude_from_fencing(const std::string& node);
  Status check_no_reset_wait(const std::string& group) const;
  // plan_group.cc
  Status group_create();
  Status group_delete();
  Status group_set();
  Status group_online();
  Status group_offline();
  Status group_move();
  void follow_group(const std::string& resource);
  void keep_chosen_node(const std::string& key);
  bool needs_another_owner(NodeId owner) const;
  void check_failback_window(const std::string& key);
  Status accept_move(const Situation& now, const std::string& group, const NodeRecord& target);
  Status start_move(const std::string& group, const NodeRecord& target);
  // plan_relations.cc
  Status plan_with_relations(Status (Planner::*plan_verb)());
  Status check_parallel_use(const std::string& group) const;
  Status repeat_for_instances(const std::string& group, bool restarts);
  Status set_parallel();
  Status remove_relations_to_group();
  Status check_required_groups();
  // Adds the running groups that stop with `group` to the plan. With `returns`, the command waits for them.
  void note_dependents(const std::string& group, bool returns);
  void note_moves(const Situation& now, const std::map<std::string, NodeId>& destinations);
  void note_displaced(const Situation& now, const std::string& group, NodeId node);
  void excuse_new_resources();
  void await_return(const std::string& group);
  bool note_stopped(const std::string& group, bool returns);
  std::vector<std::string> running_dependents(const std::string& group) const;
  // plan_resource.cc
  Status resource_create();
  Status resource_delete();
  Status ended_everywhere(const std::string& resource) const;
  Status resource_set();
  Status check_claim(const std::string& group, const std::string& type);
  Status check_can_stop(const std::vector<std::string>& resources);
  void add_remark(const std::string& text) { append_item(plan_.remark, "; ", text); }
  void add_warning(std::string text) { plan_.warnings.push_back(std::move(text)); }
  Status resource_online();
  Status choose_survivor(const std::string& disk);  // plan_storage.cc
  Status check_new_device_of_half(const std::string& mirror);
  Status check_keeps_a_copy(const std::string& mirror,
                            const std::vector<std::string>& removed);  // plan_storage.cc
  Status check_storage(const std::string& type);                       // plan_storage.cc
  Status resource_offline();
  Status resource_move();
  Status resource_fail();
  Status resource_feedback();
  Status resource_restore();
  Status refuse_new(const std::string& problem, const std::string& hint);
  Status refuse_unless_forced(const std::string& problem, const std::string& hint);
  Result<std::vector<api::Property>> normalized_properties(const std::string& type);
  Status check_parameters(const std::string& type);
  Status check_address_is_free(const std::string& resource, const std::string& address);
  Status check_disk_is_free(const std::string& resource, const std::string& device);
  Result<api::Property> identified(const api::Property& device) const;
  Status set_disk(const std::string& resource, const std::string& group, const api::Property& given,
                  bool creating);
  Status set_resource_properties(const std::string& resource, const std::string& group,
                                 const std::string& type, bool creating);
  Status set_group_dependencies(const std::vector<std::string>& names);
  Status set_dependencies(const std::string& resource, const std::string& group,
                          const std::vector<std::string>& names);
  Status set_possible_owners(const std::string& resource, const std::string& group,
                             const std::vector<std::string>& names);
  void forget_report(const std::string& resource);
  // Sets the PersistentState of a resource. Without a value, the resource follows its group.
  void want_online(const std::string& resource, std::optional<bool> wanted);
  void override_holds(const std::string& resource);
  uint64_t key_counter(const std::string& resource) const;
  void continue_keys_above(const std::string& resource, const std::string& group, uint64_t counter);
  void say_that_disk_stays_reserved(const std::string& resource);
  void raise_generation_floor(uint64_t counter);
  void request_report_if_starting(const std::string& resource);
  void forget_failure(const std::string& resource);

  // plan_restart.cc
  Status resource_restart();
  Status group_restart();
  Status restart(const std::string& group, const std::vector<std::string>& resources);
  bool start_for_repair(const std::string& group, const std::vector<std::string>& resources);
  void begin_repair(const std::string& group, const std::vector<std::string>& resources);
  void clear_group_failure(const std::string& group);
  Status check_can_start(const std::string& type) const;

  // plan_type.cc
  std::vector<std::string> known_types() const;  // Built-in and registered types.
  Status resource_type_set();

  // planner.cc
  std::unexpected<Error> refuse(ErrorCode code, std::string why, std::string hint = {}) const;
  std::unexpected<Error> refuse(Error error) const;
  Result<NodeRecord> need_node(std::string_view name) const;
  Status need_group(std::string_view name) const;
  Status need_resource(std::string_view name) const;
  Status check_new_name(std::string_view name, const std::vector<std::string>& taken) const;
  Status check_new_object_name(const std::string& root) const;  // `root` is "groups" or "resources".
  Status check_node_names(std::string_view property, const std::vector<std::string>& names) const;
  // Sets or unsets a property at `key`, or a parameter below it.
  Status set_property(Scope scope, std::string_view type, const std::string& key,
                      const api::Property& property);
  Status check_meaning(const Property& property, const Value& value) const;
  Result<bool> flag(std::string_view name, bool fallback) const;  // Reads a boolean property of the command.
  Status only_properties(std::initializer_list<std::string_view> allowed) const;
  Situation situation() const;
  // The values of a key after the changes planned so far.
  Tree::Key edited(const std::string& key) const;
  const api::Property* given(std::string_view name) const;
  // Marks the plan as changing objects or their references.
  void change_structure();
  // Adds the precondition that the value stays unchanged.
  void rely_on(const std::string& key, std::string_view name);
  // Sets the value unless it is already equal.
  void put(const std::string& key, std::string_view name, Value value);
  template <Field F, typename T>
  void put(const std::string& key, const F& field, T&& value) {
    put(key, field.name, F::stored(std::forward<T>(value)));
  }
  void drop(const std::string& key, std::string_view name);
  void wait_for(Wait::Kind kind, std::string object, NodeId node = {}) {
    plan_.wait.kind = kind;
    plan_.wait.object = std::move(object);
    plan_.wait.node = node;
  }
  std::string describe() const;  // "move group 'web'"

  const Tree& tree_;
  const api::Command& command_;
  const CommandContext& context_;
  ObjectLookup& lookup_;
  const std::string& object_;  // command_.object()
  Edit edit_;
  CommandPlan plan_;
  bool structure_changed_ = false;
  bool is_repeated_ = false;  // The command was given for a parallel group, and now concerns an instance.
};

// The key of a resource's feedback about a node.
constexpr size_t feedback_bytes_max = 200;
std::string feedback_key(std::string_view resource, NodeId node);
PropertyInput input_of(const api::Property& property);
// Accepts a list, or text of the form "a,b".
std::vector<std::string> items_of(const api::Property& property);

}  // namespace holdfast::core
