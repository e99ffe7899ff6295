// libholdfast for C++: the C interface (cluster.h) with owners and exceptions. Header only, so that it fits any compiler and
// standard library; C++17.
#pragma once

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "cluster.h"

namespace holdfast_api {

struct Failure : std::runtime_error {
  explicit Failure(const holdfast_error& error)
      : std::runtime_error(error.message), code(error.code), hint(error.hint) {}
  int code;
  std::string hint;
};

class Transaction {
 public:
  Transaction& set(const std::string& key, const std::string& name, const std::string& text) {
    holdfast_set_text(t_.get(), key.c_str(), name.c_str(), text.c_str());
    return *this;
  }
  Transaction& set(const std::string& key, const std::string& name, uint64_t number) {
    holdfast_set_number(t_.get(), key.c_str(), name.c_str(), number);
    return *this;
  }
  Transaction& remove(const std::string& key) {
    holdfast_delete(t_.get(), key.c_str(), nullptr);
    return *this;
  }
  Transaction& expect(const std::string& key, const std::string& name, uint64_t number) {
    const holdfast_value value{HOLDFAST_NUMBER, number, nullptr, 0};
    holdfast_expect(t_.get(), key.c_str(), name.c_str(), &value);
    return *this;
  }
  Transaction& expect_none(const std::string& key, const std::string& name) {
    holdfast_expect(t_.get(), key.c_str(), name.c_str(), nullptr);
    return *this;
  }

 private:
  friend class Cluster;
  struct Free {
    void operator()(holdfast_transaction* t) const { holdfast_commit(nullptr, t, nullptr, nullptr, nullptr); }
  };
  std::unique_ptr<holdfast_transaction, Free> t_{holdfast_begin()};
};

class Cluster {
 public:
  explicit Cluster(const std::string& program, int timeout_ms = 5000) {
    holdfast_error error{};
    client_.reset(holdfast_connect(program.c_str(), timeout_ms, &error));
    if (!client_) throw Failure(error);
  }

  // Another node, where this machine's service cannot help; or only `node`. See holdfast_connect_anywhere().
  static Cluster anywhere(const std::string& program, const std::string& node = {}, int timeout_ms = 10000) {
    holdfast_error error{};
    Cluster out;
    out.client_.reset(holdfast_connect_anywhere(program.c_str(), node.empty() ? nullptr : node.c_str(), timeout_ms, &error));
    if (!out.client_) throw Failure(error);
    return out;
  }
  std::string node() const { return holdfast_node(client_.get()); }  // empty: the service of this machine

  std::string status() const {  // JSON
    holdfast_error error{};
    const std::unique_ptr<char, Free> text(holdfast_status(client_.get(), &error));
    if (!text) throw Failure(error);
    return text.get();
  }
  void command(const std::string& verb, const std::string& object, const std::string& target = {}, int wait_ms = 0) {
    holdfast_error error{};
    if (holdfast_command(client_.get(), verb.c_str(), object.c_str(), target.c_str(), nullptr, wait_ms, &error) != 0)
      throw Failure(error);
  }
  std::optional<std::string> text(const std::string& key, const std::string& name) const {
    const auto value = get(key, name);
    if (!value) return std::nullopt;
    return std::string(value->data, value->size);
  }
  std::optional<uint64_t> number(const std::string& key, const std::string& name) const {
    const auto value = get(key, name);
    if (!value) return std::nullopt;
    return value->number;
  }
  uint64_t commit(Transaction transaction, const std::string& cause) {
    holdfast_error error{};
    uint64_t sequence = 0;
    if (holdfast_commit(client_.get(), transaction.t_.release(), cause.c_str(), &sequence, &error) != 0)
      throw Failure(error);
    return sequence;
  }

  // Changes at and below `keys`; this connection takes no other calls then.
  void watch(const std::vector<std::string>& keys) {
    std::vector<const char*> list;
    for (const auto& key : keys) list.push_back(key.c_str());
    list.push_back(nullptr);
    holdfast_error error{};
    if (holdfast_subscribe(client_.get(), nullptr, nullptr, list.data(), 0, &error) != 0) throw Failure(error);
  }
  // Its texts live until the next call. Nothing: none came in time.
  std::optional<holdfast_event> next(int timeout_ms) {
    holdfast_error error{};
    holdfast_event event{};
    const int came = holdfast_next_event(client_.get(), &event, timeout_ms, &error);
    if (came < 0) throw Failure(error);
    return came == 1 ? std::optional(event) : std::nullopt;
  }
  int descriptor() const { return holdfast_descriptor(client_.get()); }

 private:
  Cluster() = default;
  struct Free {
    void operator()(void* memory) const { holdfast_free(memory); }
  };
  struct Close {
    void operator()(holdfast_client* client) const { holdfast_close(client); }
  };
  std::unique_ptr<holdfast_value, Free> get(const std::string& key, const std::string& name) const {
    holdfast_error error{};
    std::unique_ptr<holdfast_value, Free> value(holdfast_get(client_.get(), key.c_str(), name.c_str(), &error));
    if (!value && error.code != HOLDFAST_NOT_FOUND) throw Failure(error);
    return value;
  }
  std::unique_ptr<holdfast_client, Close> client_;
};

}  // namespace holdfast_api
