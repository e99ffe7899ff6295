#include "model/database/access.h"

#include <optional>
#include <set>

namespace holdfast::core {
namespace {

using tree::Change;

struct Rights {
  bool read = false, write = false;
};

// Returns nullopt for a malformed entry.
std::optional<std::pair<std::string_view, Rights>> parse_entry(std::string_view entry) {
  const size_t equals = entry.rfind('=');
  if (equals == std::string_view::npos) return std::nullopt;
  const auto whom = entry.substr(0, equals), rights = entry.substr(equals + 1);
  const bool named = (whom.starts_with("user:") && whom.size() > 5) ||
                     (whom.starts_with("group:") && whom.size() > 6) || whom == "*";
  if (!named || (rights != "r" && rights != "rw")) return std::nullopt;
  return std::pair{whom, Rights{true, rights == "rw"}};
}

bool names(std::string_view whom, const Asker& who) {
  if (whom == "*") return true;
  if (whom.starts_with("user:")) return whom.substr(5) == who.user;
  return is_in(whom.substr(6), who.groups);
}

// Returns the key whose `Access` applies to `path`, or an empty string. `path` need not exist.
std::string guard_of(const Tree& tree, std::string_view path) {
  for (std::string key(path); !key.empty(); key = parent_path(key))
    if (tree.find_value(key, access_name)) return key;
  return {};
}

Rights rights_by(const Value* access, const Asker& who) {
  if (access == nullptr) return {true, false};
  Rights out;
  for (const auto& entry : access->list().items())
    if (auto parsed = parse_entry(entry); parsed && names(parsed->first, who)) {
      out.read = out.read || parsed->second.read;
      out.write = out.write || parsed->second.write;
    }
  return out;
}

// `own` returns the `Access` of one key, or null. The closest key with an `Access` decides.
template <typename Own>
bool may_read_by(std::string_view path, const Asker& who, Own&& own) {
  if (who.administrator || !is_application_key(path)) return true;
  for (std::string key(path); !key.empty(); key = parent_path(key))
    if (const Value* access = own(key); access != nullptr) return rights_by(access, who).read;
  return true;
}

Rights rights_at(const Tree& tree, const std::string& guard, const Asker& who) {
  return rights_by(guard.empty() ? nullptr : tree.find_value(guard, access_name), who);
}

Status check_entries(const Change& change) {
  if (change.kind() != Change::SET_VALUE || change.name() != access_name) return {};
  const char* hint = "Use a list of user:NAME=r, user:NAME=rw, group:NAME=r, group:NAME=rw, *=r or *=rw";
  if (!change.value().has_list())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot set Access of '{}': the value is not a list", change.key()), 0, hint);
  for (const auto& entry : change.value().list().items())
    if (!parse_entry(entry))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot set Access of '{}': invalid entry '{}'", change.key(), entry), 0, hint);
  return {};
}

// A precondition on a resource parameter would let a user guess a secret.
bool guesses_at_parameter(const tree::Precondition& p) {
  return p.kind() == tree::Precondition::VALUE_EQUALS && p.key().starts_with("resources/") &&
         p.key().ends_with("/Parameters");
}

// Validates the transaction of a non-administrator.
class Validator {
 public:
  Validator(const Tree& tree, const Asker& who) : tree_(tree), who_(who) {}

  Status judge(Transaction* transaction) {
    std::set<std::string> watched, deleted;
    for (const auto& p : transaction->preconditions()) {
      RETURN_IF_ERROR(need(p.key(), false));
      if (guesses_at_parameter(p)) return refuse("compare the parameters in", p.key());
      if (p.kind() == tree::Precondition::KEY_UNCHANGED) watched.insert(p.key());
    }
    for (const auto& change : transaction->changes()) {
      RETURN_IF_ERROR(need(change.key(), true));
      if (change.name() == access_name)
        return fail(ErrorCode::permission,
                    fmt::format("Permission denied: only administrators can change the access list of '{}'",
                                change.key()),
                    0, "Run the command as root or as a member of group holdfast-admin");
      if (change.kind() == Change::DELETE_KEY) deleted.insert(change.key());
    }
    RETURN_IF_ERROR(need_below(watched, false));
    RETURN_IF_ERROR(need_below(deleted, true));
    rely(transaction);
    return {};
  }

