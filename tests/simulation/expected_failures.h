// The simulation's entries of tests/expected_failures: scripts (*.sim) and scenarios (*.scn) that must fail.
#pragma once

#include <filesystem>
#include <set>
#include <string>

namespace holdfast::sim {

// Returns an empty string if the file cannot be read.
std::string contents(const std::filesystem::path& path);

// Returns the kinds of violation that the scripts name in their "# expect:" lines.
std::set<std::string> expected_kinds(const std::filesystem::path& directory);

// Plays all entries and prints the results. Returns false if an entry passes, or fails in another way.
bool play_expected_failures(const std::filesystem::path& directory);

}  // namespace holdfast::sim
