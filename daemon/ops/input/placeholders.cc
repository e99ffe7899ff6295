#include "ops/input/placeholders.h"

#include <cctype>
#include <utility>

#include "base/io/user_file.h"
#include "base/strings.h"
#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/properties/secret_text.h"

namespace holdfast::ops {
namespace {

bool is_command_line(std::string_view property) {
  return is_in(property, core::Names{core::generic_program::CommandLine, core::script::Arguments,
                                     core::systemd_unit::DataDirectoryCommand,
                                     core::systemd_unit::NeedsCommand, core::group::HealthProgram});
}

// Returns the name of the placeholder that starts at `at`, or an empty string.
std::string placeholder_at(const std::string& text, size_t at) {
  if (text[at] != '{') return {};
  size_t end = at + 1;
  while (end < text.size() && std::isalnum(static_cast<unsigned char>(text[end]))) ++end;
  return end < text.size() && text[end] == '}' ? text.substr(at + 1, end - at - 1) : "";
}

// Follows the quotes of a command line. The rules are common to /bin/sh and split_command_line().
struct QuoteState {
  void read(char c) {
    if (std::exchange(is_escaped, false)) return;
    if (c == '\\' && open != '\'')
      is_escaped = true;
    else if (c == open)
      open = 0;
    else if (open == 0 && (c == '\'' || c == '"'))
      open = c;
  }

  char open = 0;
  bool is_escaped = false;
};

std::string escaped_within(char quote, const std::string& value) {
  std::string out;
  for (const char c : value) {
    if (quote == '"' && is_in(c, std::string_view("\"\\$`"))) out += '\\';
    out += quote == '\'' && c == '\'' ? std::string("'\\''") : std::string(1, c);
  }
  return out;
}

}  // namespace

Placeholders::Placeholders(Values values, std::string file, bool force)
    : values_(std::move(values)), file_(std::move(file)), force_(force) {}

Result<std::string> Placeholders::as_argument(const std::string& name, char quote,
                                              std::string_view property) const {
  const std::string& value = values_.at(name);
  if (quote != 0) return escaped_within(quote, value);
  if (value.empty() || is_command_line(name)) return value;
  if (value.find_first_of(" \t'\"\\") == std::string::npos) return shell_word(value);
  // Quoting would silently break a template that takes several options in one parameter.
  if (force_) return value;
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot use '{}={}': the value would not stay one argument of {}", name,
                          excerpt(core::without_secrets_in(value)), property),
              0,
              fmt::format("Remove its blanks, quotes and backslashes, or write '{{{}}}' in quotes in {}. To "
                          "insert the value unchanged, add --force",
                          name, file_));
}

Result<std::string> Placeholders::fill(const std::string& text, std::string_view property) {
  std::string out;
  QuoteState quotes;
  for (size_t at = 0; at < text.size();) {
    const std::string name = placeholder_at(text, at);
    if (name.empty()) {
      quotes.read(text[at]);
      out += text[at++];
      continue;
    }
    if (!values_.contains(name))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("{}: {{{}}} is not a parameter of this template", file_, name));
    const size_t length = name.size() + 2;
    std::string value = values_.at(name);
    if (is_command_line(property) && length != text.size()) {
      HOLDFAST_TRY(value, as_argument(name, quotes.open, property));
    }
    // A short template can repeat a long value.
    inserted_bytes_ += value.size();
    if (inserted_bytes_ > document_bytes_max)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use the template {}: the result is larger than 64 MiB", file_));
    out += value;
    at += length;
  }
  return out;
}

}  // namespace holdfast::ops
