// Every command that a message, a help text or a page of the manual names is understood by the command
// itself.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <sstream>

#include "cli_run.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {
namespace {

const std::filesystem::path root = HOLDFAST_SOURCE_DIR;

struct Named {
  std::string where, line;  // what follows "holdfast "
};

std::string content(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

std::string replaced(const std::string& text, const char* what, const char* by) {
  return std::regex_replace(text, std::regex(what), by);
}

void collect(const std::string& text, const char* pattern, const std::string& where,
             std::vector<Named>* out) {
  const std::regex command(pattern);
  for (std::sregex_iterator at(text.begin(), text.end(), command), end; at != end; ++at) {
    const std::string line = replaced((*at)[1], "\\s*\n\\s*", " ");
    // A version, and words that keys are derived with.
    if (!line.starts_with("X") && !line.starts_with("sealed box") && !line.starts_with("heartbeat"))
      out->push_back({where, line});
  }
}

// In C++: 'holdfast …' in a sentence, and lines of examples. Values that are put in count as the word X.
void collect_from_source(const std::filesystem::path& path, std::vector<Named>* out) {
  std::string text = replaced(content(path), "\"\\s*\n\\s*\"", "");
  text = replaced(text, "\"\\s*\\+[^\";]*\\+\\s*\"", "X");
  text = replaced(text, "\"\\s*<<[^\";]*<<\\s*\"", "X");
  text = replaced(text, "\\\\\\\\\\\\n", " ");  // a line that goes on
  text = replaced(text, "\\\\n", "\n");
  const std::string name = path.lexically_relative(root);
  collect(text, "'holdfast ([^'\"\n]+)['\"]", name, out);
  collect(text, ": holdfast ([a-z]+ [a-z-]+)", name, out);
  collect(text, "(?:\"|\n) *holdfast ([^\"\n]+)", name, out);
}

// In the manual: `holdfast …` in a sentence, and lines of blocks.
void collect_from_page(const std::filesystem::path& path, std::vector<Named>* out) {
  const std::string text = replaced(content(path), "\\\\\n", " ");
  const std::string name = path.lexically_relative(root);
  collect(text, "`holdfast ([^`]+)`", name, out);
  collect(text, "\n *(?:sudo )?holdfast ([^\n]+)", name, out);
}

std::vector<Named> all_named() {
  std::vector<Named> out;
  for (const char* folder : {"base", "daemon", "fs-hooks", "iscsi", "kmod", "netaddr"})
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root / folder)) {
      const std::string file = entry.path().filename();
      const bool test =
          file.ends_with("_test.cc") || entry.path().string().find("/tests/") != std::string::npos;
      if (!test && (file.ends_with(".cc") || file.ends_with(".h"))) collect_from_source(entry.path(), &out);
    }
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root / "docs"))
    if (entry.path().extension() == ".md") collect_from_page(entry.path(), &out);
  for (const char* page : {"README.md", "CHANGELOG.md"}) collect_from_page(root / page, &out);
  return out;
}

// The words of one command as a shell has them, up to a comment or another command.
std::vector<std::string> words_of(std::string line) {
  line = replaced(line, " {3,}.*", "");  // examples explain themselves behind a gap
  line = replaced(line, "\\$\\([^)]*\\)", "X");
  std::vector<std::string> out;
  char quote = 0;
  bool begun = false;
  for (size_t i = 0; i <= line.size(); ++i) {
    const char c = i < line.size() ? line[i] : ' ';
    if (quote != 0 ? c == quote : c == '\'' || c == '"') {
      quote = quote != 0 ? 0 : c;
      if (!begun) out.emplace_back(), begun = true;
    } else if (quote == 0 &&
               (c == ';' || c == '|' || c == '&' || c == '>' || c == '<' || (c == '#' && !begun))) {
      break;
    } else if (quote == 0 && c == ' ') {
      begun = false;
    } else {
      if (!begun) out.emplace_back(), begun = true;
      out.back() += c;
    }
  }
  return out;
}

struct Parser {
  testing::CliRun host;
  Registry registry{host.context, {}, nullptr, {}};
  CLI::App app;
  Parser() { declare(app, registry); }
};

// Empty: the command understands it, or would if nothing were left out.
std::string problem_with(const std::vector<std::string>& words) {
  static const Parser parser;
  const CLI::App& app = parser.app;
  const CLI::App* verb = &app;
  for (const auto& word : words) {
    if (word == "--") break;  // what follows is somebody else's command
    const std::string plain = word.substr(0, word.find_first_of("=,:."));
    if (word.starts_with("-") && word.size() > 1) {
      if (verb->get_option_no_throw(plain) == nullptr && app.get_option_no_throw(plain) == nullptr)
        return "there is no " + plain;
      continue;
    }
    const auto below = verb->get_subcommands([](const CLI::App*) { return true; });
    if (below.empty() || word == "…" || word == "VERB" || word == "NOUN") continue;
    const auto found =
        std::find_if(below.begin(), below.end(), [&](auto* one) { return one->get_name() == plain; });
    if (found != below.end())
      verb = *found;
    else if (verb != &app || word == words.front())
      return "there is no '" + word + "' in '" + verb->get_name() + "'";
  }
  return "";
}

TEST(NamedCommands, Exist) {
  const auto all = all_named();
  EXPECT_GT(all.size(), 300u);
  for (const auto& named : all)
    EXPECT_EQ(problem_with(words_of(named.line)), "") << named.where << ": holdfast " << named.line;
}

