#include "core/cluster/read_model.h"

#include <algorithm>

#include "base/text/utf8.h"
#include "core/status/live_view.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/schema/objects.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr size_t events_max = 1000;
// Values in events are shortened, because a thousand events are kept.
constexpr size_t value_bytes_max = 1024;

std::string shortened(std::string value) {
  if (value.size() <= value_bytes_max) return value;
  return to_utf8(value, value_bytes_max) + "… (" + std::to_string(value.size()) + " bytes)";
}

// Other threads may release their snapshots concurrently. use_count() alone does not synchronize with their
// last read, but destroying another pointer does.
template <typename T>
T& unshared(std::shared_ptr<T>& object) {
  const bool shared = std::shared_ptr<T>(object).use_count() > 2;
  if (shared) object = std::make_shared<T>(*object);
  return *object;
}

// Applies to all events except those for key watchers.
bool wants(const api::Subscribe& wanted, const api::Event& event) {
  const auto among = [](const auto& list, const std::string& item) { return is_in(item, list); };
  if (wanted.keys_size() > 0 && wanted.kinds_size() == 0) return false;
  return (wanted.kinds_size() == 0 || among(wanted.kinds(), event.kind())) &&
         (wanted.objects_size() == 0 || among(wanted.objects(), event.object()));
}

bool watches(const api::Subscribe& wanted, std::string_view key) {
  return std::any_of(wanted.keys().begin(), wanted.keys().end(),
                     [&](const std::string& root) { return at_or_below(key, root); });
}

// Hides secret parameters. The same update may have deleted the resource or changed its type.
class Secrets {
 public:
  Secrets(const Tree& after, const std::vector<ChangeNotice>& notices) : after_(after) {
    for (const auto& notice : notices) {
      const auto held = notice.deleted.find(resource::Type.name);
      if (held != notice.deleted.end())
        types_.emplace(notice.key, held->second.text());
      else if (notice.name == resource::Type.name)
        types_.emplace(notice.key, notice.old_value.text());
    }
  }
  Value hide(const ChangeNotice& notice, const Value& value) const {
    const Value shown = for_everybody(after_, notice.key, notice.name, value);
    const auto former = types_.find(parent_path(notice.key));
    return former == types_.end() ? shown : for_everybody(former->second, notice.name, shown);
  }

 private:
  const Tree& after_;
  std::map<std::string, std::string> types_;  // The types before the update, by resource key.
};

}  // namespace

void ReadModel::replace(Tree tree) {
  tree_ = std::make_shared<Tree>(std::move(tree));
}

std::vector<ChangeNotice> ReadModel::apply(const Output::ReplicaWrite& write) {
  auto notices = unshared(tree_).apply(write.update->transaction(), Sequence{write.update->sequence()});
  if (write.news) {
    tell_changes(notices, write);
    publish_group_and_disk_events(notices, write);
    publish_remote_states(notices, write);
  }
  return notices;
}

// Both the live reports and the database tell that a disk is silent.
bool ReadModel::is_repeated(const api::Event& event) {
  if (event.kind() != disk_event::kind) return false;
  return event.new_value() == disk_event::silent ? !silent_disks_.insert(event.object()).second
                                                 : silent_disks_.erase(event.object()) == 0;
}

void ReadModel::publish(api::Event event) {
  if (is_repeated(event)) return;
  event.set_number(next_++);
  if (event.node().empty()) event.set_node(node_);
  event.set_old_value(shortened(std::move(*event.mutable_old_value())));
  event.set_new_value(shortened(std::move(*event.mutable_new_value())));
  if (event.node() == node_) ports_.record(event);  // each node writes its own journal

  api::Response response;
  for (const auto& [client, subscription] : subscriptions_) {
    if (!wants(subscription.wanted, event)) continue;
    if (!response.has_event()) *response.mutable_event() = event;
    ports_.tell(client, response);
  }
  auto& events = unshared(events_);
  events.push_back(std::move(event));
  if (events.size() > events_max) events.pop_front();
}

void ReadModel::subscribe(Output::Subscription subscription) {
  if (subscription.wanted.history())
    for (const auto& old : *events_) {
      if (!wants(subscription.wanted, old)) continue;
      api::Response response;
      response.set_id(subscription.request);
      *response.mutable_event() = old;
      ports_.tell(subscription.client, response);
    }
  const uint64_t client = subscription.client;
  subscriptions_[client] = std::move(subscription);
}

