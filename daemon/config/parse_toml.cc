#include <algorithm>
#include <sstream>

#include "base/text/nesting.h"
#include "base/text/saved_text.h"
#include "config/toml.h"

namespace holdfast {
namespace {

std::string_view line_of(std::string_view text, size_t number) {
  for (; number > 1 && !text.empty(); --number)
    text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  return text.substr(0, text.find('\n'));
}

const char* hint_for(std::string_view line) {
  if (line.starts_with("```") || line.starts_with("//"))
    return "Remove this line. TOML comments start with #, and JSON has no comments";
  if (std::ranges::any_of(line, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
    return "Use ASCII for names and numbers, and plain quotes (\" or ') instead of typographic quotes";
  return R"(Use TOML syntax: [section], name = "text", lists in [ ])";
}

}  // namespace

Result<toml::table> parse_toml(std::string_view text, const std::string& file) {
  RETURN_IF_ERROR(check_nesting(text, file));
  toml::parse_result parsed = toml::parse(text);
  if (parsed) return std::move(parsed).table();
  const size_t line = parsed.error().source().begin.line;
  return fail(error_at(file, line, std::string(parsed.error().description()), hint_for(line_of(text, line))));
}

std::string toml_spelling(const toml::node& node) {
  if (node.is_table()) return "a table";
  if (node.is_array()) return "a list";
  std::ostringstream text;
  text << toml::toml_formatter(node, toml::format_flags::allow_unicode_strings);
  return excerpt(text.str());
}

}  // namespace holdfast
