// The database of the cluster on D-Bus: org.holdfast.Cluster1.Database.
#include <climits>
#include <cstring>

#include "base/text/utf8.h"
#include "frontends/dbus/methods.h"
#include "frontends/dbus/objects.h"

namespace holdfast::dbus {
namespace {

using Change = tree::Change;

int append_text(sd_bus_message* m, const std::string& text) {
  return sd_bus_message_append(m, "s", to_utf8(text).c_str());
}

// A text that D-Bus cannot carry arrives as bytes.
int append_value(sd_bus_message* m, const tree::Value& value) {
  if (value.has_number()) return sd_bus_message_append(m, "v", "t", value.number());
  const std::string& text = value.text();
  if (value.has_text() && text.find('\0') == std::string::npos && to_utf8(text) == text)
    return sd_bus_message_append(m, "v", "s", text.c_str());
  int r = sd_bus_message_open_container(m, 'v', value.has_list() ? "as" : "ay");
  if (value.has_list()) {
    if (r >= 0) r = sd_bus_message_open_container(m, 'a', "s");
    for (const auto& item : value.list().items())
      if (r >= 0) r = append_text(m, item);
    if (r >= 0) r = sd_bus_message_close_container(m);
  } else if (r >= 0) {
    const std::string& bytes = value.has_text() ? text : value.binary();
    r = sd_bus_message_append_array(m, 'y', bytes.data(), bytes.size());
  }
  return r < 0 ? r : sd_bus_message_close_container(m);
}

// Text, any whole number that is not negative, bytes, or a list of texts.
int read_value(sd_bus_message* m, tree::Value* out) {
  const char* type = nullptr;
  int r = sd_bus_message_peek_type(m, nullptr, &type);
  if (r >= 0) r = sd_bus_message_enter_container(m, 'v', type);
  if (r < 0) return r;
  if (strcmp(type, "s") == 0) {
    const char* text = nullptr;
    if ((r = sd_bus_message_read(m, "s", &text)) >= 0) out->set_text(text);
  } else if (strcmp(type, "as") == 0) {
    out->mutable_list();
    r = sd_bus_message_enter_container(m, 'a', "s");
    const char* item = nullptr;
    while (r >= 0 && (r = sd_bus_message_read(m, "s", &item)) > 0) out->mutable_list()->add_items(item);
    if (r >= 0) r = sd_bus_message_exit_container(m);
  } else if (strcmp(type, "ay") == 0) {
    const void* bytes = nullptr;
    size_t size = 0;
    if ((r = sd_bus_message_read_array(m, 'y', &bytes, &size)) >= 0) out->set_binary(bytes, size);
  } else if (strlen(type) == 1 && strchr("ynqiuxt", *type) != nullptr) {
    union {
      uint8_t y;
      int16_t n;
      uint16_t q;
      int32_t i;
      uint32_t u;
      int64_t x;
      uint64_t t;
    } number{};
    r = sd_bus_message_read_basic(m, *type, &number);
    const int64_t is = *type == 'n' ? number.n : *type == 'i' ? number.i : *type == 'x' ? number.x : 0;
    if (is < 0) return -EINVAL;
    out->set_number(strchr("nix", *type) != nullptr ? static_cast<uint64_t>(is)
                    : *type == 'y'                  ? number.y
                    : *type == 'q'                  ? number.q
                    : *type == 'u'                  ? number.u
                                                    : number.t);
  } else {
    return -EINVAL;
  }
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

// Each item of an array of (key, name) or (key, name, value).
template <typename Each>
int read_items(sd_bus_message* m, bool values, Each each) {
  const char* type = values ? "ssv" : "ss";
  int r = sd_bus_message_enter_container(m, 'a', values ? "(ssv)" : "(ss)");
  while (r >= 0 && (r = sd_bus_message_enter_container(m, 'r', type)) > 0) {
    const char *key = nullptr, *name = nullptr;
    tree::Value value;
    r = sd_bus_message_read(m, "ss", &key, &name);
    if (r >= 0 && values) r = read_value(m, &value);
    if (r >= 0) r = sd_bus_message_exit_container(m);
    if (r >= 0) each(key, name, value);
  }
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

int commit(sd_bus_message* m, void* self, tree::Transaction transaction, sd_bus_error* error) {
  Question q;
  q.change = true;
  *q.request.mutable_transact()->mutable_transaction() = std::move(transaction);
  q.answer = [](sd_bus_message* reply, const api::Response& r) {
    return sd_bus_message_append(reply, "t", r.sequence());
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

void add_change(tree::Transaction* t, Change::Kind kind, const char* key, const char* name,
                const tree::Value& value) {
  auto* change = t->add_changes();
  change->set_kind(kind);
  change->set_key(key);
  change->set_name(name);
  if (kind == Change::SET_VALUE) *change->mutable_value() = value;
}

int on_read(sd_bus_message* m, void* self, sd_bus_error* error) {
  const char* key = nullptr;
  uint32_t depth = 0;
  if (int r = sd_bus_message_read(m, "su", &key, &depth); r < 0) return r;
  Question q;
  q.request.mutable_read_tree()->set_prefix(key);
  q.request.mutable_read_tree()->set_depth(depth);
  q.answer = [](sd_bus_message* reply, const api::Response& response) {
    int r = sd_bus_message_open_container(reply, 'a', "{sa{sv}}");
    for (const auto& found : response.tree().keys()) {
      if (r >= 0) r = sd_bus_message_open_container(reply, 'e', "sa{sv}");
      if (r >= 0) r = append_text(reply, found.path());
      if (r >= 0) r = sd_bus_message_open_container(reply, 'a', "{sv}");
      for (const auto& entry : found.values()) {
        if (r >= 0) r = sd_bus_message_open_container(reply, 'e', "sv");
        if (r >= 0) r = append_text(reply, entry.first);
        if (r >= 0) r = append_value(reply, entry.second);
        if (r >= 0) r = sd_bus_message_close_container(reply);
      }
      if (r >= 0) r = sd_bus_message_close_container(reply);
      if (r >= 0) r = sd_bus_message_close_container(reply);
    }
    return r < 0 ? r : sd_bus_message_close_container(reply);
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

int on_set(sd_bus_message* m, void* self, sd_bus_error* error) {
  const char *key = nullptr, *name = nullptr;
  tree::Value value;
  int r = sd_bus_message_read(m, "ss", &key, &name);
  if (r >= 0) r = read_value(m, &value);
  if (r < 0) return r;
  tree::Transaction transaction;
  add_change(&transaction, Change::SET_VALUE, key, name, value);
  return commit(m, self, std::move(transaction), error);
}

int on_commit(sd_bus_message* m, void* self, sd_bus_error* error) {
  tree::Transaction transaction;
  const auto expect = [&](const char* key, const char* name, const tree::Value& value) {
    auto* p = transaction.add_preconditions();
    p->set_kind(tree::Precondition::VALUE_EQUALS);
    p->set_key(key);
    p->set_name(name);
    if (value.kind_case() != tree::Value::KIND_NOT_SET) *p->mutable_value() = value;
  };
  int r = read_items(m, true, expect);
  if (r >= 0) r = read_items(m, false, expect);
  if (r >= 0)
    r = read_items(m, true, [&](const char* key, const char* name, const tree::Value& value) {
      add_change(&transaction, Change::SET_VALUE, key, name, value);
    });
  if (r >= 0)
    r = read_items(m, false, [&](const char* key, const char* name, const tree::Value& value) {
      add_change(&transaction, *name == '\0' ? Change::DELETE_KEY : Change::DELETE_VALUE, key, name, value);
    });
  return r < 0 ? r : commit(m, self, std::move(transaction), error);
}

}  // namespace

const sd_bus_vtable* database_methods() {
  static const sd_bus_vtable table[] = {
      SD_BUS_VTABLE_START(0),
      SD_BUS_METHOD_WITH_NAMES("Read", "su", SD_BUS_PARAM(key) SD_BUS_PARAM(depth), "a{sa{sv}}",
                               SD_BUS_PARAM(keys), on_read, SD_BUS_VTABLE_UNPRIVILEGED),
      SD_BUS_METHOD_WITH_NAMES("Set", "ssv", SD_BUS_PARAM(key) SD_BUS_PARAM(name) SD_BUS_PARAM(value), "t",
                               SD_BUS_PARAM(sequence), on_set, SD_BUS_VTABLE_UNPRIVILEGED),
      SD_BUS_METHOD_WITH_NAMES("Commit", "a(ssv)a(ss)a(ssv)a(ss)",
                               SD_BUS_PARAM(expect) SD_BUS_PARAM(expect_none) SD_BUS_PARAM(set)
                                   SD_BUS_PARAM(remove),
                               "t", SD_BUS_PARAM(sequence), on_commit, SD_BUS_VTABLE_UNPRIVILEGED),
      SD_BUS_VTABLE_END};
  return table;
}

}  // namespace holdfast::dbus