 private:
  std::unexpected<Error> refuse(const std::string& what, const std::string& key) const {
    const std::string name = who_.user.empty() ? "this user" : "user '" + who_.user + "'";
    return fail(ErrorCode::permission, fmt::format("Permission denied: {} may not {} '{}'", name, what, key),
                0,
                is_application_key(key) ? "Ask an administrator to grant access with 'holdfast db access'"
                                        : "Run the command as root or as a member of group holdfast-admin");
  }

  Status need(const std::string& key, bool write) {
    const std::string guard = guard_of(tree_, key);
    const Rights rights = is_application_key(key) ? rights_at(tree_, guard, who_) : Rights{true, false};
    if (!guard.empty()) relied_.insert(guard);
    if (write ? rights.write : rights.read) return {};
    return refuse(write ? "change" : "read", key);
  }

  // Visits each key once, even if roots are nested. Only a key with its own `Access` can differ from its
  // root.
  Status need_below(const std::set<std::string>& roots, bool write) {
    const auto covered = [&](const std::string& root) {
      for (std::string above = root; !above.empty();)
        if (above = parent_path(above); roots.contains(above)) return true;
      return false;
    };
    Status below;
    for (const auto& root : roots) {
      if (covered(root)) continue;
      tree_.visit(root, [&](const std::string& key, const Tree::Key& values) {
        if (values.find(access_name)) below = need(key, write);
        return below.has_value();
      });
      RETURN_IF_ERROR(below);
    }
    return {};
  }

  // These preconditions go first, because the failure of another precondition reveals a value.
  void rely(Transaction* transaction) const {
    Edit rights;
    for (const auto& guard : relied_)
      rights.require_equal(guard, std::string(access_name), *tree_.find_value(guard, access_name));
    Transaction all = rights.done();
    all.MergeFrom(*transaction);
    *transaction = std::move(all);
  }

  const Tree& tree_;
  const Asker& who_;
  std::set<std::string> relied_;
};

}  // namespace

bool may_read(const Tree& tree, std::string_view key, const Asker& who) {
  return may_read_by(key, who, [&](const auto& at) { return tree.find_value(at, access_name); });
}

bool is_public(const Tree& tree, std::string_view key) {
  return may_read(tree, key, {});
}

AccessBefore::AccessBefore(const Tree& after, const std::vector<ChangeNotice>& notices) : after_(after) {
  // The first notice for a key has its state before the update.
  for (const auto& notice : notices) {
    if (notice.kind == ChangeNotice::Kind::key_deleted || notice.kind == ChangeNotice::Kind::key_created) {
      const auto held = notice.deleted.find(access_name);
      changed_.emplace(notice.key, held == notice.deleted.end() ? Value() : held->second);
    } else if (notice.name == access_name) {
      changed_.emplace(notice.key, notice.old_value);
    }
  }
}

bool AccessBefore::may_read(std::string_view path, const Asker& who) const {
  return may_read_by(path, who, [&](const auto& key) -> const Value* {
    const auto changed = changed_.find(key);
    if (changed == changed_.end()) return after_.find_value(key, access_name);
    return changed->second.kind_case() == Value::KIND_NOT_SET ? nullptr : &changed->second;
  });
}

Status hold_to_access(const Tree& tree, const Asker& who, Transaction* transaction) {
  for (const auto& change : transaction->changes())
    if (is_application_key(change.key())) RETURN_IF_ERROR(check_entries(change));
  if (who.administrator) return {};
  if (transaction->preconditions_size() > expectations_max)
    return fail(ErrorCode::full,
                fmt::format("Cannot apply the transaction: the limit is {} preconditions, found {}",
                            expectations_max, transaction->preconditions_size()),
                0, "Split the transaction, or require that a parent key is unchanged");
  return Validator(tree, who).judge(transaction);
}

Status check_permission(const api::Request& request, const Asker& asker) {
  const char* action = nullptr;
  if (request.has_command() || request.has_apply() || request.has_give_files()) action = "change the cluster";
  if (request.has_files()) action = "read checkpointed files";
  if (request.has_history()) action = "read the history, which may hold secrets";
  if (request.has_node_preflight() || request.has_recheck()) action = "run node checks";
  if (request.has_exercise()) action = "list disks or run a fencing test";
  if (action == nullptr || asker.administrator) return {};
  return fail(ErrorCode::permission,
              fmt::format("Permission denied: only root and members of group holdfast-admin may {}", action));
}

}  // namespace holdfast::core
