#include <algorithm>
#include <iomanip>
#include <ostream>

#include "base/text/counted.h"
#include "model/database/tree.h"
#include "ops/session/output.h"

#include "base/text/size.h"
#include "base/text/utf8.h"
#include "model/codes/released_text.h"
#include "model/health/health.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

size_t width(const std::string& text) {
  return static_cast<size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return !is_utf8_continuation(c); }));
}

std::string bytes(uint64_t n) {
  const char* units[] = {"B", "KiB", "MiB", "GiB"};
  int unit = 0;
  double value = static_cast<double>(n);
  while (value >= 1024 && unit < 3) value /= 1024, ++unit;
  char text[32];
  snprintf(text, sizeof text, unit && value < 10 ? "%.1f %s" : "%.0f %s", value, units[unit]);
  return text;
}

void field(std::ostream& out, const char* name, const std::string& value) {
  if (value.empty()) return;
  out << std::left << std::setw(14) << (std::string(name) + ":") << in_one_line(value) << "\n";
}

std::string group_remark(const api::GroupStatus& g) {
  if (g.reason_time_ms() == 0 || g.reason().empty()) return g.reason();
  return fmt::format("[{}] {}", wall_time(g.reason_time_ms()), g.reason());
}

// Never less than is expected.
std::string failover_time(const api::GroupStatus& g) {
  const uint64_t tenths = (uint64_t{g.failover_ms()} + 99) / 100;
  return tenths == 0 ? "" : fmt::format("would take ~{}.{} s", tenths / 10, tenths % 10);
}

std::string space_text(const api::ResourceStatus& r) {
  if (!r.has_space()) return {};
  const api::Space& space = r.space();
  return fmt::format(
      "{} of {} free{}", format_size(space.free_bytes()), format_size(space.size_bytes()),
      space.inodes() == 0 ? "" : fmt::format(", {}% of inodes", space.free_inodes() * 100 / space.inodes()));
}

std::string resource_remark(const api::ResourceStatus& r) {
  std::string text = r.maintenance() ? "[maintenance] " : "";
  if (r.held()) text += "[held] ";
  if (!r.pending_changes().empty()) text += "[pending: " + join(r.pending_changes()) + "] ";
  if (const auto guarantee = published_value(r.published(), published_name::guarantee); !guarantee.empty())
    text += guarantee == "on" ? "[guarantee on] " : "[guarantee off] ";
  if (r.has_space()) text += "[" + space_text(r) + "] ";
  return text + r.message();
}

const int limit_slot = std::ios_base::xalloc(), exact_slot = std::ios_base::xalloc();

}  // namespace

void set_line_limit(std::ostream& out, size_t columns) {
  out.iword(limit_slot) = static_cast<long>(columns);
}
size_t line_limit(std::ostream& out) {
  return static_cast<size_t>(out.iword(limit_slot));
}

void keep_exact(std::ostream& out) {
  out.iword(exact_slot) = 1;
}
bool is_exact(std::ostream& out) {
  return out.iword(exact_slot) != 0;
}

std::string wall_time(uint64_t wall_ms) {
  return fmt::format("{}.{:03}", format_local(static_cast<int64_t>(wall_ms / 1000)), wall_ms % 1000);
}

std::string cut(const std::string& text, size_t limit) {
  if (width(text) <= limit) return text;
  if (limit == 0) return "";
  size_t end = 0;
  for (size_t seen = 0; end < text.size(); ++end)
    if (!is_utf8_continuation(text[end]) && ++seen == limit) break;
  return text.substr(0, end) + "…";
}

void Table::row(std::vector<std::string> cells) {
  for (auto& cell : cells) cell = in_one_line(cell);
  rows_.push_back(std::move(cells));
}

void Table::print(std::ostream& out, const std::string& indent) const {
  std::vector<size_t> widths;
  for (const auto& name : head_) widths.push_back(width(name));
  for (const auto& cells : rows_)
    for (size_t i = 0; i < cells.size(); ++i) widths[i] = std::max(widths[i], width(cells[i]));
  const size_t limit = line_limit(out) == 0 ? SIZE_MAX : line_limit(out);
  // One long name must not push the last column, which tells why, off the screen.
  for (size_t i = 0; i + 1 < widths.size() && limit != SIZE_MAX; ++i)
    widths[i] = std::min<size_t>(widths[i], 28);
  auto print_row = [&](const std::vector<std::string>& cells) {
    std::string text = indent;
    size_t used = indent.size();
    for (size_t i = 0; i < cells.size(); ++i) {
      bool last = i + 1 == cells.size();
      size_t room = used >= limit ? 0 : limit - used;
      std::string cell = cut(cells[i], last ? room : std::min(widths[i], room));
      text += cell;
      if (!last) text += std::string(widths[i] - width(cell) + 2, ' ');
      used += widths[i] + 2;
    }
    text.erase(text.find_last_not_of(' ') + 1);
    out << text << "\n";
  };
  print_row(head_);
  for (const auto& cells : rows_) print_row(cells);
}

