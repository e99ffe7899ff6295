// `holdfast postmortem`: reads what all nodes wrote into the journal of this one.
#include <iostream>
#include <nlohmann/json.hpp>

#include "frontends/cli/common/actions.h"
#include "ops/history/change_log.h"
#include "ops/history/failovers.h"
#include "ops/history/postmortem.h"
#include "ops/session/gaps.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

std::string after(int64_t begun_us, int64_t time_us) {
  return fmt::format("+{:.3f}", static_cast<double>(time_us - begun_us) / 1e6);
}

std::string outage_text(const Failover& f) {
  if (f.ended_us != 0)
    return fmt::format("{} s, counted from {}", after(f.begun_us, f.ended_us).substr(1), f.counted_from);
  if (!f.missing.empty())
    return fmt::format("not reached: {} did not come online on {}", join(f.missing, ", "), f.to);
  return "unknown: no present resource of the group has events on " + f.to;
}

void print(std::ostream& out, const Failover& f, bool verbose) {
  out << fmt::format("Group '{}' moved from {} to {}, {}\nFirst cause:  {}\nOnline after: {}\n\n", f.group,
                     f.from, f.to, wall_time(static_cast<uint64_t>(f.begun_us / 1000)), f.first_cause,
                     outage_text(f));
  Table steps({"AT", "TOOK", "STEP", "WHAT"});
  for (const auto& s : f.steps)
    steps.row({after(f.begun_us, s.begun_us), after(s.begun_us, s.ended_us).substr(1), s.name, s.text});
  steps.print(out);
  if (!verbose) return;
  out << "\nAll nodes:\n";
  for (const auto& e : f.timeline)
    out << "  " << after(f.begun_us, e.time_us) << " " << e.node << " " << e.kind << " " << e.object << ": "
        << (e.old_value.empty() ? "" : e.old_value + " -> ") << e.value
        << (e.cause.empty() ? "" : " (" + e.cause + ")") << "\n";
}

// The journal of a node may lack events from the time in which the node was out of the cluster.
void warn_of_gap(Context& c, const Result<ChangeLog>& log, int64_t since_ms) {
  if (!log) return print_warning(c, "Cannot check this node's history for gaps: " + log.error().message);
  const auto gaps = gaps_of(log->history);
  if (gaps.empty() || static_cast<int64_t>(gaps.front().wall_time_ms()) < since_ms) return;
  const api::HistoryGap& gap = gaps.front();
  print_warning(c, fmt::format("This node was out of the cluster until {}, and missed the updates {} to {}. "
                               "Events of that time may be missing",
                               wall_time(gap.wall_time_ms()), gap.first(), gap.last()));
}

}  // namespace

int postmortem(Context& c, const PostmortemOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto log = read_change_log(*client, {.limit = 1});
  const auto found = select_failovers(c, *client, o);
  constexpr int64_t day_s = 86'400;
  warn_of_gap(
      c, log,
      found && !o.list ? found->back().begun_us / 1000 : (c.environment.unix_time() - o.days * day_s) * 1000);
  if (!found) return report_service(c, found.error());
  if (o.list) {
    Table table({"ID", "FROM", "TO", "WHY"});
    for (const auto& f : *found) table.row({f.id, f.from, f.to, f.reason});
    c.json ? print_json(c.out, summary_json(*found)) : table.print(c.out);
    return exit_ok;
  }
  c.json ? print_json(c.out, to_json(found->back())) : print(c.out, found->back(), c.verbose);
  return exit_ok;
}

}  // namespace holdfast::cli
