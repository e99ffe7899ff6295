// A validation report has a result for each machine and item, and a remedy for each failure. All modes of
// `holdfast cluster check` use it.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "build_config.h"
#include "ops/session/context.h"
#include "ops/session/output.h"

namespace holdfast::ops {

// Limits shared by the host check and the cluster check.
constexpr int64_t clocks_apart_ms = 5'000;
constexpr uint64_t free_bytes_min = 64 << 20;

// The remedy for a machine with another release. All machines are assumed to run the local distribution.
std::string release_hint();

struct Finding {
  std::string node, item, text, remedy;
};

struct CheckReport {
  std::vector<std::string> nodes, items;  // rows and columns
  std::vector<Finding> findings;
  std::vector<std::string> remarks;  // Notes that are not faults.

  void add(const std::string& node, const std::string& item, std::string text, std::string remedy) {
    findings.push_back({node, item, std::move(text), std::move(remedy)});
  }
  // For a weakness that the cluster can run with. It does not change the exit status.
  void warn(const std::string& node, const std::string& item, const std::string& text);
  void looked(const std::string& node, const std::string& item) { looked_.emplace(node, item); }
  void sort();  // Sorts the findings in the order of the rows.
  // Returns "ok", "warning", "FAILED", or an empty string if the item was not checked.
  std::string verdict(const std::string& node, const std::string& item) const;

 private:
  std::set<std::pair<std::string, std::string>> looked_, warned_;
};

// Rules that `host check` and `cluster check` share. `offset_ms` is the distance from the median clock.
void validate_clock(const std::string& node, int64_t offset_ms, bool synchronized, CheckReport* report);
void validate_module(const std::string& node, bool present, bool on_other_nodes, CheckReport* report);

void print(std::ostream& out, const CheckReport& report);
Json to_json(const CheckReport& report);
// Returns a self-contained HTML page.
std::string page(const CheckReport& report, const std::string& title);

// Prints the report, also writes it to `html` if that is set, and returns the exit code.
int show_check(Context& context, const CheckReport& report, const std::string& title,
               const std::string& html);

}  // namespace holdfast::ops
