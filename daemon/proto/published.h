// Names of the published values that the cluster itself evaluates.
#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "base/published_names.h"

namespace holdfast::published_name {

inline constexpr std::string_view warning = "Warning";
inline constexpr std::string_view chosen = "Chosen";               // kept, and passed to the next start
inline constexpr std::string_view proposed = "Proposed";           // a Chosen that a start waits for
inline constexpr std::string_view guarantee = "Guarantee";         // of a mirror: "on", or why it is off
inline constexpr std::string_view start_problem = "StartProblem";  // the result of review()
inline constexpr std::string_view failed_check = "FailedCheck";    // in maintenance
inline constexpr std::string_view unreachable = "Unreachable";     // the last check of a disk got no answer
inline constexpr std::string_view full_disk = "FullDisk";  // the full file system that keeps a resource down
inline constexpr std::string_view only_copy = "OnlyCopy";  // the half of a degraded mirror that has all data

}  // namespace holdfast::published_name

namespace holdfast {

// Returns the value of `name` in a list of "Name=Value", or an empty string.
template <typename List>
std::string published_value(const List& items, std::string_view name) {
  for (const std::string& item : items)
    if (item.starts_with(name) && item[name.size()] == '=') return item.substr(name.size() + 1);
  return {};
}

// Returns the texts of the notes in a list of "Name=Value".
template <typename List>
std::vector<std::string> notes_in(const List& items) {
  std::vector<std::string> notes;
  for (const std::string& item : items)
    if (item.starts_with(published_name::note_prefix)) notes.push_back(item.substr(item.find('=') + 1));
  return notes;
}

}  // namespace holdfast
