// Tree: the cluster configuration database in memory. Keys are paths, each holds named, typed values.
//
// Pure and deterministic: the same transactions in the same order give the same tree on every node, byte for
// byte (see digest()). The locker validates each transaction once, with check(). After that, apply() on the
// same tree cannot fail. Not thread-safe: the core's thread owns the tree.
//
// Invariants:
//   T1  Every key's parent exists.
//   T2  changed_at of a key is the sequence of the last transaction that touched it or created or deleted a
//       child; newest_below is the same of the key and everything below it.
//   T3  The index has each resource that names a group, and nothing else.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "model/database/field.h"
#include "model/database/paths.h"
#include "proto/tree.pb.h"

namespace holdfast::core {

using tree::Transaction;

// The limits that check() enforces.
struct TreeLimits {
  static constexpr size_t path_bytes_max = 512;
  static constexpr size_t name_bytes_max = 128;
  static constexpr size_t value_bytes_max = 64 * 1024;
  // Enough to restore a thousand groups with four thousand resources in one update.
  static constexpr size_t changes_max = 65536, preconditions_max = 65536;
  static constexpr size_t transaction_bytes_max = 2816 * 1024;
  // The serialized size. A checkpoint slot on the quorum LUN has 10 MiB.
  static constexpr size_t tree_bytes_max = 9984 * 1024;
  // Applications must leave room for the cluster's runtime state.
  static constexpr size_t application_bytes_max = 7680 * 1024;
};

// Compares the first byte inline. It usually differs, and calling memcmp would dominate a lookup.
struct ByName {
  using is_transparent = void;  // NOLINT(readability-identifier-naming): the standard library's word
  // The linker may keep a map's code from a target that is optimized for size, so inlining is forced.
  [[gnu::always_inline, gnu::flatten]] bool operator()(std::string_view a, std::string_view b) const {
    if (!a.empty() && !b.empty() && a[0] != b[0]) return std::char_traits<char>::lt(a[0], b[0]);
    return a.compare(b) < 0;
  }
};
using NamedValues = std::map<std::string, Value, ByName>;

// Describes one change. `name` is empty if the key itself was created or deleted.
struct ChangeNotice {
  enum class Kind : uint8_t { key_created, key_deleted, value_set, value_deleted };
  Kind kind;
  std::string key;
  std::string name;
  Value old_value;  // kind not set when there was none
  Value new_value;
  NamedValues deleted;  // for key_deleted: the values of the key
};

// Converts a notice to its Protobuf form.
tree::PastChange past_change(const ChangeNotice& notice);

class Tree {
 public:
  struct Key {
    NamedValues values;
    uint64_t changed_at = 0;
    uint64_t newest_below = 0;

    uint64_t get(const NumberField& field) const;
    bool get(const FlagField& field) const;
    std::string get(const TextField& field) const;
    std::vector<std::string> get(const ListField& field) const;
    // find() returns null for an absent value. The others return the fallback, also for the wrong type.
    const Value* find(std::string_view name) const;
    std::string text(std::string_view name, std::string_view fallback = {}) const;
    uint64_t number(std::string_view name, uint64_t fallback = 0) const;
    std::vector<std::string> list(std::string_view name) const;
  };

  // Returns null if the key is absent. The pointer is valid until the next apply().
  const Key* find(std::string_view path) const;
  // Returns an empty key if the path does not exist.
  const Key& key(std::string_view path) const;
  const Value* find_value(std::string_view path, std::string_view name) const;
  bool exists(std::string_view path) const { return find(path) != nullptr; }

  template <Field F>
  auto get(std::string_view path, const F& field) const {
    return key(path).get(field);
  }
  // These take names that are known only at run time. They return the fallback if the value is absent or has
  // another type.
  std::string text(std::string_view path, std::string_view name, std::string_view fallback = {}) const;
  uint64_t number(std::string_view path, std::string_view name, uint64_t fallback = 0) const;
  std::vector<std::string> list(std::string_view path, std::string_view name) const;

  // Names of the direct children of `path`, in byte order. "" = the root.
  std::vector<std::string> children(std::string_view path) const;
  // Also passes the key of each child, which saves a lookup.
  void visit_children(std::string_view path,
                      const std::function<void(std::string_view name, const Key&)>& each) const;
  // Returns the resources of the group in byte order, from an index.
  std::vector<std::string> resources_of(std::string_view group) const;
  // All keys at or below `path`, in order.
  std::vector<std::string> subtree(std::string_view path) const;
  // Visits the keys of subtree() without copying them, until `each` returns false.
  void visit(std::string_view path, const std::function<bool(const std::string&, const Key&)>& each) const;