// All subscribers learn of changes to public keys. Watchers get the full change.
void ReadModel::tell_changes(const std::vector<ChangeNotice>& notices, const Output::ReplicaWrite& write) {
  using Kind = ChangeNotice::Kind;
  const AccessBefore before(*tree_, notices);
  const Secrets secrets(*tree_, notices);
  const auto readable = [&](const std::string& key, const Asker& who) {
    return may_read(*tree_, key, who) && before.may_read(key, who);
  };
  for (const auto& n : notices) {
    const bool value = n.kind == Kind::value_set || n.kind == Kind::value_deleted;
    const char* kind = value ? "VALUE" : n.kind == Kind::key_created ? "KEY_CREATED" : "KEY_DELETED";
    const Value old_shown = secrets.hide(n, n.old_value), new_shown = secrets.hide(n, n.new_value);
    const bool secret = !same_value(old_shown, n.old_value) || !same_value(new_shown, n.new_value);
    api::Event event;
    event.set_wall_time_ms(write.wall_ms);
    event.set_kind(kind);
    event.set_cause(write.update->cause());
    if (readable(n.key, {})) {
      api::Event told = event;
      told.set_boottime_ns(static_cast<uint64_t>(write.at.ns));
      told.set_object(value ? n.key + ":" + n.name : n.key);
      told.set_old_value(display(old_shown));
      told.set_new_value(display(new_shown));
      publish(std::move(told));
    }
    api::Response response;
    for (const auto& [client, subscription] : subscriptions_) {
      if (!watches(subscription.wanted, n.key) || !readable(n.key, subscription.who) ||
          (secret && !subscription.who.administrator))
        continue;
      if (!response.has_event()) {
        event.set_wall_time_ms(write.update->wall_time_ms());
        event.set_object(n.key);
        event.set_node(node_);
        event.set_sequence(write.update->sequence());
        *event.mutable_change() = past_change(n);
        event.mutable_change()->clear_deleted();  // The access list of these values was deleted too.
        *response.mutable_event() = event;
      }
      ports_.tell(client, response);
    }
  }
}

// The scheduler reports its decisions only on its own node.
void ReadModel::publish_group_and_disk_events(const std::vector<ChangeNotice>& notices,
                                              const Output::ReplicaWrite& write) {
  const std::string origin = node_name(*tree_, NodeId{write.update->origin()});
  for (const auto& n : notices) {
    const bool is_of_group = (n.name == group::Owner || n.name == group::FailedResourcesOf) &&
                             origin != node_ && n.new_value.number() != 0 && parent_path(n.key) == "groups";
    const bool is_of_resource = n.name == resource::Published && parent_path(n.key) == "resources";
    if ((!is_of_group && !is_of_resource) || same_value(n.old_value, n.new_value) ||
        !may_read(*tree_, n.key, {}))
      continue;
    const Tree::Key& key = tree_->key(n.key);
    api::Event event;
    event.set_object(n.key.substr(n.key.find('/') + 1));
    event.set_wall_time_ms(write.wall_ms);
    event.set_boottime_ns(static_cast<uint64_t>(write.at.ns));
    event.set_node(origin);
    if (is_of_resource) {
      event.set_kind(disk_event::kind);
      event.set_new_value(
          disk_event::value_of(resource_state(*tree_, event.object()), key.get(resource::Published)));
    } else if (n.name == group::Owner) {
      const NodeId from{n.old_value.number()};
      event.set_kind("GROUP_OWNER");
      event.set_old_value(from.is_none() ? no_node : node_name(*tree_, from));
      event.set_new_value(node_name(*tree_, NodeId{n.new_value.number()}));
    } else {
      event.set_kind("GROUP_STATE");
      event.set_new_value("Failed");
    }
    if (is_of_group) event.set_cause(key.get(group::Reason));
    if (!event.new_value().empty()) publish(std::move(event));
  }
}

// The executor reports the resources of this node. Those of other nodes are known from the database.
void ReadModel::publish_remote_states(const std::vector<ChangeNotice>& notices,
                                      const Output::ReplicaWrite& write) {
  std::map<std::string, bool> changed;  // true after a failure
  for (const auto& n : notices) {
    if (n.kind != ChangeNotice::Kind::value_set || parent_path(n.key) != "resources" ||
        same_value(n.old_value, n.new_value))
      continue;
    const bool failed = n.name == resource::Restarts && n.new_value.number() > n.old_value.number();
    if (failed || n.name == resource::State || n.name == resource::StateGeneration) changed[n.key] |= failed;
  }
  for (const auto& [path, failed] : changed) {
    const Tree::Key& key = tree_->key(path);
    const std::string owner =
        node_name(*tree_, NodeId{tree_->get(group_path(key.get(resource::Group)), group::Owner)});
    if (owner == node_ || !may_read(*tree_, path, {})) continue;
    api::Event event;
    event.set_kind("RESOURCE_STATE");
    event.set_node(owner);
    event.set_object(path.substr(path.find('/') + 1));
    event.set_wall_time_ms(write.wall_ms);
    event.set_boottime_ns(static_cast<uint64_t>(write.at.ns));
    event.set_cause(key.get(resource::Message));
    for (const auto state : {ResourceState::failed, ResourceState::offline, ResourceState::online}) {
      event.set_new_value(std::string(objects::to_string(state)));
      if (key.get(resource::State) == static_cast<uint64_t>(state) ||
          (failed && state == ResourceState::failed))
        publish(event);
    }
  }
}

}  // namespace holdfast::core
