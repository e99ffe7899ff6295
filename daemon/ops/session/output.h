// What the holdfast command prints: tables for people, JSON with stable field names for programs
// (docs/reference/cli.md).
#pragma once

#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/utf8.h"
#include "holdfast/api_json.h"
#include "proto/api.pb.h"

namespace holdfast::ops {

using client::append_member;
using client::Json;
using client::node_name;
using client::print_json;
using client::to_json;
using client::value_json;

// How many characters a line on this stream may have; 0, as long as nobody says otherwise: as many as it has.
// Only a screen is narrow: whoever reads a pipe or a file wants all of it.
void set_line_limit(std::ostream& out, size_t columns);
size_t line_limit(std::ostream& out);
// Marks the rest of the output as data for a program, so that control characters are escaped only on a
// terminal.
void keep_exact(std::ostream& out);
bool is_exact(std::ostream& out);

// Columns as wide as needed. Where lines have a limit the last column is cut to keep it.
class Table {
 public:
  explicit Table(std::vector<std::string> head) : head_(std::move(head)) {}
  void row(std::vector<std::string> cells);  // escapes control characters
  bool empty() const { return rows_.empty(); }
  void print(std::ostream& out, const std::string& indent = "") const;

 private:
  std::vector<std::string> head_;
  std::vector<std::vector<std::string>> rows_;
};

void print_nodes(std::ostream& out, const api::Status& status, const std::string& indent = "");
void print_groups(std::ostream& out, const api::Status& status, const std::string& indent = "");
void print_resources(std::ostream& out, const api::Status& status, const std::string& group = {},
                     const std::string& indent = "");
void print_quorum(std::ostream& out, const api::Status& status);
void print_node(std::ostream& out, const api::NodeStatus& node, const api::Status& status);
void print_group(std::ostream& out, const api::GroupStatus& group, const api::Status& status);
void print_resource(std::ostream& out, const api::ResourceStatus& resource);
void print_forecast(std::ostream& out, const api::Forecast& forecast);
// "  groups/web FailoverThreshold: 10 -> 7", "+ groups/new".
std::string change_text(std::ostream& out, const tree::PastChange& change);
void print_event(std::ostream& out, const api::Event& event);
void print_properties(std::ostream& out, const google::protobuf::RepeatedPtrField<api::Property>& properties);

// "2026-12-24 03:00:00.123", as the clock of this host shows it.
std::string wall_time(uint64_t wall_ms);
// At most `width` characters (UTF-8), "…" at the end when cut.
std::string cut(const std::string& text, size_t width);

}  // namespace holdfast::ops