// "or use --force": whoever gives such an order can.
TEST(NamedCommands, WhatForceIsAdvisedForTakesIt) {
  const std::map<std::string, std::vector<const char*>> parts = {
      {"start_move", {"group move"}},
      {"accept_move", {"group move"}},
      {"restart", {"group restart", "resource restart"}},
      {"remove_relations_to_group", {"group delete"}},
      {"check_required_groups", {"group online"}},
      {"node_confirm_off", {"node maintenance"}},
      {"accept_risk", {"node pause", "node stop"}},
      {"plan_drain", {"node pause", "node stop"}},
      {"check_all_nodes_up", {"network set", "network remove"}}};
  // They carry orders that are none of their own.
  std::vector<std::string> verbs = {"apply", "rollback", "backup restore", "node replace"};
  const std::regex function("\nStatus Planner::(\\w+)\\(");
  for (const auto& entry : std::filesystem::directory_iterator(root / "daemon/core/commands")) {
    const std::string text = content(entry.path());
    for (std::sregex_iterator at(text.begin(), text.end(), function), end; at != end; ++at) {
      const auto begin = static_cast<size_t>(at->position());
      if (text.substr(begin, text.find("\n}\n", begin) - begin).find("--force") == std::string::npos)
        continue;
      const std::string name = (*at)[1];
      if (const auto part = parts.find(name); part != parts.end())
        verbs.insert(verbs.end(), part->second.begin(), part->second.end());
      else  // "resource_type_set" is 'resource-type set'
        verbs.push_back(replaced(replaced(name, "resource_type_", "resource-type "), "_", " "));
    }
  }
  EXPECT_GE(verbs.size(), 12u);
  for (const auto& verb : verbs) EXPECT_EQ(problem_with(words_of(verb + " --force")), "") << verb;
}

void check_examples(const CLI::App& verb) {
  for (const CLI::App* below : verb.get_subcommands([](const CLI::App*) { return true; }))
    check_examples(*below);
  std::istringstream lines(replaced(verb.get_footer(), "\\\\\n", " "));
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("  holdfast ")) continue;
    auto words = words_of(line.substr(11));
    std::reverse(words.begin(), words.end());
    Parser parser;
    EXPECT_NO_THROW(parser.app.parse(words)) << line;
    EXPECT_TRUE(parser.registry.chosen) << line;
  }
}

TEST(NamedCommands, ExamplesOfTheHelpAreWhole) {
  check_examples(Parser().app);
}

void check_options(const CLI::App& verb) {
  for (const CLI::App* below : verb.get_subcommands([](const CLI::App*) { return true; }))
    check_options(*below);
  for (const CLI::Option* option : verb.get_options())
    if (!option->get_positional()) {
      EXPECT_LE(option->get_items_expected_max(), 1) << verb.get_name() << " " << option->get_name();
    }
}

// "db set K Rate=8 --if Rate=7 Note=x" sets Note.
TEST(NamedCommands, NoOptionTakesTheWordsBehindItsValue) {
  check_options(Parser().app);
}

TEST(NamedCommands, ThePageOfTheCommandHasEveryVerb) {
  const std::string page = content(root / "docs/reference/cli.md");
  const Parser parser;
  for (const CLI::App* noun : parser.app.get_subcommands([](const CLI::App*) { return true; })) {
    const size_t row = page.find("\n| `" + noun->get_name() + "` |");
    const auto verbs = noun->get_subcommands([](const CLI::App*) { return true; });
    const std::string of_noun =
        row == std::string::npos ? "" : page.substr(row, page.find('\n', row + 1) - row);
    if (verbs.empty()) {
      EXPECT_NE(page.find("`" + noun->get_name() + "`"), std::string::npos) << noun->get_name();
    }
    for (const CLI::App* verb : verbs)
      EXPECT_TRUE(of_noun.find("`" + verb->get_name() + "`") != std::string::npos ||
                  page.find("`" + noun->get_name() + " " + verb->get_name() + "`") != std::string::npos)
          << noun->get_name() << " " << verb->get_name();
  }
}

TEST(NamedPages, AreInThePackageWhereMessagesSay) {
  const std::regex page("HOLDFAST_DOC_DIR\\s+\"/([A-Za-z0-9_./-]+\\.md)");
  int found = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root / "daemon")) {
    const std::string file = entry.path().filename();
    if (!file.ends_with(".cc") || file.ends_with("_test.cc")) continue;
    const std::string text = replaced(content(entry.path()), "\"\\s*\n\\s*\"", "");
    for (std::sregex_iterator at(text.begin(), text.end(), page), end; at != end; ++at, ++found)
      EXPECT_TRUE(exists(root / "docs" / (*at)[1].str())) << file << ": " << (*at)[0];
  }
  EXPECT_GT(found, 3);
}

TEST(NamedCommands, WhatDoesNotExistIsFound) {
  EXPECT_EQ(problem_with(words_of("node evict n2 --yes; reboot")), "");
  EXPECT_EQ(problem_with(words_of("--node n1 cluster status")), "");
  for (const char* wrong : {"node expel n2", "node evict n2 --hard", "statsu", "cluster --nonsense"})
    EXPECT_NE(problem_with(words_of(wrong)), "") << wrong;
}

}  // namespace
}  // namespace holdfast::cli
