#include "service/host/name_keeper.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/time/clock.h"
#include "journal/journal.h"
#include "model/configuration/deleted_objects.h"
#include "model/properties/fields.h"
#include "model/schema/claims.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/update.h"
#include "proto/published.h"

namespace holdfast {
namespace {

using core::ChangeNotice;

constexpr Duration dns_timeout = Duration::seconds(10);

constexpr Duration retry_interval = Duration::seconds(15);
// Many networks have no reverse zone that accepts updates.
constexpr uint64_t reverse_retry_ms = 24ULL * 3'600'000;

uint64_t number_in(const std::vector<std::string>& entry, std::string_view name) {
  return to_number<uint64_t>(published_value(entry, name)).value_or(0);
}

bool is_reverse(const std::vector<std::string>& entry) {
  return published_value(entry, "Record") == "reverse";
}

Status withdraw(const names::Registration& former, bool reverse) {
  const auto script = reverse ? names::reverse_withdrawal : names::forward_withdrawal;
  return names::tell_server(script(former.records, former.records.addresses.front()), former.key_file,
                            dns_timeout, former.records.name);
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
  std::set<std::string> resources;                        // that may be about to register
  std::set<std::string> hosts_files;                      // that a resource has written, or may write
  std::set<std::string> used, awaited;  // names that a resource has, and that one will have when it is online

  bool has(const std::string& name, const netaddr::Address& address) const {
    return std::any_of(registered.begin(), registered.end(), [&](const auto& entry) {
      const names::Records& records = entry.second.records;
      return same_letters(records.name, name) && is_in(address, records.addresses);
    });
  }
};

NameKeeper::Names NameKeeper::read(const core::Tree& tree) {
  Names out;
  for (const auto& resource :
       core::failover::resources_with(tree, core::resource::Type, core::network_name::type_name)) {
    const std::string key = core::resource_path(resource);
    const bool withdrawn = tree.find_value(key, core::resource::Published) != nullptr &&
                           core::resource_state(tree, resource) != core::ResourceState::online_pending;
    if (!withdrawn && core::failover::may_be_running(tree, resource)) out.resources.insert(resource);
    auto what = names::Registration::from_published(tree.get(key, core::resource::Published));
    const std::string wanted = tree.get(core::parameters_path(resource), core::network_name::Name);
    const bool registered = !what.records.addresses.empty();
    (registered && same_letters(what.records.name, wanted) ? out.used : out.awaited)
        .insert(to_lower_ascii(wanted));
    out.hosts_files.insert(
        {what.hosts_file, tree.get(core::parameters_path(resource), core::network_name::HostsFile)});
    if (registered) out.registered[resource] = std::move(what);
  }
  std::erase_if(out.hosts_files, [](const std::string& file) { return !file.starts_with('/'); });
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
  if (!looked_ || now.registered != registered_ || !std::ranges::includes(hosts_files_, now.hosts_files))
    correct_hosts(now);
  looked_ = true;
  registered_ = now.registered;
  std::erase_if(former_, [&](const Former& former) {
    return now.has(former.what.records.name, former.what.records.addresses.front());
  });
  store_withdrawals();
  if (running_ > 0) return;
  for (const auto& [id, value] : tree.key(core::dns_withdrawals).values) {
    const NodeId owner{number_in(items(value), "Owner")};
    if (self == (members.contains(owner) ? owner : members.lowest())) try_withdrawal(id, items(value), now);
  }
}

bool NameKeeper::has_work(const core::Tree& tree) const {
  return !former_.empty() || !tree.key(core::dns_withdrawals).values.empty();
}

// Every member stores the same entries, so the failure of a node loses nothing.
void NameKeeper::store_withdrawals() {
  if (former_.empty()) return;
  core::Edit edit;
  for (const auto& [what, owner] : former_)
    core::add_dns_withdrawals(what.to_published(), owner, wall_clock_ms(), &edit);
  propose_(edit.done(), "DNS records are no longer in use",
           [this, stored = std::exchange(former_, {})](const Status& done) {
             if (!done) former_.insert(former_.end(), stored.begin(), stored.end());
           });
}

void NameKeeper::try_withdrawal(const std::string& id, const std::vector<std::string>& entry,
                                const Names& now) {
  const auto former = names::Registration::from_published(entry);
  const std::string name = to_lower_ascii(former.records.name);
  // A registration replaces all addresses of its name.
  if (former.records.addresses.empty() || now.has(name, former.records.addresses.front()) ||
      (!is_reverse(entry) && now.used.contains(name)))
    return forget(id);
  // A resource with this name is about to register it, perhaps with this very address.
  if (now.awaited.contains(name) || (retry_at_.contains(id) && uptime_now() < retry_at_[id])) return;
  ++running_;
  worker_.run(
      [former, reverse = is_reverse(entry)] { return withdraw(former, reverse); },
      [this, id, entry, name](const Status& done) {
        --running_;
        if (done || (is_reverse(entry) && wall_clock_ms() > number_in(entry, "Since") + reverse_retry_ms))
          return forget(id);
        if (retry_at_.insert_or_assign(id, uptime_now() + retry_interval).second)
          log(Priority::warning,
              fmt::format("Cannot withdraw the old {} DNS record of {} for {}, retrying: {}",
                          published_value(entry, "Record"), name, published_value(entry, "Addresses"),
                          done.error().text()));
      });
}

// If the update fails, the entry stays, and the withdrawal is repeated.
void NameKeeper::forget(const std::string& id) {
  retry_at_.erase(id);
  ++running_;
  propose_(core::Edit().unset(core::dns_withdrawals, id).done(), "the cleanup of an old DNS record finished",
           [this](const Status&) { --running_; });
}

void NameKeeper::correct_hosts(const Names& now) {
  hosts_files_.insert(now.hosts_files.begin(), now.hosts_files.end());
  worker_.run([files = hosts_files_, now, list = hosts_list_]() mutable {
    // A resource may be deleted while this node is off. Only the list then names its hosts file.
    if (const Status listed = names::remember_hosts_files(list, &files); !listed)
      log(Priority::warning,
          fmt::format("Cannot remember the hosts files, so names of deleted resources may stay in them: {}",
                      listed.error().text()));
    for (const auto& file : files) {
      const auto records = [&](const std::string& resource) -> std::optional<names::Records> {
        auto what = now.registered.find(resource);
        if (what != now.registered.end() && what->second.hosts_file == file) return what->second.records;
        if (what == now.registered.end() && now.resources.count(resource) != 0) return std::nullopt;
        return names::Records{};
      };
      if (auto done = names::correct_hosts(file, records); !done && done.error().code != ErrorCode::not_found)
        log(Priority::warning,
            fmt::format("Cannot update the cluster's host names in {}, so they may be out of date: {}", file,
                        done.error().text()));
    }
  });
}

}  // namespace holdfast
