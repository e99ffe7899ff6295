#include "simulation/expected_failures.h"

#include <cstdio>
#include <fstream>
#include <sstream>

#include "simulation/mixed_history.h"
#include "simulation/scenario.h"

namespace holdfast::sim {
namespace {

namespace fs = std::filesystem;

constexpr const char* passes = "The script passes. If its fault is fixed, remove it from the list.";

std::set<fs::path> entries(const fs::path& directory) {
  std::set<fs::path> files;
  for (const auto& entry : fs::directory_iterator(directory))
    if (entry.path().extension() == ".sim" || entry.path().extension() == ".scn") files.insert(entry.path());
  return files;
}

std::string expectation(const std::string& text) {
  constexpr std::string_view prefix = "# expect:";
  for (const std::string& line : split(text, '\n'))
    if (line.starts_with(prefix)) return trim(line.substr(prefix.size()));
  return {};
}

std::string check_scenario(const std::string& text) {
  if (expectation(text).empty()) return "The scenario has no line '# expect: TEXT'.";
  const std::string failure = run_scenario(text).failure;
  if (failure.empty()) return passes;
  return failure.find(expectation(text)) == std::string::npos
             ? "The scenario fails in another way: " + failure
             : "";
}

std::string check_script(const std::string& text, const std::set<std::string>& listed) {
  const auto script = parse_script(text);
  if (!script) return script.error().text();
  const std::string kind = expectation(text);
  if (text.find("# reason:") == std::string::npos) return "The script has no line '# reason: TEXT'.";
  if (kind.empty()) return "The script has no line '# expect: KIND'.";
  const MixedOutcome result = play(*script, false, kind);
  for (const Violation& violation : result.violations)
    if (!listed.contains(violation.kind)) return "The script fails in another way: " + violation.text;
  return result.find(kind) == nullptr ? passes : "";
}

}  // namespace

std::string contents(const fs::path& path) {
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::set<std::string> expected_kinds(const fs::path& directory) {
  std::set<std::string> kinds;
  for (const fs::path& file : entries(directory))
    if (file.extension() == ".sim") kinds.insert(expectation(contents(file)));
  return kinds;
}

bool play_expected_failures(const fs::path& directory) {
  const std::set<std::string> listed = expected_kinds(directory);
  const std::set<fs::path> files = entries(directory);
  int wrong = 0;
  for (const fs::path& file : files) {
    const std::string text = contents(file);
    const std::string problem =
        file.extension() == ".scn" ? check_scenario(text) : check_script(text, listed);
    if (problem.empty()) continue;
    ++wrong;
    printf("%s: %s\n", file.c_str(), problem.c_str());
  }
  printf("%zu expected failures: %d did not fail as listed\n", files.size(), wrong);
  return wrong == 0;
}

}  // namespace holdfast::sim
