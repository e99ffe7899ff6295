// `holdfast db`: keys and values, for applications and administrators.
#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "base/io/user_file.h"
#include "base/text/counted.h"
#include "base/text/shell_word.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/db/export_file.h"
#include "model/configuration/past.h"
#include "model/database/access.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/secrets.h"
#include "model/schema/raw_changes.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using core::Edit;

struct Assignment {
  std::string name;
  tree::Value value;
};

Result<tree::Value> value_of(const std::string& text, const std::string& type) {
  tree::Value out;
  if (type == "number") {
    if (text.empty() || text.size() > 19 || text.find_first_not_of("0123456789") != std::string::npos)
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use '{}' as a number: expected a whole number of at most 19 digits", text));
    out.set_number(std::stoull(text));
  } else if (type == "list") {
    out = core::list_value(core::split_list(text));
  } else {
    out.set_text(text);
  }
  return out;
}

Result<Assignment> assignment(const std::string& text, const std::string& type) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0)
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse '{}': expected Name=Value", text));
  HOLDFAST_TRY(auto value, value_of(text.substr(equals + 1), type));
  return Assignment{text.substr(0, equals), std::move(value)};
}

int no_such_key(Context& c, const std::string& key) {
  return report(c, {ErrorCode::not_found, 0,
                    fmt::format("Cannot read key '{}': the key does not exist, or you may not read it", key),
                    "List the keys with: holdfast db list"});
}

int change(Context& c, client::Client& client, const tree::Transaction& transaction,
           const std::string& done) {
  const Progress progress(c, client, "Changing the database");
  auto response = client.transact(transaction, "", service_timeout);
  if (!response) {
    Error error = response.error();
    if (error.code == ErrorCode::conflict && error.hint.empty())
      error.hint = "Read the current values, then repeat the command";
    return report(c, error, client.descriptor() >= 0 ? exit_failed : exit_code_of(error));
  }
  if (c.json)
    print_json(c.out, Json{{"done", true}, {"sequence", response->sequence()}});
  else
    c.out << fmt::format("{}, as update {}\n", in_one_line(done), response->sequence());
  return exit_ok;
}

void print_values(std::ostream& out, const core::Tree::Key& key, const std::string& indent) {
  for (const auto& [name, value] : key.values)
    out << indent << name << " = " << in_one_line(core::display(value)) << "\n";
}

Result<tree::Tree> read_keys(Context& c, client::Client& client, const std::string& key, uint32_t depth = 0) {
  const Progress progress(c, client, "Reading the database");
  return client.read_tree(key, service_timeout, depth);
}

// What the file says that the database does not; with `exact` also what it does not say.
std::vector<core::ChangeNotice> changes_to(const core::Tree& present, const core::Tree& wanted, bool exact) {
  using Kind = core::ChangeNotice::Kind;
  auto changes = core::changes_between(present, wanted);
  if (!exact)
    std::erase_if(changes,
                  [](const auto& n) { return n.kind == Kind::key_deleted || n.kind == Kind::value_deleted; });
  return changes;
}

Json json_of(const std::vector<core::ChangeNotice>& changes) {
  Json out = Json::array();
  for (const auto& n : changes) out.push_back(to_json(core::past_change(n)));
  return out;
}

struct Compared {
  client::Client client;
  std::vector<core::ChangeNotice> changes;
  core::Tree present, wanted;
};
Result<Compared> compare(Context& c, const DatabaseOptions& o, int* exit_code) {
  *exit_code = exit_failed;
  HOLDFAST_TRY(const auto text, read_input(c, o.file, document_bytes_max));
  HOLDFAST_TRY(const auto wanted, parse_export(text, o.file));
  auto client = connect(c);
  if (!client) *exit_code = exit_code_of(client.error());
  if (!client) return fail(client.error());
  // The file speaks of what is below its keys, and of nothing else.
  HOLDFAST_TRY(auto all, read_keys(c, *client, wanted.common_root()));
  tree::Tree covered;
  for (auto& key : *all.mutable_keys())
    if (wanted.covers(key.path())) *covered.add_keys() = std::move(key);
  core::Tree present;
  RETURN_IF_ERROR(present.load(covered));
  auto changes = changes_to(present, wanted.tree, o.exact);
  return Compared{std::move(*client), std::move(changes), std::move(present), wanted.tree};
}

