#include "model/schema/configuration_rules.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/relations/dependency_graph.h"
#include "model/relations/parallel.h"
#include "model/schema/conflicts.h"
#include "model/schema/objects.h"
#include "model/schema/relation_rules.h"
#include "model/state/facts.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

struct Flaw {
  Error error;
  bool is_harmless = false;  // It can only keep a service from starting.
};

std::filesystem::path as_directory(const std::string& path) {
  return std::filesystem::path(path + "/").lexically_normal().parent_path();
}

class FlawFinder {
 public:
  explicit FlawFinder(const Tree& tree) : tree_(tree), groups_(tree.children("groups")) {
    for (auto& name : tree.children("resources"))
      if (!failover::belongs_to_instance(tree, name)) resources_.push_back(std::move(name));
  }

  std::vector<Flaw> find() && {
    check_names("groups", groups_);
    check_names("resources", resources_);
    check_groups();
    check_dependencies();
    check_addresses();
    check_disks();
    check_storage();
    if (const Status related = check_relations(tree_); !related) flaws_.push_back({related.error()});
    return std::move(flaws_);
  }

 private:
  void add(ErrorCode code, std::string message, std::string hint, bool is_harmless = false) {
    flaws_.push_back({{code, 0, std::move(message), std::move(hint)}, is_harmless});
  }

  bool has_type(const std::string& resource, std::string_view type) const {
    return tree_.get(resource_path(resource), resource::Type) == type;
  }

  void check_names(std::string_view kind, const std::vector<std::string>& names) {
    std::map<std::string, std::string> spellings;
    for (const auto& name : names)
      if (const auto [other, is_new] = spellings.emplace(to_lower_ascii(name), name); !is_new)
        add(ErrorCode::already_exists,
            fmt::format("the {} '{}' and '{}' have the same name", kind, other->second, name),
            "Choose a name that differs by more than upper and lower case");
  }

  void check_no_cycle(std::string_view kind, const failover::DependencyGraph& graph,
                      const std::vector<std::string>& names) {
    if (const std::string cycle = graph.cycle(names); !cycle.empty())
      add(ErrorCode::invalid_argument,
          fmt::format("the dependencies of the {} form a cycle: {}", kind, cycle),
          "Remove one of these dependencies");
  }

  void check_groups() {
    const auto needs = [this](size_t i) { return tree_.get(group_path(groups_[i]), group::Dependencies); };
    const failover::DependencyGraph graph(groups_, needs);
    check_no_cycle("groups", graph, groups_);
    for (size_t i = 0; i < groups_.size(); ++i) {
      const std::string& name = groups_[i];
      if (failover::is_instance(tree_, name)) continue;
      for (const auto& other : needs(i))
        if (!graph.index.contains(other))
          add(ErrorCode::not_found,
              fmt::format("group '{}' depends on group '{}', which does not exist", name, other),
              "Add that group, or remove it from Dependencies");
      if (objects::possible_owners(tree_, name).empty())
        add(ErrorCode::invalid_argument, fmt::format("no node could own group '{}'", name),
            "Give the PossibleOwners of its resources a common node", true);
    }
  }

  void check_dependencies() {
    const auto needs = [this](size_t i) {
      return failover::providers_named(tree_.get(resource_path(resources_[i]), resource::Dependencies));
    };
    const failover::DependencyGraph graph(resources_, needs);
    check_no_cycle("resources", graph, resources_);
    for (size_t i = 0; i < resources_.size(); ++i) {
      const std::string& name = resources_[i];
      const std::string group = tree_.get(resource_path(name), resource::Group);
      for (const auto& provider : needs(i)) {
        if (!graph.index.contains(provider))
          add(ErrorCode::not_found,
              fmt::format("resource '{}' depends on '{}', which does not exist", name, provider),
              "Add that resource, or remove it from Dependencies");
        else if (const auto other = tree_.get(resource_path(provider), resource::Group); other != group)
          add(ErrorCode::invalid_argument,
              fmt::format("resource '{}' of group '{}' depends on '{}' of group '{}'", name, group, provider,
                          other),
              "Put both resources into one group, or remove the dependency");
      }
    }
  }

  void check_addresses() {
    std::map<objects::IpBytes, std::string> of_nodes;
    for (const auto& node : all_nodes(tree_))
      for (const auto& own : tree_.get(node.key, node::Addresses))
        if (const auto ip = objects::parse_ip(std::string_view(own).substr(own.find('=') + 1)))
          of_nodes.emplace(*ip, node.name);
    std::map<objects::IpBytes, std::string> of_resources;
    for (const auto& name : resources_) {
      if (!has_type(name, ip_address::type_name)) continue;
      const std::string address = tree_.get(parameters_path(name), ip_address::Address);
      const auto ip = objects::parse_ip(address);
      if (!ip) continue;
      if (const auto node = of_nodes.find(*ip); node != of_nodes.end())
        add(ErrorCode::invalid_argument,
            fmt::format("address {} of resource '{}' belongs to node '{}'", address, name, node->second),
            "Choose an unused address. A virtual IP moves with its group");
      if (const auto [other, is_new] = of_resources.emplace(*ip, name); !is_new)
        add(ErrorCode::already_exists,
            fmt::format("resources '{}' and '{}' have the same address {}", other->second, name, address),
            "Change or remove one of these resources");
    }
  }

