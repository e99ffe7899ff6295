// How a command stands in the monitor's sweep file: kind "command" of holdfast_host::record.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::program {

struct CommandNote {
  // How long the sweep lets it run.
  static constexpr Duration limit = Duration::milliseconds(5000);

  std::vector<std::string> argv;
  std::vector<std::string> environment;

  // The key: the words with blanks between them.
  std::string name() const;
  // The detail: a line for each word, beginning with 'a', and for each "NAME=VALUE", beginning with 'e'.
  std::string text() const;
  // corrupt when it is none.
  static Result<CommandNote> parse(const std::string& text);
};

}  // namespace holdfast::program
