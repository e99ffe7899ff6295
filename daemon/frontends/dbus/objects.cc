#include "frontends/dbus/objects.h"

#include <cstdlib>
#include <cstring>

#include "base/assert.h"
#include "base/text/utf8.h"
#include "frontends/dbus/forms.h"
#include "frontends/dbus/methods.h"

namespace holdfast::dbus {
namespace {

struct Signature {
  const char* operator()(bool) const { return "b"; }
  const char* operator()(uint32_t) const { return "u"; }
  const char* operator()(uint64_t) const { return "t"; }
  const char* operator()(const std::string&) const { return "s"; }
  const char* operator()(const std::vector<std::string>&) const { return "as"; }
  const char* operator()(const std::map<std::string, std::string>&) const { return "a{ss}"; }
};

// The bus ends the connection of whoever sends a text that is no UTF-8.
struct Append {
  sd_bus_message* m;
  int operator()(bool value) const { return sd_bus_message_append(m, "b", int{value}); }
  int operator()(uint32_t value) const { return sd_bus_message_append(m, "u", value); }
  int operator()(uint64_t value) const { return sd_bus_message_append(m, "t", value); }
  int operator()(const std::string& value) const {
    return sd_bus_message_append(m, "s", to_utf8(value).c_str());
  }
  int operator()(const std::vector<std::string>& values) const {
    int r = sd_bus_message_open_container(m, 'a', "s");
    for (const auto& value : values)
      if (r >= 0) r = (*this)(value);
    return r < 0 ? r : sd_bus_message_close_container(m);
  }
  int operator()(const std::map<std::string, std::string>& values) const {
    int r = sd_bus_message_open_container(m, 'a', "{ss}");
    for (const auto& [name, value] : values)
      if (r >= 0) r = sd_bus_message_append(m, "{ss}", to_utf8(name).c_str(), to_utf8(value).c_str());
    return r < 0 ? r : sd_bus_message_close_container(m);
  }
};

}  // namespace

Objects::Objects(sd_bus* bus, Calls& calls) : bus_(bus), calls_(calls) {
  model_ = describe(Result<api::Status>(fail(away_)));
  auto methods = cluster_methods();
  for (const auto& method : form_methods()) methods.push_back(method);
  add(nullptr, model_.at(root_path), methods);
  add("node", describe(api::NodeStatus()), node_methods());
  add("group", describe(api::GroupStatus()), group_methods());
  add("resource", describe(api::ResourceStatus(), ""), resource_methods());
  HOLDFAST_ASSERT(
      sd_bus_add_object_vtable(bus_, nullptr, root_path, database_interface, database_methods(), this) >= 0);
  HOLDFAST_ASSERT(sd_bus_add_object_manager(bus_, nullptr, root_path) >= 0);
  HOLDFAST_ASSERT(sd_bus_add_node_enumerator(bus_, nullptr, root_path, enumerate, this) >= 0);
}

void Objects::add(const char* kind, const Object& example, const std::vector<sd_bus_vtable>& methods) {
  auto& table = tables_.emplace_back();
  table.push_back(SD_BUS_VTABLE_START(0));
  table.insert(table.end(), methods.begin(), methods.end());
  for (const auto& [name, value] : example.properties)
    table.push_back(
        SD_BUS_PROPERTY(name, std::visit(Signature(), value), get, 0, SD_BUS_VTABLE_PROPERTY_EMITS_CHANGE));
  table.push_back(SD_BUS_VTABLE_END);
  const int r =
      kind == nullptr
          ? sd_bus_add_object_vtable(bus_, nullptr, root_path, example.interface, table.data(), this)
          : sd_bus_add_fallback_vtable(bus_, nullptr, (std::string(root_path) + "/" + kind).c_str(),
                                       example.interface, table.data(), find, this);
  HOLDFAST_ASSERT(r >= 0);
}

int Objects::find(sd_bus*, const char* path, const char*, void* self, void** found, sd_bus_error* error) {
  const auto& objects = *static_cast<Objects*>(self);
  *found = self;
  if (objects.model_.count(path) != 0) return 1;
  return objects.is_away_ ? set_error(error, objects.away_) : 0;
}

int Objects::get(sd_bus*, const char* path, const char*, const char* property, sd_bus_message* reply,
                 void* self, sd_bus_error*) {
  const auto& object = static_cast<Objects*>(self)->model_.at(path);
  for (const auto& [name, value] : object.properties)
    if (strcmp(name, property) == 0) return std::visit(Append{reply}, value);
  return -ENOENT;
}

int Objects::enumerate(sd_bus*, const char*, void* self, char*** nodes, sd_bus_error*) {
  const auto& model = static_cast<Objects*>(self)->model_;
  auto** out = static_cast<char**>(calloc(model.size() + 1, sizeof(char*)));
  if (out == nullptr) return -ENOMEM;
  size_t count = 0;
  for (const auto& [path, object] : model)
    if (path != root_path) out[count++] = strdup(path.c_str());
  *nodes = out;
  return 0;
}

int Objects::update(const News& news) {
  Model next = describe(news.status);
  // What goes is told while it is still there: sd-bus asks for its interfaces.
  for (const auto& [path, object] : model_)
    if (next.count(path) == 0)
      if (int r = sd_bus_emit_object_removed(bus_, path.c_str()); r < 0) return r;
  model_.swap(next);
  const Model& before = next;
  is_away_ = !news.status;
  if (is_away_) away_ = news.status.error();
  for (const auto& [path, object] : model_) {
    const auto old = before.find(path);
    if (old == before.end()) {
      if (int r = sd_bus_emit_object_added(bus_, path.c_str()); r < 0) return r;
      continue;
    }
    std::vector<char*> changed;
    for (size_t i = 0; i < object.properties.size(); ++i)
      if (object.properties[i].second != old->second.properties[i].second)
        changed.push_back(
            const_cast<char*>(object.properties[i].first));  // sd-bus takes them so, and leaves them alone
    if (changed.empty()) continue;
    changed.push_back(nullptr);
    if (int r = sd_bus_emit_properties_changed_strv(bus_, path.c_str(), object.interface, changed.data());
        r < 0)
      return r;
  }
  for (const auto& event : news.events)
    if (int r = tell(event); r < 0) return r;
  return 0;
}

int Objects::tell(const api::Event& e) {
  const auto text = [](const std::string& value) { return to_utf8(value); };
  return sd_bus_emit_signal(bus_, root_path, root_interface, "Event", "ssssstt", text(e.kind()).c_str(),
                            text(e.object()).c_str(), text(e.old_value()).c_str(),
                            text(e.new_value()).c_str(), text(e.cause()).c_str(), e.wall_time_ms(),
                            e.dropped());
}

}  // namespace holdfast::dbus
