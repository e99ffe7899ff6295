#include <algorithm>
#include <iostream>
#include <optional>
#include <utility>

#include "base/text/nearest.h"
#include "base/text/shell_word.h"
#include "base/version.h"
#include "build_config.h"
#include "frontends/cli/complete.h"
#include "frontends/cli/config_files/node_files.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

// CLI11 only says that a verb is missing; the word that was meant to be one is worth more.
std::string unknown_verb(const CLI::App* app, const std::vector<std::string>& words) {
  const CLI::App* const root = app;
  bool is_value = false;  // of the option before it
  for (const auto& word : words) {
    if (std::exchange(is_value, false) || word.empty()) continue;
    if (word[0] == '-') {
      const CLI::Option* option = app->get_option_no_throw(word);
      if (option == nullptr) option = root->get_option_no_throw(word);
      is_value = option != nullptr && option->get_items_expected_max() > 0;
      continue;
    }
    auto verbs = app->get_subcommands([](const CLI::App*) { return true; });
    if (verbs.empty()) return "";
    std::vector<std::string> known;
    for (auto* verb : verbs) known.push_back(verb->get_name());
    auto found = std::find(known.begin(), known.end(), word);
    if (found != known.end()) {
      app = verbs[static_cast<size_t>(found - known.begin())];
      continue;
    }
    std::string like = nearest_word(word, known), all;
    for (const auto& k : known) append_item(all, ", ", k);
    return fmt::format("Unknown command '{}'{} (available: {})", word,
                       like.empty() ? "" : fmt::format(", did you mean '{}'?", like), all);
  }
  return "";
}

// Behind the verb it would be taken for where a group shall go: `group online web --node n2`.
std::optional<Error> misplaced_node(const CLI::App& app, const Registry& registry,
                                    const std::vector<std::string>& words) {
  const auto names_node = [](const std::string& word) {
    return word == "--node" || word.starts_with("--node=");
  };
  const auto verb = std::find(words.begin(), words.end(), app.get_subcommands().front()->get_name());
  if (std::none_of(words.begin(), verb, names_node))
    return Error{ErrorCode::invalid_argument, 0,
                 "Cannot use --node after the verb: this command has no such option",
                 "To send the command to another node, put the option first: 'holdfast --node NAME …'"};
  const std::string name =
      registry.chosen_verb->get_parent()->get_name() + " " + registry.chosen_verb->get_name();
  if (registry.only_here.count(registry.chosen_verb))
    return Error{ErrorCode::invalid_argument, 0,
                 fmt::format("Cannot use --node: '{}' acts only on the local machine", name),
                 "Run the command on that node, without --node"};
  if (!registry.context.socket.empty())
    return Error{ErrorCode::invalid_argument, 0, "Cannot combine --socket with --node",
                 "Use only one of these options"};
  return std::nullopt;
}

}  // namespace

void declare(CLI::App& app, Registry& registry) {
  Context& context = registry.context;
  app.description("Manage a Holdfast failover cluster");
  app.name("holdfast");
  app.require_subcommand(1);
  app.fallthrough();  // --json and the like may stand anywhere in the line
  app.set_version_flag("--version", "holdfast " + version_text());
  app.add_flag("--json", context.json,
               "Print JSON with stable field names (" HOLDFAST_DOC_DIR "/reference/json.md)");
  app.add_flag("-y,--yes", context.yes, "Do not ask for confirmation");
  takes_time(app.add_option("--wait", context.wait_seconds,
                            "Wait this long for the result, in seconds or with a unit such as 5m. With 0, "
                            "only give the order")
                 ->capture_default_str(),
             "s", 0, 86400);
  app.add_option("--socket", context.socket,
                 "Use this socket of holdfastd. Default: $HOLDFAST_SOCKET, or the configured socket");
  app.add_option("--node", context.node,
                 "Send the command to this node (root only). This option must come before the verb");
  app.add_option("--config", context.config_path, "Read this configuration file")->capture_default_str();
  app.footer(
      "Exit codes: 0 success, 1 failure, 2 wrong usage, 3 holdfastd unreachable, 4 timeout (the operation "
      "may still finish).\nStart with 'holdfast setup --help' or 'holdfast cluster status'. See "
      "also holdfast(8) and the manual at " HOLDFAST_DOC_DIR "/README.md.");
  add_cluster_verbs(&app, registry);
  add_host_verbs(&app, registry);
  add_node_verbs(&app, registry);
  add_network_verbs(&app, registry);
  add_witness_verbs(&app, registry);
  add_group_verbs(&app, registry);
  add_resource_verbs(&app, registry);
  add_type_verbs(&app, registry);
  add_alert_verbs(&app, registry);
  add_database_verbs(&app, registry);
  add_import_verbs(&app, registry);
  add_other_verbs(&app, registry);
}

int run_cli(std::vector<std::string> arguments, Context& context) {
  if (arguments.size() == 1 && arguments.front() == config_files::request_option)
    return config_files::answer_request(context);
  CLI::App app;
  Registry registry{context, {}, nullptr, {}};
  declare(app, registry);
  if (!arguments.empty() && arguments.front() == complete_option) {
    arguments.erase(arguments.begin());
    return complete(app, context, std::move(arguments));
  }
  auto words = arguments;
  std::reverse(arguments.begin(), arguments.end());  // the order CLI11 wants
  try {
    app.parse(arguments);
  } catch (const CLI::ParseError& error) {
    // Help and version arrive here too, with exit code 0.
    if (error.get_exit_code() == 0) {
      app.exit(error, context.out, context.err);
      return exit_ok;
    }
    // Of a value that does not suit its option the error itself says more.
    const bool of_value = error.get_name() == "ValidationError" || error.get_name() == "ConversionError";
    const std::string what = of_value ? "" : unknown_verb(&app, words);
    const bool lacks_kind = !what.empty() && words.size() >= 2 && words[words.size() - 2] == "why";
    return report(context,
                  {ErrorCode::invalid_argument, 0, what.empty() ? error.what() : what,
                   lacks_kind ? "For a group, run: holdfast why group " + shell_word(words.back())
                              : "Add --help to see the usage"},
                  exit_usage);
  }
  if (context.json)
    for (std::ostream* stream : {&context.out, &context.err}) keep_exact(*stream);
  if (!context.node.empty())
    if (auto refused = misplaced_node(app, registry, words)) return report(context, *refused, exit_usage);
  return registry.chosen();
}

}  // namespace holdfast::cli
