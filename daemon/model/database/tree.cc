#include "model/database/tree.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/crc32c.h"

namespace holdfast::core {
namespace {

using tree::Change;
using tree::Precondition;

constexpr char in_parts[] =
    "Split the transaction. To restore a backup of any size, use 'holdfast quorum rebuild --from'";

size_t value_bytes(const Value& v) {
  switch (v.kind_case()) {
    case Value::kText:
      return v.text().size();
    case Value::kNumber:
      return 8;
    case Value::kBinary:
      return v.binary().size();
    case Value::kList: {
      size_t n = 0;
      for (const auto& item : v.list().items()) n += item.size() + 4;
      return n;
    }
    default:
      return 0;
  }
}

// The maximum Protobuf overhead: tags, lengths, and the changed_at of a key.
constexpr size_t key_framing_bytes = 19, value_framing_bytes = 11;

size_t written_bytes(std::string_view path) {
  return path.size() + key_framing_bytes;
}
size_t written_bytes(std::string_view name, const Value& value) {
  return name.size() + value.ByteSizeLong() + value_framing_bytes;
}

void digest_string(uint32_t& crc, std::string_view s) {
  uint64_t size = s.size();
  crc = crc32c(&size, sizeof size, crc);
  crc = crc32c(s.data(), s.size(), crc);
}

void digest_value(uint32_t& crc, const Value& v) {
  uint32_t kind = v.kind_case();
  crc = crc32c(&kind, sizeof kind, crc);
  if (v.has_text()) digest_string(crc, v.text());
  if (v.has_number()) {
    uint64_t n = v.number();
    crc = crc32c(&n, sizeof n, crc);
  }
  if (v.has_binary()) digest_string(crc, v.binary());
  if (v.has_list())
    for (const auto& item : v.list().items()) digest_string(crc, item);
}

// Appends a length-delimited Protobuf field.
void append_field(std::string& to, uint32_t number, std::string_view bytes) {
  using Stream = google::protobuf::io::CodedOutputStream;
  constexpr uint32_t length_delimited = 2;
  uint8_t head[16];
  const uint8_t* end = Stream::WriteVarint64ToArray(
      bytes.size(), Stream::WriteTagToArray(number << 3 | length_delimited, head));
  to.append(reinterpret_cast<const char*>(head), static_cast<size_t>(end - head)).append(bytes);
}

std::string_view parent_of(std::string_view path) {
  const size_t slash = path.rfind('/');
  return path.substr(0, slash == std::string_view::npos ? 0 : slash);
}

constexpr std::string_view resources_root = "resources", group_name = "Group";

// Returns the index entry for a key, if it has one.
std::optional<std::pair<std::string, std::string>> indexed(std::string_view path, const Tree::Key& key) {
  if (parent_of(path) != resources_root) return std::nullopt;
  std::string group = key.text(group_name);
  if (group.empty()) return std::nullopt;
  return std::pair{std::move(group), std::string(path.substr(resources_root.size() + 1))};
}

// Also accepts text, because resource parameters are stored in the form that plug-ins receive.
bool read_number(const Value& v, uint64_t* out) {
  if (v.has_number()) return *out = v.number(), true;
  if (!v.has_text()) return false;
  const char* end = v.text().data() + v.text().size();
  const auto read = std::from_chars(v.text().data(), end, *out);
  return read.ec == std::errc() && read.ptr == end;
}

}  // namespace

bool at_or_below(std::string_view path, std::string_view root) {
  if (root.empty()) return true;
  return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

bool is_application_key(std::string_view path) {
  static constexpr std::string_view roots[] = {"cluster", "nodes", "groups",     "resources",
                                               "revoked", "types", "unconfirmed"};
  return !is_in(path.substr(0, path.find('/')), roots);
}

bool valid_component(std::string_view name) {
  if (name.empty() || name.size() > TreeLimits::name_bytes_max || name == "." || name == "..") return false;
  if (name.front() == ' ' || name.back() == ' ') return false;
  for (char c : name)
    if (c == '/' || static_cast<unsigned char>(c) < 0x20 || c == 0x7f) return false;
  return true;
}

bool valid_path(std::string_view path) {
  if (path.empty() || path.size() > TreeLimits::path_bytes_max) return false;
  while (true) {
    auto slash = path.find('/');
    if (!valid_component(path.substr(0, slash))) return false;
    if (slash == std::string_view::npos) return true;
    path.remove_prefix(slash + 1);
  }
}

std::string parent_path(std::string_view path) {
  return std::string(parent_of(path));
}

const Tree::Key* Tree::find(std::string_view path) const {
  auto it = keys_.find(path);
  return it == keys_.end() ? nullptr : &it->second;
}

const Tree::Key& Tree::key(std::string_view path) const {
  static const Key none;
  const Key* key = find(path);
  return key ? *key : none;
}

uint64_t Tree::Key::get(const NumberField& field) const {
  const Value* v = find(field);
  uint64_t number = 0;
  if (v == nullptr || !read_number(*v, &number)) return field.fallback;
  return std::clamp(number, field.min, field.max);
}
bool Tree::Key::get(const FlagField& field) const {
  const Value* v = find(field);
  uint64_t number = 0;
  return v != nullptr && read_number(*v, &number) ? number != 0 : field.fallback;
}
std::string Tree::Key::get(const TextField& field) const {
  return text(field, field.fallback);
}
std::vector<std::string> Tree::Key::get(const ListField& field) const {
  return list(field);
}

const Value* Tree::Key::find(std::string_view name) const {
  auto it = values.find(name);
  return it == values.end() ? nullptr : &it->second;
}

std::string Tree::Key::text(std::string_view name, std::string_view fallback) const {
  const Value* v = find(name);
  return v && v->has_text() ? v->text() : std::string(fallback);
}

uint64_t Tree::Key::number(std::string_view name, uint64_t fallback) const {
  const Value* v = find(name);
  return v && v->has_number() ? v->number() : fallback;
}

std::vector<std::string> Tree::Key::list(std::string_view name) const {
  const Value* v = find(name);
  if (!v || !v->has_list()) return {};
  return {v->list().items().begin(), v->list().items().end()};
}

const Value* Tree::find_value(std::string_view path, std::string_view name) const {
  return key(path).find(name);
}

std::string Tree::text(std::string_view path, std::string_view name, std::string_view fallback) const {
  return key(path).text(name, fallback);
}

uint64_t Tree::number(std::string_view path, std::string_view name, uint64_t fallback) const {
  return key(path).number(name, fallback);
}

std::vector<std::string> Tree::list(std::string_view path, std::string_view name) const {
  return key(path).list(name);
}

void Tree::visit(std::string_view path,
                 const std::function<bool(const std::string&, const Key&)>& each) const {
  auto it = keys_.begin();
  std::string below;
  if (!path.empty()) {
    if (auto root = keys_.find(path); root != keys_.end() && !each(root->first, root->second)) return;
    // Skip the siblings in between: "a-b" sorts before "a/b".
    below = std::string(path) + "/";
    it = keys_.lower_bound(below);
  }
  for (; it != keys_.end() && it->first.starts_with(below); ++it)
    if (!each(it->first, it->second)) return;
}

std::vector<std::string> Tree::subtree(std::string_view path) const {
  std::vector<std::string> out;
  visit(path, [&](const std::string& key, const Key&) {
    out.push_back(key);
    return true;
  });
  return out;
}

void Tree::visit_children(std::string_view path,
                          const std::function<void(std::string_view, const Key&)>& each) const {
  const std::string below = path.empty() ? "" : std::string(path) + "/";
  for (auto it = keys_.lower_bound(below); it != keys_.end() && it->first.starts_with(below); ++it) {
    const std::string_view name = std::string_view(it->first).substr(below.size());
    if (name.find('/') == std::string_view::npos) each(name, it->second);
  }
}

std::vector<std::string> Tree::children(std::string_view path) const {
  std::vector<std::string> out;
  visit_children(path, [&](std::string_view name, const Key&) { out.emplace_back(name); });
  return out;
}

std::vector<std::string> Tree::resources_of(std::string_view group) const {
  std::vector<std::string> out;
  for (auto it = index_.lower_bound({std::string(group), {}}); it != index_.end() && it->first == group; ++it)
    out.push_back(it->second);
  return out;
}

void Tree::index(const Keys::value_type& key) {
  if (auto entry = indexed(key.first, key.second)) index_.insert(std::move(*entry));
}

void Tree::unindex(const Keys::value_type& key) {
  if (const auto entry = indexed(key.first, key.second)) index_.erase(*entry);
}

Status Tree::check(const Transaction& t) const {
  const auto hold = [](int count, size_t most, const char* what) -> Status {
    if (static_cast<size_t>(count) <= most) return {};
    return fail(ErrorCode::full,
                fmt::format("the transaction is too large: the limit is {} {}, found {}", most, what, count),
                0, in_parts);
  };
  RETURN_IF_ERROR(hold(t.changes_size(), TreeLimits::changes_max, "changes"));
  RETURN_IF_ERROR(hold(t.preconditions_size(), TreeLimits::preconditions_max, "preconditions"));
  if (t.ByteSizeLong() > TreeLimits::transaction_bytes_max)
    return fail(ErrorCode::full, "the transaction is larger than 2.75 MiB", 0, in_parts);
  for (const auto& precondition : t.preconditions()) RETURN_IF_ERROR(check_precondition(precondition));
  for (const auto& change : t.changes()) RETURN_IF_ERROR(check_change(change));
  return check_growth(t);
}

Status Tree::check_precondition(const Precondition& p) const {
  const Key* key = find(p.key());
  switch (p.kind()) {
    case Precondition::KEY_EXISTS:
      if (!key) return fail(ErrorCode::conflict, fmt::format("'{}' does not exist", p.key()));
      return {};
    case Precondition::KEY_ABSENT:
      if (key) return fail(ErrorCode::conflict, fmt::format("'{}' already exists", p.key()));
      return {};
    case Precondition::VALUE_EQUALS: {
      const Value* v = find_value(p.key(), p.name());
      const bool wanted = p.has_value() && p.value().kind_case() != Value::KIND_NOT_SET;
      if (wanted == (v != nullptr) && (!v || same_value(*v, p.value()))) return {};
      return fail(ErrorCode::conflict,
                  fmt::format("'{}' of '{}' is {}, not {} as expected", p.name(), p.key(),
                              v ? "'" + display(*v) + "'" : "not set",
                              wanted ? "'" + display(p.value()) + "'" : "unset"),
                  0, "Read the current value, and repeat the change");
    }
    case Precondition::KEY_UNCHANGED:
      return check_unchanged(p.key(), p.sequence());
    default:
      return fail(ErrorCode::invalid_argument, "unknown kind of precondition");
  }
}

Status Tree::check_unchanged(const std::string& path, uint64_t since) const {
  const uint64_t newest = path.empty() ? newest_ : key(path).newest_below;
  if (newest <= since) return {};
  std::string changed = path;
  visit(path, [&](const std::string& below, const Key& key) {
    if (key.changed_at == newest) changed = below;
    return key.changed_at != newest;
  });
  return fail(ErrorCode::conflict,
              fmt::format("'{}' was changed by update {}, after update {}", changed, newest, since), 0,
              "Read the current value, and repeat the change");
}

Status Tree::check_change(const Change& c) const {
  if (!Change::Kind_IsValid(c.kind())) return fail(ErrorCode::invalid_argument, "unknown kind of change");
  if (!valid_path(c.key()))
    return fail(
        ErrorCode::invalid_argument, fmt::format("'{}' is not a valid key", c.key()), 0,
        "Use path components of 1 to 128 bytes, without control characters or leading and trailing blanks");
  if ((c.kind() == Change::SET_VALUE || c.kind() == Change::DELETE_VALUE) && !valid_component(c.name()))
    return fail(ErrorCode::invalid_argument, fmt::format("'{}' is not a valid value name", c.name()));
  if (c.kind() != Change::SET_VALUE) return {};
  if (c.value().kind_case() == Value::KIND_NOT_SET)
    return fail(ErrorCode::invalid_argument,
                fmt::format("value '{}' of '{}' has no type", c.name(), c.key()));
  const size_t size = value_bytes(c.value());
  if (size > TreeLimits::value_bytes_max)
    return fail(ErrorCode::full,
                fmt::format("value '{}' of '{}' has {} bytes; 64 KiB is the limit", c.name(), c.key(), size));
  return {};
}

// Counts only growth: deletions give no credit, and a replacement of equal size always passes.
Status Tree::check_growth(const Transaction& t) const {
  // Far from the limits, no lookups are needed: the transaction fits even if all its data is new.
  auto at_most = static_cast<size_t>(t.GetCachedSize());  // check() has measured it
  for (const auto& c : t.changes()) {
    at_most += value_framing_bytes;
    for (std::string_view path = c.key(); !path.empty(); path = parent_of(path))
      at_most += written_bytes(path);
  }
  if (bytes() + at_most <= TreeLimits::application_bytes_max) return {};
  size_t growth = 0;
  bool of_applications = false;
  std::set<std::string> fresh;  // the new keys, including parents
  for (const auto& c : t.changes()) {
    if (c.kind() != Change::SET_VALUE && c.kind() != Change::CREATE_KEY) continue;
    of_applications = of_applications || is_application_key(c.key());
    for (std::string path = c.key(); !path.empty() && !exists(path); path = parent_path(path)) {
      if (!fresh.insert(path).second) break;
      growth += written_bytes(path);
    }
    if (c.kind() != Change::SET_VALUE) continue;
    const Value* present = find_value(c.key(), c.name());
    const size_t before = present ? written_bytes(c.name(), *present) : 0;
    growth += std::max(written_bytes(c.name(), c.value()), before) - before;
  }
  if (growth == 0) return {};
  if (of_applications && bytes() + growth > TreeLimits::application_bytes_max)
    return fail(ErrorCode::full, "the cluster database has no room left for applications (7.5 MiB)", 0,
                "Delete unused keys with 'holdfast db delete', or keep large values in files");
  // An earlier release may have allowed applications more space. The cluster must still be able to write.
  const size_t others = std::min(application_bytes_, TreeLimits::application_bytes_max);
  if (cluster_bytes_ + others + growth > TreeLimits::tree_bytes_max)
    return fail(ErrorCode::full, "the cluster database is full (9.75 MiB)", 0,
                "Delete unused keys with 'holdfast db delete'");
  return {};
}

size_t& Tree::bytes_of(std::string_view path) {
  return is_application_key(path) ? application_bytes_ : cluster_bytes_;
}

void Tree::touch(Keys::iterator key, Sequence sequence) {
  key->second.changed_at = sequence.value;
  if (key->second.newest_below < sequence.value) mark_above(key->first, sequence.value);
}

// Raises newest_below from `path` towards the root, until a key is already up to date.
void Tree::mark_above(std::string_view path, uint64_t sequence) {
  while (!path.empty()) {
    auto it = keys_.find(path);
    if (it == keys_.end() || it->second.newest_below >= sequence) return;
    it->second.newest_below = sequence;
    path = parent_of(path);
  }
  newest_ = std::max(newest_, sequence);
}

Tree::Keys::iterator Tree::create(std::string_view path, Applying& update) {
  const auto next = keys_.lower_bound(path);
  if (next != keys_.end() && next->first == path) return next;
  if (const auto parent = parent_of(path); parent.empty())
    mark_above(parent, update.sequence.value);
  else if (next != keys_.begin() && std::prev(next)->first == parent)  // a first child needs no search
    touch(std::prev(next), update.sequence);
  else
    touch(create(parent, update), update.sequence);
  bytes_of(path) += written_bytes(path);
  if (update.tell != NoticeDetail::nothing)
    update.notices.push_back({ChangeNotice::Kind::key_created, std::string(path), {}, {}, {}, {}});
  return keys_.emplace_hint(next, path, Key{{}, update.sequence.value, update.sequence.value});
}

void Tree::erase(const std::string& path, Applying& update) {
  const auto root = keys_.find(path);
  if (root == keys_.end()) return;
  const auto remove = [&, &bytes = bytes_of(path)](Keys::iterator at) {
    unindex(*at);
    auto key = keys_.extract(at);
    bytes -= written_bytes(key.key());
    for (const auto& [name, value] : key.mapped().values) bytes -= written_bytes(name, value);
    if (update.tell != NoticeDetail::nothing)
      update.notices.push_back({ChangeNotice::Kind::key_deleted,
                                std::move(key.key()),
                                {},
                                {},
                                {},
                                std::move(key.mapped().values)});
  };
  // Remove the descendants first. They are contiguous, and sort before `path` plus the character after '/'.
  const std::string below = path + '/';
  const auto end = keys_.lower_bound(path + static_cast<char>('/' + 1));
  while (std::prev(end)->first.starts_with(below)) remove(std::prev(end));
  remove(root);
  if (const auto parent = parent_of(path); parent.empty())
    mark_above(parent, update.sequence.value);
  else
    touch(keys_.find(parent), update.sequence);
}

std::vector<ChangeNotice> Tree::apply(const Transaction& t, Sequence sequence, NoticeDetail tell) {
  Applying update{sequence, tell, {}};
  if (tell != NoticeDetail::nothing) update.notices.reserve(2 * static_cast<size_t>(t.changes_size()));
  auto key = keys_.end();  // the key of the previous change, which the next change usually shares
  // The notice for a new key implies that all its values are new.
  Applying of_a_new_key{sequence, NoticeDetail::nothing, {}};
  bool told = false;
  const auto go_to = [&](const std::string& path) {
    const size_t before = keys_.size();
    key = create(path, update);
    told = tell == NoticeDetail::without_new_values && keys_.size() > before;
  };
  for (const auto& c : t.changes()) {
    const bool same_key = key != keys_.end() && key->first == c.key();
    if (!same_key && !valid_path(c.key())) continue;
    switch (c.kind()) {
      case Change::CREATE_KEY:
        go_to(c.key());
        break;
      case Change::DELETE_KEY:
        erase(c.key(), update);
        key = keys_.end();
        break;
      case Change::SET_VALUE:
        if (!valid_component(c.name()) || c.value().kind_case() == Value::KIND_NOT_SET) break;
        if (!same_key) go_to(c.key());
        set_value(key, c, told ? of_a_new_key : update);
        break;
      case Change::DELETE_VALUE:
        delete_value(c, update);
        break;
      default:
        break;
    }
  }
  return std::move(update.notices);
}

void Tree::set_value(Keys::iterator key, const Change& c, Applying& update) {
  auto [it, fresh] = key->second.values.try_emplace(c.name());
  if (!fresh && same_value(it->second, c.value())) return;
  if (c.name() == group_name) unindex(*key);
  size_t& bytes = bytes_of(c.key());
  if (!fresh) bytes -= written_bytes(c.name(), it->second);
  if (update.tell != NoticeDetail::nothing) {
    ChangeNotice& notice = update.notices.emplace_back();
    notice.kind = ChangeNotice::Kind::value_set;
    notice.key = c.key();
    notice.name = c.name();
    notice.old_value.Swap(&it->second);
    if (update.tell == NoticeDetail::everything) notice.new_value = c.value();
  }
  it->second = c.value();
  if (c.name() == group_name) index(*key);
  bytes += written_bytes(c.name(), c.value());
  touch(key, update.sequence);
}

void Tree::delete_value(const Change& c, Applying& update) {
  auto k = keys_.find(c.key());
  if (k == keys_.end()) return;
  auto it = k->second.values.find(c.name());
  if (it == k->second.values.end()) return;
  if (c.name() == group_name) unindex(*k);
  bytes_of(c.key()) -= written_bytes(it->first, it->second);
  Value old_value = std::move(it->second);
  k->second.values.erase(it);
  touch(k, update.sequence);
  if (update.tell != NoticeDetail::nothing)
    update.notices.push_back(
        {ChangeNotice::Kind::value_deleted, c.key(), c.name(), std::move(old_value), {}, {}});
}

tree::Key Tree::to_proto(const std::string& path, const Key& key) {
  tree::Key out;
  out.set_path(path);
  out.set_changed_at(key.changed_at);
  for (const auto& [name, value] : key.values) (*out.mutable_values())[name] = value;
  return out;
}

tree::Tree Tree::to_proto(std::string_view prefix) const {
  tree::Tree out;
  visit(prefix, [&](const std::string& path, const Key& key) {
    *out.add_keys() = to_proto(path, key);
    return true;
  });
  return out;
}

std::string Tree::serialized_as_field(uint32_t number) const {
  constexpr uint32_t entry_key = 1, entry_value = 2;  // the field numbers of a Protobuf map entry
  std::string all, one, entry, bare;
  all.reserve(bytes());
  tree::Key head;
  for (const auto& [path, key] : keys_) {
    head.set_path(path);
    head.set_changed_at(key.changed_at);
    head.SerializeToString(&one);
    for (const auto& [name, value] : key.values) {
      value.SerializeToString(&bare);
      entry.clear();
      append_field(entry, entry_key, name);
      append_field(entry, entry_value, bare);
      append_field(one, tree::Key::kValuesFieldNumber, entry);
    }
    append_field(all, tree::Tree::kKeysFieldNumber, one);
  }
  std::string out;
  append_field(out, number, all);
  return out;
}

Status Tree::load(const tree::Tree& proto) {
  Tree fresh;
  for (const auto& k : proto.keys()) {
    if (!valid_path(k.path()))
      return fail(ErrorCode::corrupt, fmt::format("the database holds the malformed key '{}'", k.path()), 0,
                  "Use the copy of another node, or a backup");
    Applying update{Sequence{k.changed_at()}, NoticeDetail::nothing, {}};
    Key& key = fresh.create(k.path(), update)->second;
    for (const auto& [name, value] : k.values()) {
      if (!valid_component(name) || value.kind_case() == Value::KIND_NOT_SET)
        return fail(ErrorCode::corrupt, fmt::format("the database holds a malformed value in '{}'", k.path()),
                    0, "Use the copy of another node, or a backup");
      // A duplicate key counts once.
      if (key.values.emplace(name, value).second) fresh.bytes_of(k.path()) += written_bytes(name, value);
    }
  }
  // Creating a child has modified its parent, so restore the stored sequence numbers.
  for (const auto& k : proto.keys()) {
    fresh.keys_.find(k.path())->second.changed_at = k.changed_at();
    fresh.mark_above(k.path(), k.changed_at());
  }
  for (const auto& key : fresh.keys_) fresh.index(key);
  *this = std::move(fresh);
  return {};
}

uint32_t Tree::digest() const {
  uint32_t crc = 0;
  for (const auto& [path, key] : keys_) {
    digest_string(crc, path);
    crc = crc32c(&key.changed_at, sizeof key.changed_at, crc);
    for (const auto& [name, value] : key.values) {
      digest_string(crc, name);
      digest_value(crc, value);
    }
  }
  return crc;
}

void Tree::check_invariants() const {
  // Adjacent siblings share one lookup of their parent.
  std::string_view found;
  size_t in_groups = 0;
  for (const auto& [path, key] : keys_) {
    if (const auto entry = indexed(path, key)) {
      HOLDFAST_ASSERT(index_.contains(*entry));  // T3
      ++in_groups;
    }
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) continue;
    const std::string_view parent = std::string_view(path).substr(0, slash);
    if (parent == found) continue;
    HOLDFAST_ASSERT(keys_.count(parent));  // T1
    found = parent;
  }
  HOLDFAST_ASSERT(in_groups == index_.size());  // T3
}

Value text_value(std::string text) {
  Value v;
  v.set_text(std::move(text));
  return v;
}
Value number_value(uint64_t number) {
  Value v;
  v.set_number(number);
  return v;
}
Value list_value(std::vector<std::string> items) {
  Value v;
  v.mutable_list();
  for (auto& item : items) v.mutable_list()->add_items(std::move(item));
  return v;
}

tree::PastChange past_change(const ChangeNotice& n) {
  using Kind = ChangeNotice::Kind;
  tree::PastChange out;
  out.set_kind(n.kind == Kind::key_created   ? Change::CREATE_KEY
               : n.kind == Kind::key_deleted ? Change::DELETE_KEY
               : n.kind == Kind::value_set   ? Change::SET_VALUE
                                             : Change::DELETE_VALUE);
  out.set_key(n.key);
  out.set_name(n.name);
  if (n.old_value.kind_case() != Value::KIND_NOT_SET) *out.mutable_old_value() = n.old_value;
  if (n.new_value.kind_case() != Value::KIND_NOT_SET) *out.mutable_new_value() = n.new_value;
  for (const auto& [name, value] : n.deleted) (*out.mutable_deleted())[name] = value;
  return out;
}

bool same_value(const Value& a, const Value& b) {
  if (a.kind_case() != b.kind_case()) return false;
  switch (a.kind_case()) {
    case Value::kText:
      return a.text() == b.text();
    case Value::kNumber:
      return a.number() == b.number();
    case Value::kBinary:
      return a.binary() == b.binary();
    case Value::kList: {
      if (a.list().items_size() != b.list().items_size()) return false;
      for (int i = 0; i < a.list().items_size(); ++i)
        if (a.list().items(i) != b.list().items(i)) return false;
      return true;
    }
    default:
      return true;
  }
}

std::string display(const Value& v) {
  if (v.has_text()) return v.text();
  if (v.has_number()) return std::to_string(v.number());
  if (v.has_binary()) return "<" + std::to_string(v.binary().size()) + " bytes>";
  return join(v.list().items(), ",");
}

namespace {
Change* add_change(Transaction& t, Change::Kind kind, std::string key) {
  auto* c = t.add_changes();
  c->set_kind(kind);
  c->set_key(std::move(key));
  return c;
}
Precondition* add_precondition(Transaction& t, Precondition::Kind kind, std::string key) {
  auto* p = t.add_preconditions();
  p->set_kind(kind);
  p->set_key(std::move(key));
  return p;
}
}  // namespace

Edit& Edit::create(std::string key) {
  add_change(transaction_, Change::CREATE_KEY, std::move(key));
  return *this;
}
Edit& Edit::remove(std::string key) {
  add_change(transaction_, Change::DELETE_KEY, std::move(key));
  return *this;
}
Edit& Edit::set(std::string key, std::string_view name, Value value) {
  auto* c = add_change(transaction_, Change::SET_VALUE, std::move(key));
  c->set_name(std::string(name));
  *c->mutable_value() = std::move(value);
  return *this;
}
Edit& Edit::set(std::string key, std::string_view name, std::string text) {
  return set(std::move(key), name, text_value(std::move(text)));
}
Edit& Edit::set(std::string key, std::string_view name, uint64_t number) {
  return set(std::move(key), name, number_value(number));
}
Edit& Edit::set(std::string key, std::string_view name, std::vector<std::string> items) {
  return set(std::move(key), name, list_value(std::move(items)));
}
Edit& Edit::unset(std::string key, std::string_view name) {
  add_change(transaction_, Change::DELETE_VALUE, std::move(key))->set_name(std::string(name));
  return *this;
}
Edit& Edit::require_key(std::string key) {
  add_precondition(transaction_, Precondition::KEY_EXISTS, std::move(key));
  return *this;
}
Edit& Edit::require_absent(std::string key) {
  add_precondition(transaction_, Precondition::KEY_ABSENT, std::move(key));
  return *this;
}
Edit& Edit::require_equal(std::string key, std::string_view name, Value value) {
  auto* p = add_precondition(transaction_, Precondition::VALUE_EQUALS, std::move(key));
  p->set_name(std::string(name));
  *p->mutable_value() = std::move(value);
  return *this;
}
Edit& Edit::require_unset(std::string key, std::string_view name) {
  add_precondition(transaction_, Precondition::VALUE_EQUALS, std::move(key))->set_name(std::string(name));
  return *this;
}
Edit& Edit::require_unchanged(std::string key, Sequence since) {
  add_precondition(transaction_, Precondition::KEY_UNCHANGED, std::move(key))->set_sequence(since.value);
  return *this;
}

}  // namespace holdfast::core
