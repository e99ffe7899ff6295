// Guesses whether a free-form parameter of an agent or program contains a secret.
#pragma once

#include <algorithm>
#include <array>
#include <string>

#include "base/strings.h"
#include "model/properties/secrets.h"

namespace holdfast::core {

// Also finds a secret inside the value, as in a connection string or a command line.
inline bool suggests_secret(const std::string& name, const std::string& value) {
  const std::string text = to_lower_ascii(name + "= " + value);
  const bool has_login = value.find('@', value.find_first_of(":/")) != std::string::npos;
  return has_login || is_fence_credential(name) || names_a_secret(text) ||
         std::ranges::any_of(std::array{"pass", "pwd", "pw=", "key=", "key ", "auth", "login", "cookie",
                                        "hmac", " -p", " -u", "-user", "psk", "community", "%"},
                             [&](const char* word) { return text.find(word) != std::string::npos; });
}

}  // namespace holdfast::core
