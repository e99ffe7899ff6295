// Decides what is secret. Every output for unprivileged users, logs and terminals passes through these
// functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::api {
class Command;
class Status;
}  // namespace holdfast::api

namespace holdfast::core {

inline constexpr std::string_view secret_shown = "(only administrators see it)";  // instead

// "DB_PASSWORD", "AWS_SECRET_ACCESS_KEY", "api-token".
bool names_a_secret(std::string_view name);
// Also knows the short names of the standard fence agents, such as the SNMP "community".
// True also if the value is a URL with a password.
bool is_fence_credential(std::string_view name, std::string_view value = {});

// Returns a resource parameter with its secrets hidden. This covers properties that the table marks as
// secret, logins in LUN URLs, and NAME=VALUE items and unknown parameters that match names_a_secret(). The
// value keeps its type, so that an export can be read back.
Value for_everybody(std::string_view type, std::string_view name, const Value& value);
// Hides the secrets in any value of the database.
Value for_everybody(const Tree& tree, std::string_view key, std::string_view name, const Value& value);
// Replaces the login of each URL in `text` with `mark`.
std::string without_logins(std::string text, std::string_view mark = secret_shown);
// Returns the address of an alert recipient without the login and the path of a URL.
std::string public_address(const std::string& address);
// Removes the passwords of `resource` from a message of its plug-in.
std::string without_secrets_of(const Tree& tree, const std::string& resource, std::string text);
void hide_secrets(api::Command* command);
void hide_secrets(api::Status* status);
void hide_secrets(tree::PastChange* change);

// True if the value contains `secret_shown`.
bool is_withheld(const Value& value);
// Lists the omitted secrets, for example "Environment of app".
std::vector<std::string> withheld_in(const Tree& tree);
// Restores the hidden parts of `shown`, which the user may have edited, from `now`. Parts that `now` lacks
// stay hidden.
Value with_hidden_of(const Value& now, const Value& shown);

}  // namespace holdfast::core
