// A validation report: machines × items, each failure with what mends it. `holdfast cluster check` makes one
// in each of its ways, and shows all of them alike.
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

// What is borne, before there is a cluster and after.
constexpr int64_t clocks_apart_ms = 5'000;
constexpr uint64_t free_bytes_min = 64 << 20;

// What mends the same fault before there is a cluster and after.
constexpr const char* mend_clock = "there: timedatectl set-ntp true, or: apt install chrony";
constexpr const char* mend_release = "the same package everywhere: apt install ./holdfast_*.deb";
constexpr const char* mend_module =
    "there: apt install dkms linux-headers-amd64; dpkg-reconfigure holdfast; "
    "see " HOLDFAST_DOC_DIR "/runbooks/kernel-module.md";

struct Finding {
  std::string node, item, text, remedy;
};

struct CheckReport {
  std::vector<std::string> nodes, items;  // rows and columns
  std::vector<Finding> findings;
  std::vector<std::string> remarks;  // what to know although nothing is wrong with it

  void add(const std::string& node, const std::string& item, std::string text, std::string remedy) {
    findings.push_back({node, item, std::move(text), std::move(remedy)});
  }
  // For a weakness that the cluster can run with. It does not change the exit status.
  void warn(const std::string& node, const std::string& item, const std::string& text);
  void looked(const std::string& node, const std::string& item) { looked_.emplace(node, item); }
  void sort();  // the findings, as the rows are
  // "ok", "warning", "FAILED"; empty: it was not looked at, as when the machine says nothing.
  std::string verdict(const std::string& node, const std::string& item) const;

 private:
  std::set<std::pair<std::string, std::string>> looked_, warned_;
};

// Rules that `host check` and `cluster check` share. `offset_ms` is the distance from the median clock.
void validate_clock(const std::string& node, int64_t offset_ms, bool synchronized, CheckReport* report);
void validate_module(const std::string& node, bool present, bool on_other_nodes, CheckReport* report);

void print(std::ostream& out, const CheckReport& report);
Json to_json(const CheckReport& report);
// One HTML page that needs nothing else.
std::string page(const CheckReport& report, const std::string& title);

// To `html`, if that is a file's name, and to the context's output; the verdict as an exit code.
int show_check(Context& context, const CheckReport& report, const std::string& title,
               const std::string& html);

}  // namespace holdfast::ops