  // Fails with `conflict` for an unmet precondition, `invalid_argument` for a malformed change, and `full`
  // for an exceeded limit.
  Status check(const Transaction& transaction) const;
  // Selects the notices of apply(). `without_new_values` omits the values of newly created keys.
  enum class NoticeDetail : uint8_t { nothing, without_new_values, everything };
  // Applies all changes as update `sequence`, and returns the effective changes in order. Setting a value to
  // its current content gives no notice. Skips malformed changes, which check() would have rejected.
  std::vector<ChangeNotice> apply(const Transaction& transaction, Sequence sequence,
                                  NoticeDetail tell = NoticeDetail::everything);

  tree::Tree to_proto(std::string_view prefix = {}) const;
  // Returns to_proto(), serialized as field `number`. Append the result to a serialized message to set that
  // field. This is ten times faster than building the message.
  std::string serialized_as_field(uint32_t number) const;
  static tree::Key to_proto(const std::string& path, const Key& key);
  // Replaces the whole tree. Fails with `corrupt` if a path is malformed.
  Status load(const tree::Tree& proto);

  // CRC32C over a canonical form: equal trees have equal digests.
  uint32_t digest() const;
  // Returns an upper bound on the serialized size of to_proto().
  size_t bytes() const { return cluster_bytes_ + application_bytes_; }

  // Aborts when T1 or T3 does not hold.
  void check_invariants() const;

 private:
  using Keys = std::map<std::string, Key, ByName>;
  struct Applying {
    Sequence sequence;
    NoticeDetail tell;
    std::vector<ChangeNotice> notices;
  };
  void set_value(Keys::iterator key, const tree::Change& change, Applying& update);
  void delete_value(const tree::Change& change, Applying& update);
  Keys::iterator create(std::string_view path, Applying& update);  // also returns an existing key
  void erase(const std::string& path, Applying& update);
  void index(const Keys::value_type& key);
  void unindex(const Keys::value_type& key);
  void touch(Keys::iterator key, Sequence sequence);
  void mark_above(std::string_view path, uint64_t sequence);
  Status check_precondition(const tree::Precondition& precondition) const;
  Status check_unchanged(const std::string& path, uint64_t since) const;
  Status check_change(const tree::Change& change) const;
  Status check_growth(const Transaction& transaction) const;
  size_t& bytes_of(std::string_view path);
  Keys keys_;
  std::set<std::pair<std::string, std::string>> index_;  // group, resource
  uint64_t newest_ = 0;                                  // newest_below of the root, which has no Key
  size_t cluster_bytes_ = 0, application_bytes_ = 0;
};

// True if `path` is `root` or a descendant. Every path is below "".
bool at_or_below(std::string_view path, std::string_view root);
// True outside the cluster's own roots. Applications and administrators can use these keys freely.
bool is_application_key(std::string_view path);

// A path such as "groups/web" consists of components. A component has no '/', control characters, or leading
// or trailing blanks, and is not "." or "..".
bool valid_path(std::string_view path);
bool valid_component(std::string_view name);
std::string parent_path(std::string_view path);

bool same_value(const Value& a, const Value& b);
// Formats a value for users. Lists are joined with ",", and binary data becomes "<n bytes>".
std::string display(const Value& value);

// Builds a transaction: Edit().require_key(key).set(key, group::Owner, 2).done().
class Edit {
 public:
  Edit& create(std::string key);
  Edit& remove(std::string key);
  template <Field F, typename T>
  Edit& set(std::string key, const F& field, T&& value) {
    return set(std::move(key), field.name, F::stored(std::forward<T>(value)));
  }
  Edit& set(std::string key, std::string_view name, std::string text);
  Edit& set(std::string key, std::string_view name, const char* text) {
    return set(std::move(key), name, std::string(text));
  }
  Edit& set(std::string key, std::string_view name, uint64_t number);
  Edit& set(std::string key, std::string_view name, std::vector<std::string> items);
  Edit& set(std::string key, std::string_view name, Value value);
  Edit& unset(std::string key, std::string_view name);
  Edit& require_key(std::string key);
  Edit& require_absent(std::string key);
  template <Field F, typename T>
  Edit& require_equal(std::string key, const F& field, T&& value) {
    return require_equal(std::move(key), field.name, F::stored(std::forward<T>(value)));
  }
  Edit& require_equal(std::string key, std::string_view name, Value value);
  Edit& require_unset(std::string key, std::string_view name);
  Edit& require_unchanged(std::string key, Sequence since);
  bool empty() const { return transaction_.changes_size() == 0; }
  const Transaction& done() const { return transaction_; }

 private:
  Transaction transaction_;
};

}  // namespace holdfast::core