  struct DiskUse {
    std::string resource;
    std::string disk;
    bool is_configured = false;  // Otherwise the resource has started with the disk.
  };

  void add_shared_disk(const DiskUse& first, const DiskUse& second) {
    const std::string disk = without_logins(first.disk, "***");
    if (second.is_configured)
      return add(ErrorCode::already_exists,
                 fmt::format("resources '{}' and '{}' have the same disk '{}'", first.resource,
                             second.resource, disk),
                 "Change or remove one of these resources");
    add(ErrorCode::already_exists,
        fmt::format("resource '{}' still uses the disk '{}' of resource '{}'", second.resource, disk,
                    first.resource),
        "Take the resource offline first: holdfast resource offline " + shell_word(second.resource));
  }

  void check_disks() {
    std::vector<DiskUse> uses;
    for (const auto& name : resources_) {
      if (!has_type(name, physical_disk::type_name)) continue;
      const Tree::Key& key = tree_.key(resource_path(name));
      uses.push_back({name, tree_.get(parameters_path(name), physical_disk::Device), true});
      uses.push_back({name, key.get(resource::LunIdentity), true});
      uses.push_back({name, published_value(key.get(resource::Published), "Identity"), false});
    }
    std::erase_if(uses, [](const DiskUse& use) { return use.disk.empty(); });
    std::ranges::stable_sort(uses, std::greater<>(), &DiskUse::is_configured);
    // Two names of one disk have at least one spelling in common.
    std::multimap<std::string, const DiskUse*> by_spelling;
    std::set<std::pair<std::string, std::string>> reported;
    for (const DiskUse& use : uses)
      for (const auto& path : each_portal(use.disk)) {
        const std::string spelling =
            to_lower_ascii(is_lun_url(path) ? std::string(without_login(path)) : path);
        const auto [first, last] = by_spelling.equal_range(spelling);
        const auto other = std::find_if(first, last, [&](const auto& entry) {
          return entry.second->resource != use.resource && same_disk(entry.second->disk, use.disk);
        });
        if (other != last && reported.emplace(other->second->resource, use.resource).second)
          add_shared_disk(*other->second, use);
        if (use.is_configured) by_spelling.emplace(spelling, &use);
      }
  }

  void check_storage() {
    std::set<std::filesystem::path> checkpointed;
    for (const auto& name : resources_)
      for (const auto& path : tree_.get(resource_path(name), resource::CheckpointFiles))
        checkpointed.insert(as_directory(path));
    for (const auto& name : resources_) {
      if (has_type(name, md_mirror::type_name))
        if (const Status valid =
                check_mirror_halves(tree_, tree_.get(resource_path(name), resource::Dependencies));
            !valid)
          add(valid.error().code, fmt::format("resource '{}': {}", name, valid.error().message),
              valid.error().hint, true);
      if (!has_type(name, luks::type_name)) continue;
      const std::string key_file = tree_.get(parameters_path(name), luks::KeyFile);
      auto path = as_directory(key_file);
      while (path.has_relative_path() && !checkpointed.contains(path)) path = path.parent_path();
      if (!key_file.empty() && checkpointed.contains(path)) flaws_.push_back({exposed_key_error(key_file)});
    }
  }

  const Tree& tree_;
  std::vector<std::string> groups_;
  std::vector<std::string> resources_;  // without the copies in instances of parallel groups
  std::vector<Flaw> flaws_;
};

}  // namespace

Status check_mirror_halves(const Tree& tree, const std::vector<std::string>& needs) {
  const auto halves = failover::providers_named(needs);
  if (needs.size() <= 1 && halves.size() <= 2 && std::ranges::all_of(halves, [&](const std::string& name) {
        return tree.get(resource_path(name), resource::Type) == physical_disk::type_name;
      }))
    return {};
  return fail(ErrorCode::invalid_argument,
              fmt::format("Dependencies is '{}', but a mirror needs two physical disks as alternatives",
                          join(needs, ",")),
              0, "Write 'Dependencies=DISK1|DISK2'");
}

Error exposed_key_error(const std::string& key_file) {
  return {
      ErrorCode::invalid_argument, 0,
      fmt::format("CheckpointFiles would copy the LUKS key {} to the quorum LUN and to backups", key_file),
      "Keep the key outside the checkpointed paths"};
}

Result<std::string> check_configuration(const Tree& before, const Tree& after, bool stored) {
  const auto flaws = FlawFinder(after).find();
  std::set<std::string> known;
  if (!flaws.empty())
    for (auto& flaw : FlawFinder(before).find()) known.insert(std::move(flaw.error.message));
  std::string warnings;
  for (const auto& [error, is_harmless] : flaws) {
    if (!known.contains(error.message) && !(stored && is_harmless)) return fail(error);
    append_item(warnings, "; ", "Warning: " + error.message);
  }
  // An eviction can leave such a conflict in a backup. new_unsafe_settings() then reports it.
  if (!stored) RETURN_IF_ERROR(check_owner_conflicts(before, after));
  if (const std::string unsafe = new_unsafe_settings(before, after); !unsafe.empty())
    append_item(warnings, "; ", unsafe);
  return warnings;
}

}  // namespace holdfast::core
