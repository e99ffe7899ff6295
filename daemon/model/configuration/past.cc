#include "model/configuration/past.h"

#include <algorithm>

#include "model/codes/released_text.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"

namespace holdfast::core {
namespace {

// "groups/web/History" -> {"groups", "web", "History"}. Deeper components stay in `rest`.
struct Parts {
  std::string_view root, object, rest;
};
Parts parts_of(std::string_view key) {
  Parts out;
  std::string_view* to[] = {&out.root, &out.object, &out.rest};
  for (int i = 0; i < 3; ++i) {
    const size_t slash = i == 2 ? std::string_view::npos : key.find('/');
    *to[i] = key.substr(0, slash);
    key.remove_prefix(slash == std::string_view::npos ? key.size() : slash + 1);
  }
  return out;
}

bool settable(Scope scope, std::string_view name) {
  const Property* property = find_property(scope, {}, name);
  return property && property->access == PropertyAccess::open;
}

bool counts_instance_update(const ChangeNotice& notice) {
  return notice.key == "cluster" && notice.name == cluster::InstanceUpdates;
}

}  // namespace

bool is_configuration(std::string_view key, std::string_view name) {
  const auto [root, object, rest] = parts_of(key);
  const bool itself = name.empty();
  if (root == "cluster") return rest.empty() && object.empty() && !itself && settable(Scope::cluster, name);
  if (object.empty()) return false;  // a root such as "groups" exists only for its children
  if (root == "types") return rest.empty() && (itself || settable(Scope::resource_type, name));
  if (root == "groups")
    return rest.empty() && (itself || name == group::PersistentState || name == group::InstanceOf ||
                            settable(Scope::group, name));
  if (root == "resources")
    return rest == "Parameters" ||
           (rest.empty() && (itself || name == resource::Group || name == resource::Type ||
                             name == resource::PersistentState || settable(Scope::resource, name)));
  if (root == "nodes")
    return rest.empty() && (itself || name == node::Name || name == node::Addresses || name == node::Port ||
                            name == node::Paused);
  return root == "revoked" && itself;
}

Past past_of(const wire::Update& update, const std::vector<ChangeNotice>& notices) {
  Past out;
  // Copying a parallel group to its instances does not change the configuration.
  if (std::ranges::any_of(notices, counts_instance_update)) return out;
  const auto add = [&](std::optional<tree::PastUpdate>& to, tree::PastChange change) {
    if (!to) {
      to.emplace();
      to->set_sequence(update.sequence());
      to->set_wall_time_ms(update.wall_time_ms());
      to->set_origin(update.origin());
      to->set_cause(update.cause());
    }
    *to->add_changes() = std::move(change);
  };
  for (const auto& notice : notices) {
    if (is_application_key(notice.key)) {
      add(out.applications, past_change(notice));
    } else if (is_configuration(notice.key, notice.name)) {
      auto change = past_change(notice);
      for (auto it = change.mutable_deleted()->begin(); it != change.mutable_deleted()->end();)
        it = is_configuration(notice.key, it->first) || it->first == resource::StartHolds
                 ? std::next(it)
                 : change.mutable_deleted()->erase(it);
      // A value without a kind records that the resource followed its group.
      if (lacks_wanted_state(change))
        (*change.mutable_deleted())[std::string(resource::PersistentState.name)];
      add(out.configuration, std::move(change));
    }
  }
  return out;
}

std::vector<ChangeNotice> changes_between(const Tree& from, const Tree& to) {
  using Kind = ChangeNotice::Kind;
  std::vector<ChangeNotice> out;
  to.visit({}, [&](const std::string& path, const Tree::Key& now) {
    const Tree::Key* before = from.find(path);
    if (!before) out.push_back({Kind::key_created, path, {}, {}, {}, {}});
    for (const auto& [name, value] : now.values) {
      const Value* old = before ? before->find(name) : nullptr;
      if (!old || !same_value(*old, value))
        out.push_back({Kind::value_set, path, name, old ? *old : Value(), value, {}});
    }
    return true;
  });
  from.visit({}, [&](const std::string& path, const Tree::Key& before) {
    const Tree::Key* now = to.find(path);
    if (!now) out.push_back({Kind::key_deleted, path, {}, {}, {}, before.values});
    if (now)
      for (const auto& [name, value] : before.values)
        if (!now->find(name)) out.push_back({Kind::value_deleted, path, name, value, {}, {}});
    return true;
  });
  return out;
}

Past past_of_gap(const tree::PastUpdate& gap, const Tree& before, const Tree& after) {
  wire::Update update;
  update.set_sequence(gap.sequence());
  update.set_wall_time_ms(gap.wall_time_ms());
  update.set_cause(gap.cause());
  auto notices = changes_between(before, after);
  std::erase_if(notices, counts_instance_update);  // Other updates of the gap may have changed anything.
  Past past = past_of(update, notices);
  for (auto* entry : {&past.configuration, &past.applications})
    if (*entry) {
      (*entry)->set_several(true);
      (*entry)->set_first(gap.first());
    }
  return past;
}

bool lacks_wanted_state(const tree::PastChange& change) {
  return change.kind() == tree::Change::DELETE_KEY && parent_path(change.key()) == "resources" &&
         change.deleted().count(std::string(resource::PersistentState.name)) == 0;
}

// The stored entries of all releases have the first update only as the first number in their cause.
std::string gap_cause(uint64_t first, uint64_t last) {
  return fmt::format("updates {} to {}, made while this node was out of the cluster", first, last);
}

std::optional<api::HistoryGap> gap_of(const tree::PastUpdate& update) {
  if (!update.several()) return std::nullopt;
  api::HistoryGap gap;
  gap.set_first(update.first() != 0 ? update.first() : released_gap_start(update.cause()));
  gap.set_last(update.sequence());
  gap.set_wall_time_ms(update.wall_time_ms());
  return gap;
}

void take_back(const tree::PastUpdate& update, Tree* tree) {
  Edit edit;
  using tree::Change;
  for (auto change = update.changes().rbegin(); change != update.changes().rend(); ++change) {
    switch (change->kind()) {
      case Change::CREATE_KEY:
        edit.remove(change->key());
        break;
      case Change::DELETE_KEY:
        edit.create(change->key());
        for (const auto& [name, value] : change->deleted())
          if (value.kind_case() != Value::KIND_NOT_SET) edit.set(change->key(), name, value);
        break;
      default:
        if (change->has_old_value())
          edit.set(change->key(), change->name(), change->old_value());
        else
          edit.unset(change->key(), change->name());
    }
  }
  tree->apply(edit.done(), Sequence{update.sequence()});
}

}  // namespace holdfast::core
