#include "frontends/alerts/alert_store.h"

#include <algorithm>
#include <iterator>

#include "model/database/tree.h"

namespace holdfast::alerts {
namespace {

constexpr Duration answer_limit = Duration::seconds(10);
constexpr const char* folder = "alerts";
constexpr const char* recipients = "alerts/recipients";
constexpr const char* told_name = "Told";
constexpr size_t sent_ids_kept = 500;  // the oldest are forgotten
constexpr const char* level_names[] = {"info", "warning", "error"};

std::string path_of(const std::string& name) {
  return std::string(recipients) + "/" + name;
}

Status change(client::Client& client, const core::Edit& edit, const std::string& why) {
  return client.transact(edit.done(), why, answer_limit).map([](auto&&) {});
}

}  // namespace

const char* name_of(Level level) {
  return level_names[static_cast<size_t>(level)];
}

Result<Level> level_named(const std::string& name) {
  const auto found = std::find(std::begin(level_names), std::end(level_names), name);
  if (found != std::end(level_names)) return static_cast<Level>(found - std::begin(level_names));
  return fail(ErrorCode::invalid_argument, fmt::format("Invalid alert level '{}'", name), 0,
              "Use info, warning or error");
}

Result<AlertStore> read_alert_store(client::Client& client) {
  HOLDFAST_TRY(const auto proto, client.read_tree(folder, answer_limit));
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(proto));
  AlertStore out;
  for (const auto& name : tree.children(recipients)) {
    const auto text = [&](std::string_view value) {
      const core::Value* found = tree.find_value(path_of(name), value);
      return found ? core::display(*found) : std::string();
    };
    const auto level = level_named(text("Level"));
    out.recipients.push_back(
        {name, text("Way"), text("To"), text("Argument"), level.value_or(Level::warning)});
  }
  if (const core::Value* told = tree.find_value(folder, told_name))
    out.told.assign(told->list().items().begin(), told->list().items().end());
  return out;
}

Status write_recipient(client::Client& client, const Recipient& r) {
  core::Edit edit;
  // A URL may be as good as a password.
  edit.set(folder, "Access", std::vector<std::string>{"user:root=rw"});
  const std::string path = path_of(r.name);
  edit.set(path, "Way", r.way).set(path, "To", r.to).set(path, "Level", name_of(r.level));
  if (r.argument.empty())
    edit.unset(path, "Argument");
  else
    edit.set(path, "Argument", r.argument);
  return change(client, edit, fmt::format("Added alert recipient '{}'", r.name));
}

Status remove_recipient(client::Client& client, const std::string& name) {
  HOLDFAST_TRY(const AlertStore book, read_alert_store(client));
  if (std::none_of(book.recipients.begin(), book.recipients.end(),
                   [&](const auto& r) { return r.name == name; }))
    return fail(ErrorCode::not_found, fmt::format("Alert recipient '{}' does not exist", name), 0,
                "List the recipients: holdfast alert list");
  core::Edit edit;
  edit.remove(path_of(name));
  return change(client, edit, fmt::format("Removed alert recipient '{}'", name));
}

Status record_sent(client::Client& client, const AlertStore& book, const std::vector<std::string>& ids) {
  std::vector<std::string> all = book.told;
  // What has ended may come back, and end again.
  for (const auto& id : ids) {
    const bool over = id.ends_with(over_mark);
    std::erase(all, over ? id.substr(0, id.size() - over_mark.size()) : id + std::string(over_mark));
  }
  all.insert(all.end(), ids.begin(), ids.end());
  if (all.size() > sent_ids_kept) all.erase(all.begin(), all.end() - sent_ids_kept);
  core::Edit edit;
  edit.set(folder, told_name, all);
  return change(client, edit, "alerts were sent");
}

}  // namespace holdfast::alerts
