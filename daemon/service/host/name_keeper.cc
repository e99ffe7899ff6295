#include "service/host/name_keeper.h"

#include <algorithm>
#include <optional>

#include "journal/journal.h"
#include "model/properties/fields.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/update.h"

namespace holdfast {
namespace {

using core::ChangeNotice;

constexpr Duration dns_timeout = Duration::seconds(10);

void withdraw(const names::Registration& former, bool name_is_used) {
  const names::Records& records = former.records;
  const netaddr::Address& address = records.addresses.front();
  const auto tell = [&](const std::string& script) {
    if (auto done = names::tell_server(script, former.key_file, dns_timeout, records.name); !done)
      log(Priority::warning,
          fmt::format("the name server may still have {} for {}, which no resource stands for any more: {}",
                      records.name, address.to_string(), done.error().text()));
  };
  // Whoever has the name now has replaced all its addresses.
  if (!name_is_used) tell(names::forward_withdrawal(records, address));
  if (records.reverse) tell(names::reverse_withdrawal(records, address));
}

std::vector<std::string> items(const core::Value& value) {
  return {value.list().items().begin(), value.list().items().end()};
}

// What the key of this notice held when it was deleted.
const core::Value* held_value(const ChangeNotice& notice, std::string_view name) {
  const auto value = notice.deleted.find(name);
  return value == notice.deleted.end() ? nullptr : &value->second;
}

// The same of any key that this update has deleted. It looks at all notices: not for each of them.
const core::Value* deleted_value(const std::vector<ChangeNotice>& notices, const std::string& key,
                                 std::string_view name) {
  const auto deleted = std::find_if(notices.begin(), notices.end(), [&](const ChangeNotice& notice) {
    return notice.kind == ChangeNotice::Kind::key_deleted && notice.key == key;
  });
  return deleted == notices.end() ? nullptr : held_value(*deleted, name);
}

}  // namespace

struct NameKeeper::Names {
  std::map<std::string, names::Registration> registered;  // by resource
  std::set<std::string> resources;                        // all of the type
  std::set<std::string> used, awaited;  // names that a resource has, and that one will have when it is online

  bool has(const std::string& name, const netaddr::Address& address) const {
    return std::any_of(registered.begin(), registered.end(), [&](const auto& entry) {
      const names::Records& records = entry.second.records;
      return records.name == name && is_in(address, records.addresses);
    });
  }
};

NameKeeper::Names NameKeeper::read(const core::Tree& tree) {
  Names out;
  for (const auto& resource :
       core::failover::resources_with(tree, core::resource::Type, core::network_name::type_name)) {
    const std::string key = core::resource_path(resource);
    out.resources.insert(resource);
    auto what = names::Registration::from_published(tree.get(key, core::resource::Published));
    const std::string wanted = tree.get(core::parameters_path(resource), core::network_name::Name);
    const bool registered = !what.records.addresses.empty();
    (registered && what.records.name == wanted ? out.used : out.awaited).insert(wanted);
    if (registered) out.registered[resource] = std::move(what);
  }
  return out;
}

void NameKeeper::follow(const std::vector<ChangeNotice>& notices, const core::Tree& tree, NodeId self,
                        NodeSet members) {
  bool changed = false;
  for (const auto& notice : notices) {
    const bool gone = notice.kind == ChangeNotice::Kind::key_deleted;
    if (!notice.key.starts_with("resources/") || (!gone && notice.name != core::resource::Published))
      continue;
    const auto held = [&](std::string_view name) {
      const core::Value* value = gone ? held_value(notice, name) : nullptr;
      return value != nullptr ? value->text() : tree.text(notice.key, name);
    };
    if (held(core::resource::Type) != core::network_name::type_name) continue;
    changed = true;
    const core::Value* published = gone ? held_value(notice, core::resource::Published) : &notice.old_value;
    if (published == nullptr) continue;
    const std::string group = core::group_path(held(core::resource::Group));
    const core::Value* owner = deleted_value(notices, group, core::group::Owner);
    Former former{names::Registration::from_published(items(*published)),
                  NodeId{owner != nullptr ? owner->number() : tree.get(group, core::group::Owner)}};
    // The first that this life hears of it may be its end.
    if (!former.what.hosts_file.empty() && hosts_files_.insert(former.what.hosts_file).second)
      looked_ = false;
    const auto addresses = former.what.records.addresses;
    for (const auto& address : addresses) {
      former.what.records.addresses = {address};
      former_.push_back(former);
    }
  }
  if (changed) look(tree, self, members);
}

void NameKeeper::look(const core::Tree& tree, NodeId self, NodeSet members) {
  const Names now = read(tree);
  if (!looked_ || now.registered != registered_) correct_hosts(now);
  looked_ = true;
  registered_ = now.registered;
  std::vector<Former> waiting;
  for (auto& former : former_) {
    const names::Records& records = former.what.records;
    if (now.has(records.name, records.addresses.front())) continue;
    // A resource with this name is about to register it, perhaps with this very address.
    if (now.awaited.count(records.name) != 0) {
      waiting.push_back(std::move(former));
      continue;
    }
    const NodeId one = members.contains(former.owner) ? former.owner : members.lowest();
    if (one == self)
      lane_.post([what = former.what, used = now.used.count(records.name) != 0] { withdraw(what, used); });
  }
  former_ = std::move(waiting);
}

void NameKeeper::correct_hosts(const Names& now) {
  for (const auto& [resource, what] : now.registered)
    if (!what.hosts_file.empty()) hosts_files_.insert(what.hosts_file);
  lane_.post([files = hosts_files_, now] {
    for (const auto& file : files) {
      const auto records = [&](const std::string& resource) -> std::optional<names::Records> {
        auto what = now.registered.find(resource);
        if (what != now.registered.end() && what->second.hosts_file == file) return what->second.records;
        if (what == now.registered.end() && now.resources.count(resource) != 0) return std::nullopt;
        return names::Records{};
      };
      if (auto done = names::correct_hosts(file, records); !done && done.error().code != ErrorCode::not_found)
        log(Priority::warning,
            done.error().text() + ": it may have names of the cluster that are out of date");
    }
  });
}

}  // namespace holdfast
