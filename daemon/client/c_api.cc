// The C interface of libholdfast (holdfast/cluster.h). No exception leaves it: memory that runs out ends the
// program, as everywhere in this project.
#include <cstdlib>
#include <cstring>
#include <nlohmann/json.hpp>

#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "holdfast/cluster.h"
#include "holdfast/elsewhere.h"

using namespace holdfast;

struct holdfast_client {
  client::Client connection;
  api::Event event;  // whose texts the application reads
  std::string node;  // likewise
};
struct holdfast_transaction {
  tree::Transaction transaction;
};

namespace {

constexpr Duration answer_max = Duration::seconds(30);

void copy(char* to, size_t size, const std::string& text) {
  const size_t length = std::min(size - 1, text.size());
  memcpy(to, text.data(), length);
  to[length] = '\0';
}

int refuse(holdfast_error* out, const Error& error) {
  if (out == nullptr) return -1;
  Error plain = error;
  plain.hint.clear();
  out->code = static_cast<int>(error.code);
  copy(out->message, sizeof out->message, plain.text());
  copy(out->hint, sizeof out->hint, error.hint);
  return -1;
}

char* to_c(const std::string& text) {
  auto* out = static_cast<char*>(malloc(text.size() + 1));
  if (out == nullptr) abort();
  memcpy(out, text.c_str(), text.size() + 1);
  return out;
}

tree::Value value_of(const holdfast_value& value) {
  tree::Value out;
  const std::string bytes(value.data == nullptr ? "" : value.data, value.data == nullptr ? 0 : value.size);
  if (value.kind == HOLDFAST_NUMBER) out.set_number(value.number);
  if (value.kind == HOLDFAST_TEXT) out.set_text(bytes);
  if (value.kind == HOLDFAST_BINARY) out.set_binary(bytes);
  if (value.kind == HOLDFAST_LIST) {
    out.mutable_list();
    for (size_t at = 0; at < bytes.size();) {
      const std::string item(bytes.c_str() + at);
      at += item.size() + 1;
      out.mutable_list()->add_items(item);
    }
  }
  return out;
}

tree::Change* change(holdfast_transaction* t, tree::Change::Kind kind, const char* key, const char* name) {
  auto* out = t->transaction.add_changes();
  out->set_kind(kind);
  out->set_key(key);
  if (name != nullptr) out->set_name(name);
  return out;
}

template <typename Add>
void each(const char* const* list, Add add) {
  for (; list != nullptr && *list != nullptr; ++list) add(*list);
}

}  // namespace

holdfast_client* holdfast_connect(const char* program, int timeout_ms, holdfast_error* error) {
  auto made = client::Client::connect(client::default_socket(), Duration::milliseconds(timeout_ms), program);
  if (made) return new holdfast_client{std::move(*made), {}, {}};
  refuse(error, made.error());
  return nullptr;
}
holdfast_client* holdfast_connect_anywhere(const char* program, const char* node, int timeout_ms,
                                           holdfast_error* error) {
  client::Wish wish;
  if (node != nullptr) wish.node = node;
  auto made = client::connect_anywhere(wish, Duration::milliseconds(timeout_ms), program, nullptr);
  if (made) {
    std::string name = made->node();
    return new holdfast_client{std::move(*made), {}, std::move(name)};
  }
  refuse(error, made.error());
  return nullptr;
}
const char* holdfast_node(const holdfast_client* client) {
  return client->node.c_str();
}
void holdfast_close(holdfast_client* client) {
  delete client;
}
void holdfast_free(void* memory) {
  free(memory);
}

char* holdfast_status(holdfast_client* client, holdfast_error* error) {
  auto status = client->connection.status(answer_max);
  if (status)
    return to_c(client::to_json(*status).dump(-1, ' ', false, client::Json::error_handler_t::replace));
  refuse(error, status.error());
  return nullptr;
}

int holdfast_command(holdfast_client* client, const char* verb, const char* object, const char* target,
                     const char* const* properties, int wait_ms, holdfast_error* error) {
  api::Command command;
  command.set_verb(client::command_named(verb));
  if (command.verb() == api::Command::NONE)
    return refuse(error,
                  {ErrorCode::invalid_argument, 0, fmt::format("Unknown command '{}'", verb),
                   "Join the noun and the verb of a holdfast command, as in group-move or resource-online"});
  if (object != nullptr) command.set_object(object);
  if (target != nullptr) command.set_target(target);
  command.set_wait_ms(static_cast<uint32_t>(std::max(0, wait_ms)));
  each(properties, [&](const std::string& text) {
    auto* p = command.add_properties();
    p->set_name(text.substr(0, text.find('=')));
    p->set_value(text.substr(std::min(text.size(), p->name().size() + 1)));
  });
  auto done = client->connection.command(command, answer_max);
  return done ? 0 : refuse(error, done.error());
}

