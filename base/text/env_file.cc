#include "base/text/env_file.h"

#include <map>

#include "base/text/saved_text.h"

namespace holdfast {
namespace {

bool has_comment(std::string_view text) {
  return text.find(" #") != std::string_view::npos || text.find("\t#") != std::string_view::npos;
}

std::unexpected<Error> bad_value(std::string problem) {
  return fail(ErrorCode::invalid_argument, std::move(problem));
}

// Reads quoted parts, which may be joined as in 'it'\''s'. A comment may follow.
Result<std::string> unquote(std::string_view text) {
  std::string value;
  char quote = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    const bool escapes = c == '\\' && at + 1 < text.size() &&
                         (quote == 0 || (quote == '"' && is_in(text[at + 1], std::string_view("\"\\$`"))));
    if (escapes) {
      value += text[++at];
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == ' ' || c == '\t')) {
      if (trim(text.substr(at)).starts_with('#')) break;
      return bad_value("has text after its closing quote");
    } else {
      value += c;
    }
  }
  if (quote != 0) return bad_value("has no closing quote on this line");
  return value;
}

// `text` is everything after the '='.
Result<std::string> env_value(std::string_view text) {
  std::string value = trim(text);
  if (value.starts_with('"') || value.starts_with('\'')) return unquote(value);
  if (value.starts_with("“") || value.starts_with("„") || value.starts_with("‘"))
    return bad_value("starts with a typographic quote");
  if (has_comment(text)) return bad_value("contains ' #', which may or may not start a comment");
  if (is_in('\\', value)) return bad_value("contains a backslash, which may or may not be an escape");
  return value;
}

}  // namespace

Result<std::vector<std::string>> parse_env_file(std::string_view text, const std::string& file) {
  std::vector<std::string> entries;
  std::map<std::string, size_t> positions;
  for (const auto& [number, whole] : nonblank_lines(text)) {
    const std::string line = trim(whole);
    if (line.starts_with('#') || line.starts_with(';')) continue;
    const size_t equals = line.find('=');
    if (equals == std::string::npos)
      return fail(error_at(file, number, "expected NAME=VALUE, found a line without '='",
                           "Write each variable on one line, and start comments with #"));
    std::string name = trim(line.substr(0, equals));
    if (name.starts_with("export ") || name.starts_with("export\t"))
      name = trim(name.substr(sizeof "export"));
    if (name.empty() || !is_alphanumeric(name, "_.-"))
      return fail(error_at(file, number, fmt::format("expected a variable name, found '{}'", excerpt(name)),
                           "Use only ASCII letters, digits, '_', '.' and '-' in a name"));
    const auto value = env_value(std::string_view(line).substr(equals + 1));
    if (!value)
      return fail(error_at(file, number, fmt::format("the value of {} {}", name, value.error().message),
                           fmt::format("Put the whole value in single quotes: {}='VALUE'", name)));
    const auto [position, is_new] = positions.emplace(name, entries.size());
    if (is_new) entries.emplace_back();
    entries[position->second] = name + "=" + *value;
  }
  return entries;
}

}  // namespace holdfast
