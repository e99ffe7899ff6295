#include "frontends/cli/complete.h"

#include <algorithm>
#include <ostream>

#include "frontends/alerts/alert_store.h"
#include "frontends/cli/common/cli.h"
#include "model/properties/property.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using Words = std::vector<std::string>;

// A shell that ends words at '=' gives "Name", "=", "value" for one.
Words join_pieces(const Words& pieces) {
  Words out;
  bool glue = false;
  for (const auto& piece : pieces) {
    const bool equals = piece == "=";
    if ((equals || glue) && !out.empty())
      out.back() += piece;
    else
      out.push_back(piece);
    glue = equals;
  }
  return out;
}

const CLI::App* verb_below(const CLI::App& parent, const std::string& name) {
  const auto found = parent.get_subcommands([&](const CLI::App* verb) { return verb->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

const CLI::Option* option_of(const CLI::App& verb, const CLI::App& root, const std::string& word) {
  const CLI::Option* own = verb.get_option_no_throw(word);
  return own != nullptr ? own : root.get_option_no_throw(word);
}

template <typename Objects>
Words names_of(const Objects& objects) {
  Words out;
  for (const auto& object : objects) out.push_back(object.name());
  return out;
}

Words types() {
  Words out;
  for (const auto type : core::builtin_types()) out.emplace_back(type);
  return out;
}

// "Name=" of everything that may be set on such an object.
Words properties(const std::string& noun, const std::string& type) {
  Words out;
  for (const auto& p : core::all_properties()) {
    const bool own =
        core::to_string(p.scope) == noun || (noun == "resource" && !type.empty() && p.type == type);
    if (own && p.access == core::PropertyAccess::open) out.push_back(std::string(p.name) + "=");
  }
  return out;
}

Words objects(const Context& context, const std::string& kind) {
  // This machine's service or none: nobody waits for another node while he types.
  auto client = client::Client::connect(socket_here(context), Duration::seconds(1), "holdfast");
  if (!client) return {};
  if (kind == "alert") {
    const auto book = alerts::read_alert_store(*client);
    Words names;
    if (book)
      for (const auto& recipient : book->recipients) names.push_back(recipient.name);
    return names;
  }
  const auto status = client->status(Duration::seconds(1));
  if (!status) return {};
  if (kind == "node") return names_of(status->nodes());
  if (kind == "group") return names_of(status->groups());
  if (kind == "resource") return names_of(status->resources());
  return {};
}

// Where in the line the cursor is.
struct Place {
  const CLI::App* verb;
  const CLI::Option* value_of = nullptr;  // an option that still wants its value
  size_t position = 0;                    // so many words that are no option stand before it
  std::string type;                       // that --type named
};

Place follow(const CLI::App& root, const Words& words, Context* context) {
  Place at{&root};
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    const std::string& word = words[i];
    if (at.value_of != nullptr) {
      if (at.value_of->check_name("--type")) at.type = word;
      if (at.value_of->check_name("--socket")) context->socket = word;
      if (at.value_of->check_name("--config")) context->config_path = word;
      at.value_of = nullptr;
    } else if (word.starts_with("-")) {
      const CLI::Option* option = option_of(*at.verb, root, word);
      if (option != nullptr && option->get_items_expected_max() > 0) at.value_of = option;
    } else if (const CLI::App* below = verb_below(*at.verb, word)) {
      at.verb = below;
    } else {
      ++at.position;
    }
  }
  return at;
}

// What a value is, by the name that the help gives it.
Words values(const Place& at, const Context& context, std::string name) {
  const std::string noun = at.verb->get_parent() != nullptr ? at.verb->get_parent()->get_name() : "";
  const bool fresh = at.verb->get_name() == "create" || at.verb->get_name() == "add";
  if (name == "NAME" && fresh && noun != "checkpoint") return {};
  if (name == "NAME") name = noun == "why" ? at.verb->get_name() : noun;
  // NAME of `group show`, GROUP of `resource move`, --group of `resource create`.
  name = CLI::detail::to_lower(name);
  for (const std::string kind : {"node", "group", "resource", "alert"})
    if (name == kind || name == "--" + kind) return objects(context, kind);
  if (noun == "group" && name == "--from") return objects(context, "node");
  if (noun == "db" && name == "--type") return {"list", "number", "text"};
  if (name == "type" || name == "--type") return types();
  if (name == "property" || name == "--unset") {
    auto out = properties(noun == "resource-type" ? "resource type" : noun, at.type);
    if (name == "--unset")
      for (auto& property : out) property.pop_back();
    return out;
  }
  return {};
}

}  // namespace

int complete(const CLI::App& app, const Context& context, std::vector<std::string> pieces) {
  const Words words = pieces.empty() ? Words{""} : join_pieces(pieces);
  Context here = context;
  const Place at = follow(app, words, &here);
  const std::string& typed = words.back();
  Words found;
  if (at.value_of != nullptr) {
    found = values(at, here, "--" + at.value_of->get_lnames().front());
  } else if (typed.starts_with("-")) {
    for (const CLI::App* level : {at.verb, &app})
      for (const CLI::Option* option : level->get_options())
        for (const auto& name : option->get_lnames()) found.push_back("--" + name);
  } else if (const auto verbs = at.verb->get_subcommands([](const CLI::App*) { return true; });
             !verbs.empty()) {
    for (const CLI::App* verb : verbs) found.push_back(verb->get_name());
  } else {
    size_t i = 0;
    for (const CLI::Option* option : at.verb->get_options()) {
      if (!option->get_positional()) continue;
      const bool last = option->get_items_expected_max() > 1;  // it takes all that follow
      if (i++ != at.position && !last) continue;
      found = values(at, here, option->get_name(true));
      break;
    }
  }
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  for (const auto& word : found)
    if (word.starts_with(typed)) context.out << word << "\n";
  return exit_ok;
}

}  // namespace holdfast::cli
