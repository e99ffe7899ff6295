// The state of one import, and the steps that build it. import_cib() runs the steps in the order below.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ops/pacemaker/cib/cib.h"
#include "ops/pacemaker/import.h"
#include "ops/pacemaker/report.h"
#include "ops/pacemaker/settings.h"

namespace holdfast::pacemaker {

using Entry = Report::Entry;
using NodeMask = std::bitset<nodes_max>;  // by index into Translation::nodes

// Pacemaker's operation, with the values of op_defaults.
struct Operation {
  std::string name;
  Values values;
};

// The storage that a resource provides or uses.
struct StorageUse {
  std::optional<Layer> provides;
  std::string device;        // as the CIB names it
  bool needs_disks = false;  // The CIB names no device, as for a ZFS pool.
};

// A primitive of the CIB, or a storage resource that the import adds.
struct Resource {
  enum class Fate : uint8_t {
    imported,
    unneeded,  // Holdfast does its job in another way.
    refused,
  };

  Entry* entry = nullptr;  // For an added resource, the entry of the primitive that needs it.
  std::string id;          // empty for an added resource
  std::string name;
  Fate fate = Fate::imported;
  Settings settings{core::Scope::resource};

  std::string standard, provider, agent;  // ocf:heartbeat:IPaddr2
  Values parameters, meta;
  std::vector<Operation> operations;
  std::string description;
  const Element* container = nullptr;  // the Pacemaker group, or else the clone
  Entry* clone = nullptr;
  std::optional<size_t> predecessor;  // in the Pacemaker group

  StorageUse storage;
  std::vector<size_t> storage_below;
  bool uses_supplied_disks = false;
  bool lacks_storage = false;       // The resource may need storage that was refused.
  bool is_disabled = false;         // by its own target-role, or by that of a resource that it needs
  bool has_unguarded_data = false;  // No reservation protects the data.

  // The result of the location constraints.
  std::vector<int> scores;
  NodeMask named, exclusive;
  std::map<std::string, std::set<Entry*>> probes;  // by attribute, with the constraints that use them

  size_t group = 0;
  std::set<size_t> providers;  // its Dependencies

  bool is_imported() const { return fate == Fate::imported; }
  // An unneeded resource still ties other resources together, unless it runs on every node.
  bool affects_placement() const {
    return is_imported() || (fate == Fate::unneeded && clone == nullptr && standard != "stonith");
  }
  void refuse(const std::string& reason) {
    fate = Fate::refused;
    entry->refuse(reason);
  }
};

// The primitives that an id of a primitive, group or clone stands for.
struct Members {
  std::vector<size_t> resources;
  bool ordered = true, colocated = true;
};

// A node attribute that a ping or ethmonitor clone maintains.
struct Probe {
  std::vector<std::string> hosts;
  std::string interface;
  int multiplier = 1;
};

// An order or colocation between two resources, after sets, tags and groups are expanded.
struct Link {
  enum class Kind : uint8_t {
    same_group,  // from a Pacemaker group
    together,
    prefer_together,
    apart,
    prefer_apart,
    after,
    optionally_after,
    stop_after_start,
  };

  Kind kind;
  size_t dependent, provider;
  Entry* entry;
  bool is_one_way = false;  // an order with symmetrical=false

  bool colocates() const { return kind == Kind::same_group || kind == Kind::together; }
  // True if Pacemaker stops the dependent when the provider cannot run.
  bool stops_dependent() const { return colocates() || (kind == Kind::after && !is_one_way); }
};

struct Group {
  std::string name;
  std::vector<size_t> resources;  // only the imported ones
  Settings settings{core::Scope::group};
  NodeMask owners;
  bool parallel = false;
  bool is_disabled = false;
  bool has_unguarded_data = false;
  std::set<size_t> related;  // the groups that its properties name
  std::set<size_t> required_by;
};

struct Translation {
  Translation(Cib& source, const ImportOptions& given) : cib(source), options(given) {}

  Cib& cib;
  const ImportOptions& options;
  Report report;
  std::vector<std::string> warnings;

  Values properties, resource_defaults, operation_defaults;
  std::vector<Node> nodes;
  bool knows_all_nodes = true;  // false for a CIB without nodes, such as one from `pcs -f`
  bool has_fencing = false;
  Settings cluster{core::Scope::cluster};

  std::deque<Resource> resources;
  NamePool resource_names;
  std::vector<std::string> top_level_ids;
  std::map<std::string, Members> members;
  std::map<std::string, std::vector<std::string>> collections;  // the ids in each tag and template
  std::map<std::string, Probe> probes;                          // by attribute
  std::vector<Link> links;
  std::vector<const Entry*> ties;  // the groups, orders and positive colocations, even if they are lost
  std::vector<Group> groups;

  NodeMask all_nodes() const { return ~NodeMask() >> (nodes_max - nodes.size()); }
  std::vector<std::string> node_names(NodeMask mask) const;
  // Returns the resources, groups and clones that an id stands for. Reports an unknown id as lost.
  std::vector<const Members*> expand(const std::string& id, Entry& constraint);
};

// Reads the cluster properties, defaults and nodes. Fails if there are too many nodes.
Status read_cluster_options(Translation& t);
// Reads the resources, and refuses those that Holdfast cannot run.
void read_resources(Translation& t);
// Translates the fence devices.
void translate_fencing(Translation& t);
// Chooses the type and the parameters of each resource.
void translate_agents(Translation& t);
// Adds the disks and other layers below the resources.
void add_storage(Translation& t, StorageFinder& finder);
// Translates the operations and meta-attributes.
void translate_operations(Translation& t);
// Computes the score of each resource on each node.
void read_locations(Translation& t);
// Reads the other constraints.
void read_links(Translation& t);
// Joins the resources into groups, and sets their owners and checks.
void form_groups(Translation& t);
// Marks the resources that are tied to refused storage.
void find_missing_storage(Translation& t);
// Sets the dependencies within each group.
void set_dependencies(Translation& t);
// Sets the relations between groups, and AwaitReset.
void set_relations(Translation& t);
// Translates on-fail and the meta-attributes that count failures.
void set_failure_policies(Translation& t);
// Reports a loss where a lasting failure stops other resources than in Pacemaker.
void compare_failures(Translation& t);
// Reports the cluster properties that are not translated.
void report_properties(Translation& t);

// Reports the meta-attributes and operation attributes that are not translated.
void report_attributes(Translation& t, Resource& resource);
std::vector<std::string> general_differences();

// Returns the file for these groups. `cluster` includes the settings of the cluster.
std::string file_text(const Translation& t, const std::vector<size_t>& groups, bool cluster);

}  // namespace holdfast::pacemaker