// Also tells a dry run that holdfastd would refuse the update.
Status check_update_size(const tree::Transaction& update) {
  const bool fits = static_cast<size_t>(update.changes_size()) <= core::TreeLimits::changes_max &&
                    update.ByteSizeLong() <= core::TreeLimits::transaction_bytes_max;
  return fits ? Status() : core::Tree().check(update);
}

// Requires that the values and keys which `changes` replace are still those of `present`. The condition on a
// whole key is smaller than the old values, but the cluster's own keys change all the time.
Edit expect_old_values(const core::Tree& present, const std::vector<core::ChangeNotice>& changes) {
  using Kind = core::ChangeNotice::Kind;
  Edit edit;
  std::set<std::string> unchanged;
  for (const auto& change : changes) {
    const core::Tree::Key* key = present.find(change.key);
    if (key == nullptr) continue;
    if (core::is_application_key(change.key)) {
      if (!unchanged.contains(core::parent_path(change.key)) && !unchanged.contains(change.key))
        edit.require_unchanged(change.key, Sequence{key->newest_below});
      unchanged.insert(change.key);
    } else if (change.kind != Kind::key_deleted) {
      edit.require_equal(change.key, change.name, change.old_value);
    }
  }
  return edit;
}

// Shows the changes and makes them; `edit` holds what has to be true.
int make_changes(Context& c, client::Client& client, const std::vector<core::ChangeNotice>& changes,
                 Edit edit, bool dry_run, const std::string& done) {
  using Kind = core::ChangeNotice::Kind;
  for (const auto& n : changes) {
    // A new value or subkey also creates the key, and the size of an update is limited.
    const core::ChangeNotice* next = &n == &changes.back() ? nullptr : &n + 1;
    const bool implied = next != nullptr &&
                         (next->kind == Kind::key_created || next->kind == Kind::value_set) &&
                         core::at_or_below(next->key, n.key);
    if (n.kind == Kind::key_created && !implied) edit.create(n.key);
    if (n.kind == Kind::key_deleted) edit.remove(n.key);
    if (n.kind == Kind::value_deleted) edit.unset(n.key, n.name);
    if (n.kind == Kind::value_set) edit.set(n.key, n.name, n.new_value);
  }
  if (const Status fits = check_update_size(edit.done()); !fits) return report(c, fits.error());
  if (!c.json)
    for (const auto& n : changes) c.out << change_text(c.out, core::past_change(n)) << "\n";
  if (edit.empty() || dry_run) {
    if (c.json)
      print_json(c.out, Json{{"done", edit.empty()}, {"sequence", 0}});
    else
      c.out << (edit.empty() ? "There is nothing to change" : "Dry run: nothing was changed") << "\n";
    return exit_ok;
  }
  const auto replaced = std::count_if(changes.begin(), changes.end(), [](const auto& n) {
    return n.kind == Kind::key_deleted || n.old_value.kind_case() != tree::Value::KIND_NOT_SET;
  });
  if (replaced != 0)
    if (int no = confirm_on_terminal(c, fmt::format("This overwrites or deletes {} {}", replaced,
                                                    replaced == 1 ? "value or key" : "values and keys")))
      return no;
  return change(c, client, edit.done(), done);
}

}  // namespace

int database_list(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto proto = read_keys(c, *client, o.key, o.recursive ? 0 : 1);
  if (!proto) return report(c, proto.error());
  if (c.json) {
    print_json(c.out, to_json(*proto));
    return exit_ok;
  }
  core::Tree tree;
  if (auto loaded = tree.load(*proto); !loaded) return report(c, loaded.error());
  if (!o.key.empty() && !tree.exists(o.key)) return no_such_key(c, o.key);
  if (!o.recursive) {
    print_values(c.out, tree.key(o.key), "");
    for (const auto& child : tree.children(o.key)) c.out << child << "/\n";
    return exit_ok;
  }
  for (const auto& path : tree.subtree(o.key)) {
    c.out << path << "/\n";
    print_values(c.out, tree.key(path), "    ");
  }
  return exit_ok;
}