void print_nodes(std::ostream& out, const api::Status& s, const std::string& indent) {
  Table table({"NODE", "ID", "STATE", "QUORUM", "HEARTBEAT", "ADDRESSES", "PROTECTION"});
  for (const auto& n : s.nodes()) {
    bool self = n.id() == s.node_id();
    std::string quorum = n.quorum_owner() ? "owner" : n.reaches_lun() ? "reached" : "-";
    std::string heartbeat = self             ? "this node"
                            : n.state() == 1 ? "-"
                                             : std::to_string(n.heartbeat_age_ms()) + " ms";
    table.row({n.name(), std::to_string(n.id()), n.state_text(), quorum, heartbeat, join(n.addresses()),
               join(core::protection_of(n))});
  }
  table.print(out, indent);
}

void print_groups(std::ostream& out, const api::Status& s, const std::string& indent) {
  std::map<std::string, core::ServiceHealth> services;
  for (const auto& service : core::assess_health(s).services) services[service.name] = service;
  Table table({"GROUP", "STATE", "OWNER", "HEALTH", "DETAILS"});
  for (const auto& g : s.groups()) {
    const auto service = services.find(g.name());
    const bool is_instance = service == services.end();
    table.row({g.name(), g.state_text(),
               g.parallel()        ? "(parallel)"
               : g.owner().empty() ? "-"
                                   : g.owner(),
               is_instance ? "-" : words_of(service->second.state),
               is_instance ? group_remark(g) : service->second.cause});
  }
  table.print(out, indent);
}

void print_resources(std::ostream& out, const api::Status& s, const std::string& group,
                     const std::string& indent) {
  Table table({"RESOURCE", "TYPE", "GROUP", "STATE", "MESSAGE"});
  for (const auto& r : s.resources())
    if (group.empty() || r.group() == group)
      table.row({r.name(), r.type(), r.group(), r.state_text(), resource_remark(r)});
  table.print(out, indent);
}

void print_quorum(std::ostream& out, const api::Status& s) {
  const auto& q = s.quorum();
  field(out, "State", q.state());
  field(out, "Reason", q.reason());
  field(out, "Owner", node_name(s, q.owner()));
  field(out, "Survives", q.survives());
  if (q.witnesses().empty()) field(out, "Device", q.kind() + " " + q.device());
  for (const auto& witness : q.witnesses()) {
    std::string text = fmt::format("{}, {}", witness.device(), witness.state());
    if (witness.write_latency_us() != 0)
      text += fmt::format(", read {:.1f} ms, write {:.1f} ms", witness.read_latency_us() / 1e3,
                          witness.write_latency_us() / 1e3);
    if (!witness.unreachable_from().empty())
      text += fmt::format(" (not reached by {})", join(witness.unreachable_from()));
    field(out, "Witness", with_reason(text, witness.reason()));
  }
  field(out, "Epoch", std::to_string(q.epoch()));
  const std::string key = fmt::format("0x{:016x}", q.key());
  field(out, "Key", q.key() ? key : "none");
  field(out, "Registered", join(q.registered_keys()));
  // Only the quorum owner knows the size of the log.
  const std::string usage =
      q.log_size_bytes() == 0
          ? ""
          : fmt::format("{} of {} used, ", bytes(q.log_used_bytes()), bytes(q.log_size_bytes()));
  field(out, "Log", fmt::format("{}last update {}", usage, q.last_sequence()));
  if (q.file_space_bytes() != 0)
    field(out, "File space", format_size(q.file_space_bytes()) + " for checkpointed files");
  field(out, "Last write", fmt::format("{} ms ago", q.beacon_age_ms()));
  if (q.last_arbitration_us())
    field(out, "Arbitration", fmt::format("{} us (most recent)", q.last_arbitration_us()));
  std::string reached;
  for (const auto& n : s.nodes())
    if (n.reaches_lun()) append_item(reached, ", ", n.name());
  field(out, "Reached by", reached.empty() ? "none" : reached);
  for (const auto& path : q.paths())
    field(out, "Path",
          path.name() + (path.in_use()          ? ", in use"
                         : path.error().empty() ? ", works"
                                                : ": " + path.error()));
}

void print_properties(std::ostream& out,
                      const google::protobuf::RepeatedPtrField<api::Property>& properties) {
  size_t widest = 0;
  for (const auto& p : properties) widest = std::max(widest, p.name().size());
  for (const auto& p : properties)
    out << "  " << std::left << std::setw(static_cast<int>(widest + 2)) << p.name()
        << in_one_line(p.unset()     ? "-"
                       : p.is_list() ? join(p.list())
                                     : p.value())
        << "\n";
}

