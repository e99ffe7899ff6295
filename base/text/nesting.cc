#include "base/text/nesting.h"

#include <algorithm>

#include "base/text/saved_text.h"

namespace holdfast {
namespace {

// Returns the position of the last character of the string that opens at `at`. The rules are those of TOML,
// which include those of JSON.
size_t end_of_string(std::string_view text, size_t at) {
  const char* const data = text.data();
  const char quote = data[at];
  const std::string_view triple = quote == '"' ? R"(""")" : "'''";
  const bool multiline = text.substr(at).starts_with(triple);
  for (at += multiline ? triple.size() : 1; at < text.size(); ++at) {
    if (data[at] == '\\' && quote == '"') {
      ++at;
    } else if (!multiline && (data[at] == quote || data[at] == '\n')) {
      return at;
    } else if (data[at] == quote && text.substr(at).starts_with(triple)) {
      // The content may end with quotes.
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
    }
  }
  return text.size();
}

}  // namespace

Status check_nesting(std::string_view text, const std::string& file) {
  size_t brackets = 0;
  size_t dots = 0;  // each dot of a TOML key opens a table
  size_t entries = 0;
  const auto refuse = [&](size_t at, const std::string& problem) {
    const auto line = 1 + static_cast<size_t>(std::ranges::count(text.substr(0, at), '\n'));
    return fail(error_at(file, line, problem, "Check that you named the right file"));
  };
  for (size_t at = 0; at < text.size(); ++at) {
    switch (text[at]) {
      case '"':
      case '\'':
        at = end_of_string(text, at);
        continue;
      case '#':
        at = std::min(text.find('\n', at), text.size()) - 1;
        continue;
      case '\n':
        dots = 0;
        continue;
      case ']':
      case '}':
        brackets -= std::min<size_t>(brackets, 1);
        continue;
      case '[':
      case '{':
        ++brackets;
        break;
      case '.':
        ++dots;
        break;
      case ',':
      case '=':
        dots = 0;
        break;
      default:
        continue;
    }
    if (brackets + dots > nesting_levels_max)
      return refuse(at, fmt::format("the nesting is deeper than the limit of {} levels", nesting_levels_max));
    if (++entries > document_entries_max)
      return refuse(at, fmt::format("the file has more than the limit of {} entries", document_entries_max));
  }
  return {};
}

}  // namespace holdfast