int database_get(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client, o.key, 1);
  if (!tree) return report(c, tree.error());
  const core::Tree::Key* key = tree->find(o.key);
  if (!key) return no_such_key(c, o.key);
  Json values = Json::object();
  for (const auto& [name, value] : key->values)
    if (o.items.empty() || is_in(name, o.items)) append_member(values, name, value_json(value));
  if (!o.items.empty()) keep_exact(c.out);
  for (const auto& name : o.items) {
    const tree::Value* value = key->find(name);
    if (!value)
      return report(c, {ErrorCode::not_found, 0,
                        fmt::format("Cannot read value '{}': key '{}' has no such value", name, o.key),
                        fmt::format("List its values with: holdfast db list {}", shell_word(o.key))});
    // Bytes and lines as they are, for scripts.
    if (!c.json && value->has_binary()) c.out << value->binary();
    if (!c.json && value->has_list())
      for (const auto& item : value->list().items()) c.out << item << "\n";
    if (!c.json && !value->has_binary() && !value->has_list()) c.out << core::display(*value) << "\n";
  }
  if (c.json)
    print_json(c.out, values);
  else if (o.items.empty())
    print_values(c.out, *key, "");
  return exit_ok;
}

int database_set(Context& c, const DatabaseOptions& o) {
  Edit edit;
  if (o.fresh) edit.require_absent(o.key);
  for (const auto& text : o.expected) {
    // "Name=" alone: it is not set.
    if (text.size() > 1 && text.find('=') == text.size() - 1) {
      edit.require_unset(o.key, text.substr(0, text.size() - 1));
      continue;
    }
    auto expected = assignment(text, o.type);
    if (!expected) return report(c, expected.error(), exit_usage);
    edit.require_equal(o.key, expected->name, expected->value);
  }
  for (const auto& text : o.items) {
    auto set = assignment(text, o.type);
    if (!set) return report(c, set.error(), exit_usage);
    edit.set(o.key, set->name, set->value);
  }
  for (const auto& text : o.files) {
    const size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return report(
          c, {ErrorCode::invalid_argument, 0, fmt::format("Cannot parse '{}': expected Name=FILE", text), ""},
          exit_usage);
    auto content = read_bytes(text.substr(equals + 1), core::TreeLimits::value_bytes_max);
    if (!content && content.error().code == ErrorCode::invalid_argument)
      content.error().code = ErrorCode::full;
    if (!content) return report(c, content.error());
    tree::Value value;
    value.set_binary(*content);
    edit.set(o.key, text.substr(0, equals), std::move(value));
  }
  if (o.items.empty() && o.files.empty()) edit.create(o.key);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  return change(c, *client, edit.done(), "set '" + o.key + "'");
}

int database_delete(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client, o.key, 1);
  if (!tree) return report(c, tree.error());
  if (!tree->exists(o.key)) return no_such_key(c, o.key);
  Edit edit;
  edit.require_key(o.key);
  for (const auto& name : o.items) {
    if (!tree->find_value(o.key, name))
      return report(c,
                    {ErrorCode::not_found, 0,
                     fmt::format("Cannot delete value '{}': key '{}' has no such value", name, o.key), ""});
    edit.unset(o.key, name);
  }
  if (o.items.empty()) {
    if (!tree->children(o.key).empty() && !o.recursive)
      return report(c, {ErrorCode::busy, 0, fmt::format("Cannot delete key '{}': it has subkeys", o.key),
                        "Add --recursive to delete them too"});
    if (!o.recursive) edit.require_unchanged(o.key, Sequence{tree->key(o.key).changed_at});
    edit.remove(o.key);
  }
  if (int no = confirm_on_terminal(
          c, o.items.empty() ? fmt::format("This deletes the key '{}' and everything below it", o.key)
                             : fmt::format("This deletes {} from the key '{}'", join(o.items, ", "), o.key)))
    return no;
  return change(c, *client, edit.done(), "deleted from the database");
}

int database_watch(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  api::Subscribe wanted;
  wanted.add_keys(o.key);
  if (auto sent = client->subscribe(wanted, service_timeout); !sent) return report_service(c, sent.error());
  const auto watched = client->for_each_event([&](const api::Event& event) {
    if (event.dropped() > 0 && !c.json)
      c.out << fmt::format("{} earlier changes were lost. Read the keys again.\n", event.dropped());
    if (c.json)
      c.out << to_json(event).dump(-1, ' ', false, Json::error_handler_t::replace) << "\n";
    else
      c.out << event.sequence() << " " << change_text(c.out, event.change()) << "  ("
            << in_one_line(event.cause()) << ")\n";
    c.out << std::flush;
    return static_cast<bool>(c.out);
  });
  return watched ? exit_ok : report_service(c, watched.error());
}