void print_node(std::ostream& out, const api::NodeStatus& n, const api::Status& s) {
  field(out, "Node", n.name() + " (id " + std::to_string(n.id()) + ")");
  field(out, "State", n.state_text());
  field(out, "Addresses", join(n.addresses()));
  field(out, "Quorum", n.quorum_owner() ? "owner" : n.reaches_lun() ? "reachable" : "unreachable");
  if (n.id() != s.node_id()) field(out, "Heartbeat", fmt::format("{} ms ago", n.heartbeat_age_ms()));
  if (n.maintenance_until_ms() != 0)
    field(out, "Maintenance", "until " + wall_time(n.maintenance_until_ms()));
  if (n.backup_time_ms() != 0) field(out, "Last backup", wall_time(n.backup_time_ms()));
  field(out, "Software", n.software());
  field(out, "Protection", n.protection());
  std::string groups;
  for (const auto& g : s.groups())
    if (g.owner() == n.name()) append_item(groups, ", ", g.name());
  field(out, "Owns", groups.empty() ? "nothing" : groups);
}

void print_group(std::ostream& out, const api::GroupStatus& g, const api::Status& s) {
  field(out, "Group", g.name());
  field(out, "State", g.state_text() + (g.maintenance() ? " [maintenance]" : ""));
  field(out, "Owner", g.parallel() ? "each possible owner" : g.owner().empty() ? "none" : g.owner());
  field(out, "Instance of", g.instance_of());
  field(out, "Moving to", g.moving_to());
  field(out, "Reason", group_remark(g));
  field(out, "Failover", failover_time(g));
  field(out, "Preferred", join(g.preferred_owners()));
  out << "Properties:\n";
  print_properties(out, g.properties());
  if (!g.resources().empty()) {
    out << "Resources:\n";
    print_resources(out, s, g.name(), "  ");
  }
}

void print_resource(std::ostream& out, const api::ResourceStatus& r) {
  field(out, "Resource", r.name());
  field(out, "Type", r.type());
  field(out, "Group", r.group());
  field(out, "State",
        r.state_text() + (r.maintenance() ? " [maintenance]" : "") + (r.held() ? " [held]" : ""));
  field(out, "Message", r.message());
  field(out, "Space", space_text(r));
  if (!r.pending_changes().empty())
    field(out, "Pending",
          fmt::format("{} (in effect after: holdfast resource restart {})", join(r.pending_changes()),
                      r.name()));
  field(out, "Depends on", join(r.dependencies()));
  field(out, "May run on", r.possible_owners().empty() ? "every node" : join(r.possible_owners()));
  field(out, "Published", join(r.published()));
  if (r.restarts()) field(out, "Restarts", std::to_string(r.restarts()));
  out << "Properties:\n";
  print_properties(out, r.properties());
}

void print_forecast(std::ostream& out, const api::Forecast& f) {
  Table moves({"GROUP", "FROM", "TO", "WHY"});
  for (const auto& m : f.moves())
    moves.row(
        {m.group(), m.from().empty() ? "-" : m.from(), m.to().empty() ? "nowhere" : m.to(), m.reason()});
  if (!moves.empty()) moves.print(out);
  for (const auto& warning : f.warnings()) out << "Warning: " << in_one_line(warning) << "\n";
  if (f.unchanged_size() != 0) out << "Unchanged: " << join(f.unchanged()) << "\n";
  out << "This is a preview. Nothing was changed.\n";
}

void print_event(std::ostream& out, const api::Event& e) {
  if (e.dropped())
    out << fmt::format("({} {} lost here: this reader was too slow)\n", counted(e.dropped(), "event"),
                       e.dropped() == 1 ? "was" : "were");
  out << wall_time(e.wall_time_ms()) << " " << (e.node().empty() ? "" : e.node() + " ") << e.kind() << " "
      << in_one_line(e.object());
  if (!e.old_value().empty() || !e.new_value().empty())
    out << ": " << in_one_line(e.old_value()) << (e.old_value().empty() ? "" : " -> ")
        << in_one_line(e.new_value());
  if (!e.cause().empty()) out << " (" << in_one_line(e.cause()) << ")";
  if (e.classic_id()) out << " [" << e.classic_id() << "]";
  out << "\n";
}

namespace {
std::string value_text(std::ostream& out, const tree::PastChange& change, bool present) {
  if (!(present ? change.has_new_value() : change.has_old_value())) return "(none)";
  const std::string text = in_one_line(core::display(present ? change.new_value() : change.old_value()));
  return line_limit(out) == 0 ? text : cut(text, 60);
}
}  // namespace

std::string change_text(std::ostream& out, const tree::PastChange& change) {
  if (change.kind() == tree::Change::CREATE_KEY) return "+ " + change.key();
  if (change.kind() == tree::Change::DELETE_KEY) return "- " + change.key();
  return "  " + change.key() + " " + change.name() + ": " + value_text(out, change, false) + " -> " +
         value_text(out, change, true);
}

}  // namespace holdfast::ops
