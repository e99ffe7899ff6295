#include "check/report/report.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/system/distribution.h"

namespace holdfast::ops {
namespace {

std::string html(const std::string& text) {
  std::string out;
  for (const char c : text) switch (c) {
      case '&':
        out += "&amp;";
        break;
      case '<':
        out += "&lt;";
        break;
      case '>':
        out += "&gt;";
        break;
      case '"':
        out += "&quot;";
        break;
      default:
        out += c;
    }
  return out;
}

}  // namespace

std::string CheckReport::verdict(const std::string& node, const std::string& item) const {
  const bool bad = std::any_of(findings.begin(), findings.end(),
                               [&](const Finding& f) { return f.node == node && f.item == item; });
  if (bad) return "FAILED";
  if (warned_.contains({node, item})) return "warning";
  return looked_.contains({node, item}) ? "ok" : "";
}

void CheckReport::warn(const std::string& node, const std::string& item, const std::string& text) {
  warned_.emplace(node, item);
  remarks.push_back(fmt::format("{} {}: {}", node, item, text));
}

namespace {

constexpr const char* clock_hint = "Install chrony, or run on that node: timedatectl set-ntp true";

std::string module_hint() {
  return "See " HOLDFAST_DOC_DIR
         "/guides/kernel-module.md, or run on that node before you restart holdfastd: " +
         build_module_command("$(uname -r)");
}

}  // namespace

std::string release_hint() {
  return "Install the same package on all nodes: " + distribution_value("install-holdfast");
}

void validate_clock(const std::string& node, int64_t offset_ms, bool synchronized, CheckReport* report) {
  if (std::abs(offset_ms) > clocks_apart_ms)
    report->add(node, "clock",
                fmt::format("The clock differs by {} s from the other nodes", offset_ms / 1000), clock_hint);
  else if (!synchronized)
    report->warn(node, "clock", fmt::format("The clock is not synchronized. {}", clock_hint));
}

void validate_module(const std::string& node, bool present, bool on_other_nodes, CheckReport* report) {
  if (present) return;
  if (on_other_nodes)
    return report->add(node, "protection", "The node has no kernel module, although other nodes have it",
                       module_hint());
  report->warn(
      node, "protection",
      fmt::format("The kernel module is missing, so only reservations stop writes. {}", module_hint()));
}

void CheckReport::sort() {
  const auto row = [&](const Finding& f) { return std::find(nodes.begin(), nodes.end(), f.node); };
  std::stable_sort(findings.begin(), findings.end(),
                   [&](const Finding& a, const Finding& b) { return row(a) < row(b); });
}

void print(std::ostream& out, const CheckReport& report) {
  std::vector<std::string> head{"NODE"};
  head.insert(head.end(), report.items.begin(), report.items.end());
  Table table(head);
  for (const auto& node : report.nodes) {
    std::vector<std::string> row{node};
    for (const auto& item : report.items) row.push_back(report.verdict(node, item));
    table.row(row);
  }
  table.print(out);
  for (const Finding& f : report.findings) {
    out << "\n" << in_one_line(f.node) << " " << f.item << ": " << in_one_line(f.text) << "\n";
    if (!f.remedy.empty()) out << "  " << in_one_line(f.remedy) << "\n";
  }
  if (!report.remarks.empty()) out << "\n";
  for (const auto& remark : report.remarks) out << in_one_line(remark) << "\n";
}

std::string page(const CheckReport& report, const std::string& title) {
  std::string out = fmt::format(
      "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport "
      "content='width=device-width'><title>{}</title><style>body{{font:1rem/1.4 "
      "system-ui;margin:2rem;max-width:70rem;color-scheme:light "
      "dark}}table{{border-collapse:collapse}}td,th{{border:1px solid #8888;padding:.3rem "
      ".6rem;text-align:left}}.failed{{background:#c33;color:#fff}}</style><h1>{}</h1><table><tr><th>Node",
      html(title), html(title));
  for (const auto& item : report.items) out += "<th>" + html(item);
  for (const auto& node : report.nodes) {
    out += "<tr><th>" + html(node);
    for (const auto& item : report.items) {
      const std::string verdict = report.verdict(node, item);
      out += verdict == "FAILED" ? "<td class=failed>failed" : "<td>" + verdict;
    }
  }
  out += "</table>";
  if (report.findings.empty()) out += "<p>All checks passed.</p>";
  if (!report.findings.empty()) out += "<ul>";
  for (const Finding& f : report.findings)
    out += "<li><b>" + html(f.node) + ", " + html(f.item) + "</b>: " + html(f.text) +
           (f.remedy.empty() ? "" : "<br>" + html(f.remedy));
  if (!report.findings.empty()) out += "</ul>";
  for (const auto& remark : report.remarks) out += "<p>" + html(remark) + "</p>";
  return out + "\n";
}

Json to_json(const CheckReport& report) {
  Json nodes = Json::array(), findings = Json::array();
  for (const auto& node : report.nodes) {
    Json verdicts = Json::object();
    for (const auto& item : report.items) verdicts[item] = report.verdict(node, item);
    nodes.push_back({{"node", node}, {"items", verdicts}});
  }
  for (const Finding& f : report.findings)
    findings.push_back({{"node", f.node}, {"item", f.item}, {"text", f.text}, {"remedy", f.remedy}});
  return {{"sound", report.findings.empty()},
          {"nodes", nodes},
          {"findings", findings},
          {"remarks", report.remarks}};
}

int show_check(Context& context, const CheckReport& report, const std::string& title,
               const std::string& html) {
  if (!html.empty()) {
    std::ofstream file(html, std::ios::trunc);
    file << page(report, title);
    if (!file.flush())
      return ops::report(context, {ErrorCode::io, errno, fmt::format("Cannot write {}", html), ""});
  }
  context.json ? print_json(context.out, to_json(report)) : print(context.out, report);
  return report.findings.empty() ? exit_ok : exit_failed;
}

}  // namespace holdfast::ops
