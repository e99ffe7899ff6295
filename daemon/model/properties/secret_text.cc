#include "model/properties/secret_text.h"

#include <algorithm>

#include "base/disk_identity.h"
#include "model/properties/property.h"
#include "model/properties/secrets.h"

namespace holdfast::core {
namespace {

constexpr std::string_view stars = "***";
constexpr std::string_view name_characters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
constexpr std::string_view word_separators = " \t\n";

bool is_quote(char c) {
  return c == '\'' || c == '"';
}

// A quote in the middle of a word is a part of the secret.
size_t closing_quote(std::string_view text, size_t from, char quote) {
  for (size_t at = text.find(quote, from); at != std::string_view::npos; at = text.find(quote, at + 1))
    if (at + 1 == text.size() || std::string_view(" \t\n:;,.)").find(text[at + 1]) != std::string_view::npos)
      return at;
  return text.size();
}

// Returns the end of the secret that starts at `begin`, which is not 0.
size_t end_of_secret(std::string_view text, size_t begin) {
  if (begin < text.size() && is_quote(text[begin]))
    return std::min(closing_quote(text, begin + 1, text[begin]) + 1, text.size());
  const char first_of_word = text[text.find_last_of(word_separators, begin - 1) + 1];
  return is_quote(first_of_word) ? closing_quote(text, begin, first_of_word)
                                 : std::min(text.find_first_of(word_separators, begin), text.size());
}

// without_logins() needs the '@', which a mistyped URL can lack.
bool is_open_login(std::string_view rest) {
  const std::string_view word = rest.substr(0, rest.find_first_of(word_separators));
  return !word.starts_with('[') && starts_with_login(word) && word.find('@') == std::string_view::npos;
}

// Returns the length of the secret that starts at `at`, or 0.
size_t secret_length(std::string_view text, size_t at) {
  constexpr size_t token_characters_min = 16;
  const std::string_view before = text.substr(0, at), rest = text.substr(at);
  if (before.ends_with("hf1.") || before.ends_with("hfw1.")) {
    const size_t length = std::min(rest.find_first_not_of(name_characters), rest.size());
    return length >= token_characters_min ? length : 0;
  }
  if (before.ends_with("iscsi://")) return is_open_login(rest) ? end_of_secret(text, at) - at : 0;
  if (!before.ends_with('=') || rest.starts_with(secret_shown)) return 0;
  const std::string_view left = before.substr(0, at - 1);
  return is_secret_name(left.substr(left.find_last_not_of(name_characters) + 1))
             ? end_of_secret(text, at) - at
             : 0;
}

}  // namespace

bool is_secret_name(std::string_view name) {
  return names_a_secret(name) || std::ranges::any_of(all_properties(), [&](const Property& property) {
           return property.secret && same_letters(property.name, name);
         });
}

std::string without_secrets_in(std::string_view text) {
  const std::string plain = without_logins(std::string(text), stars);
  std::string out;
  for (size_t at = 0; at < plain.size();) {
    if (const size_t length = secret_length(plain, at); length != 0) {
      out += stars;
      at += length;
    }
    if (at < plain.size()) out += plain[at++];
  }
  return out;
}

}  // namespace holdfast::core