holdfast_value* holdfast_get(holdfast_client* client, const char* key, const char* name,
                             holdfast_error* error) {
  auto tree = client->connection.read_tree(key, answer_max, 1);
  if (!tree) {
    refuse(error, tree.error());
    return nullptr;
  }
  for (const auto& found : tree->keys()) {
    auto value = found.values().find(name);
    if (found.path() != key || value == found.values().end()) continue;
    const tree::Value& v = value->second;
    std::string bytes = v.has_text() ? v.text() : v.binary();
    for (const auto& item : v.list().items()) bytes += item + std::string(1, '\0');
    // One piece of memory, so that one call frees it.
    auto* out = static_cast<holdfast_value*>(malloc(sizeof(holdfast_value) + bytes.size() + 1));
    if (out == nullptr) abort();
    char* data = reinterpret_cast<char*>(out + 1);
    memcpy(data, bytes.c_str(), bytes.size() + 1);
    const int kind = v.has_text()     ? HOLDFAST_TEXT
                     : v.has_number() ? HOLDFAST_NUMBER
                     : v.has_binary() ? HOLDFAST_BINARY
                                      : HOLDFAST_LIST;
    *out = {kind, v.number(), data, bytes.size()};
    return out;
  }
  refuse(error,
         {ErrorCode::not_found, 0,
          fmt::format("Cannot read value '{}' of key '{}': the value does not exist, or you may not read it",
                      name, key),
          ""});
  return nullptr;
}

holdfast_transaction* holdfast_begin(void) {
  return new holdfast_transaction;
}
void holdfast_set_text(holdfast_transaction* t, const char* key, const char* name, const char* text) {
  change(t, tree::Change::SET_VALUE, key, name)->mutable_value()->set_text(text);
}
void holdfast_set_number(holdfast_transaction* t, const char* key, const char* name, uint64_t number) {
  change(t, tree::Change::SET_VALUE, key, name)->mutable_value()->set_number(number);
}
void holdfast_set_binary(holdfast_transaction* t, const char* key, const char* name, const void* data,
                         size_t size) {
  change(t, tree::Change::SET_VALUE, key, name)->mutable_value()->set_binary(data, size);
}
void holdfast_delete(holdfast_transaction* t, const char* key, const char* name) {
  change(t, name == nullptr ? tree::Change::DELETE_KEY : tree::Change::DELETE_VALUE, key, name);
}
void holdfast_expect(holdfast_transaction* t, const char* key, const char* name,
                     const holdfast_value* value) {
  auto* p = t->transaction.add_preconditions();
  p->set_kind(tree::Precondition::VALUE_EQUALS);
  p->set_key(key);
  p->set_name(name);
  if (value != nullptr) *p->mutable_value() = value_of(*value);
}
int holdfast_commit(holdfast_client* client, holdfast_transaction* t, const char* cause, uint64_t* sequence,
                    holdfast_error* error) {
  const std::unique_ptr<holdfast_transaction> owned(t);
  if (client == nullptr) return 0;
  auto done = client->connection.transact(t->transaction, cause == nullptr ? "" : cause, answer_max);
  if (!done) return refuse(error, done.error());
  if (sequence != nullptr) *sequence = done->sequence();
  return 0;
}

int holdfast_subscribe(holdfast_client* client, const char* const* kinds, const char* const* objects,
                       const char* const* keys, int history, holdfast_error* error) {
  api::Subscribe wanted;
  wanted.set_history(history != 0);
  each(kinds, [&](const char* kind) { wanted.add_kinds(kind); });
  each(objects, [&](const char* object) { wanted.add_objects(object); });
  each(keys, [&](const char* key) { wanted.add_keys(key); });
  auto sent = client->connection.subscribe(wanted, answer_max);
  return sent ? 0 : refuse(error, sent.error());
}

int holdfast_next_event(holdfast_client* client, holdfast_event* event, int timeout_ms,
                        holdfast_error* error) {
  auto next = client->connection.next_event(Duration::milliseconds(timeout_ms));
  if (!next) return next.error().code == ErrorCode::timeout ? 0 : refuse(error, next.error());
  api::Event& e = client->event = std::move(*next);
  if (e.has_change()) {
    const auto text = [](const tree::Value& value) {
      return value.has_number() ? std::to_string(value.number()) : value.text();
    };
    e.set_old_value(text(e.change().old_value()));
    e.set_new_value(text(e.change().new_value()));
  }
  *event = {e.number(),
            e.dropped(),
            e.wall_time_ms(),
            e.kind().c_str(),
            e.object().c_str(),
            e.old_value().c_str(),
            e.new_value().c_str(),
            e.cause().c_str(),
            e.node().c_str(),
            e.change().name().c_str(),
            e.sequence()};
  return 1;
}

int holdfast_descriptor(const holdfast_client* client) {
  return client->connection.descriptor();
}
