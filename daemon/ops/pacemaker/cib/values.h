// Pacemaker's notation for scores, times and booleans.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::pacemaker {

using Values = std::map<std::string, std::string, std::less<>>;

// Returns an empty string for a missing name.
const std::string& value_of(const Values& values, std::string_view name);

inline constexpr int infinity = 1'000'000;

// Returns a score from -infinity to infinity. Like Pacemaker, reads invalid text as 0.
int parse_score(std::string_view text);
// -infinity outweighs infinity.
int add_scores(int a, int b);

// Returns milliseconds for "20" (seconds), "500ms", "2min" or "PT1M30S".
std::optional<uint64_t> parse_time_ms(std::string_view text);

bool parse_boolean(std::string_view text, bool otherwise);

// True for a secret that `cibsecret` keeps in a file on each node, or that crm_report has masked.
bool is_omitted_secret(std::string_view value);

// Returns the non-empty parts between any of the separators.
std::vector<std::string> split_words(std::string_view text, std::string_view separators = " \t\n,;");

}  // namespace holdfast::pacemaker