int database_access(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const std::string name(core::access_name);
  if (o.clear)
    return change(c, *client, Edit().require_key(o.key).unset(o.key, name).done(),
                  fmt::format("key '{}' now inherits the access list of its parent", o.key));
  if (!o.items.empty())
    return change(c, *client, Edit().set(o.key, name, o.items).done(),
                  fmt::format("set the access list of '{}'", o.key));
  auto tree = read_database(*client, o.key, 1);
  if (!tree) return report(c, tree.error());
  if (!tree->exists(o.key)) return no_such_key(c, o.key);
  const auto entries = tree->list(o.key, name);
  if (c.json) {
    print_json(c.out, Json(entries));
    return exit_ok;
  }
  for (const auto& entry : entries) c.out << in_one_line(entry) << "\n";
  if (entries.empty()) c.out << "The key inherits the access list of its parent.\n";
  return exit_ok;
}

int database_export(Context& c, const DatabaseOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto proto = read_keys(c, *client, o.key);
  if (!proto) return report(c, proto.error());
  if (proto->keys().empty()) return no_such_key(c, o.key);
  keep_exact(c.out);
  print_json(c.out, to_json(*proto));
  return exit_ok;
}

int database_diff(Context& c, const DatabaseOptions& o) {
  int exit_code = exit_ok;
  DatabaseOptions exact = o;
  exact.exact = true;
  auto compared = compare(c, exact, &exit_code);
  if (!compared) return report(c, compared.error(), exit_code);
  if (c.json) {
    print_json(c.out, json_of(compared->changes));
    return exit_ok;
  }
  for (const auto& n : compared->changes) c.out << change_text(c.out, core::past_change(n)) << "\n";
  if (compared->changes.empty()) c.out << fmt::format("The database matches {}\n", o.file);
  return exit_ok;
}

int database_import(Context& c, const DatabaseOptions& o) {
  int exit_code = exit_ok;
  auto compared = compare(c, o, &exit_code);
  if (!compared) return report(c, compared.error(), exit_code);
  // What was withheld from who made the file stays as it is.
  std::erase_if(compared->changes, [&](const auto& n) {
    const bool stays = n.kind == core::ChangeNotice::Kind::value_set && core::is_withheld(n.new_value);
    if (stays)
      c.err << fmt::format("holdfast: Keeping the current value, because the file omits this secret: {}\n",
                           in_one_line(n.name + " of " + n.key));
    return stays;
  });
  std::set<std::string> skipped_keys;
  const size_t skipped = std::erase_if(compared->changes, [&](const auto& n) {
    // Commands may write these values, but their old contents must not come back.
    const bool report = (n.key == "cluster" || n.key.starts_with("nodes/")) &&
                        (n.name.find("Authority") != std::string::npos || n.name == core::node::BackupTime ||
                         n.name == core::node::BackupProblem);
    const bool copied =
        core::is_instance_key(compared->present, n.key) || core::is_instance_key(compared->wanted, n.key);
    if (!report && !copied && !core::is_runtime_state(n.key, n.name) && !skipped_keys.contains(n.key))
      return false;
    if (n.name.empty()) skipped_keys.insert(n.key);
    return true;
  });
  if (skipped != 0)
    c.err << fmt::format(
        "holdfast: Skipped {} to runtime state, such as owners and members. Only the cluster writes "
        "that state.\n",
        counted(skipped, "change"));
  return make_changes(c, compared->client, compared->changes,
                      expect_old_values(compared->present, compared->changes), o.dry_run,
                      "imported " + o.file);
}

int database_rollback(Context& c, const DatabaseOptions& o) {
  if (!core::is_application_key(o.key))
    return report(c,
                  {ErrorCode::invalid_argument, 0,
                   fmt::format("Cannot roll back '{}': the key does not belong to an application", o.key),
                   "Roll back the cluster configuration with: holdfast rollback SEQUENCE"},
                  exit_usage);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto present = read_database(*client, o.key);
  if (!present) return report_service(c, present.error());
  core::Tree then = *present;
  if (auto back = go_back(*client, o.sequence, o.key, true, &then); !back) return report(c, back.error());
  auto changes = core::changes_between(*present, then);
  // An update may have changed other keys too: they stay.
  std::erase_if(changes, [&](const auto& n) { return !core::at_or_below(n.key, o.key); });
  // What an application writes meanwhile is not lost.
  uint64_t newest = 0;
  for (const auto& key : present->subtree(o.key)) newest = std::max(newest, present->key(key).changed_at);
  Edit edit;
  edit.require_unchanged(o.key, Sequence{newest});
  return make_changes(c, *client, changes, std::move(edit), o.dry_run,
                      fmt::format("rolled '{}' back to update {}", o.key, o.sequence));
}

}  // namespace holdfast::cli
