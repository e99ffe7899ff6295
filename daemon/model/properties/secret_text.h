// Hides secrets in text whose structure is unknown, such as a message that repeats the user's input.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::core {

// True for a secret property, such as FenceSecrets, and for a name such as DB_PASSWORD.
bool is_secret_name(std::string_view name);

// Replaces the login of each URL, each token, and the value of each secret NAME=VALUE with "***". A value ends
// at its closing quote, or else at a blank. Call this function before you shorten the text.
std::string without_secrets_in(std::string_view text);

}  // namespace holdfast::core
