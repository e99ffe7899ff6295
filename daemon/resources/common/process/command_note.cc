#include "resources/common/process/command_note.h"
#include "resources/sdk/cxx/sdk/cleanup.h"

namespace holdfast::program {

std::string CommandNote::name() const {
  return join(argv, " ");
}

std::string CommandNote::text() const {
  std::string out;
  for (const auto& word : argv) out += "a" + word + "\n";
  for (const auto& entry : environment) out += "e" + entry + "\n";
  return out;
}

Result<CommandNote> CommandNote::parse(const std::string& text) {
  CommandNote out;
  for (auto& line : split(text, '\n')) {
    const char kind = line.empty() ? '\0' : line[0];
    if (kind != 'a' && kind != 'e') return damaged_cleanup_record("an unreadable command");
    (kind == 'a' ? out.argv : out.environment).push_back(line.substr(1));
  }
  if (out.argv.empty() || !out.argv.front().starts_with("/"))
    return damaged_cleanup_record("a command without a program");
  return out;
}

}  // namespace holdfast::program
