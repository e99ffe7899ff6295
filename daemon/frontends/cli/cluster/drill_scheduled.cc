// Implements `holdfast group drill --scheduled`, which holdfast-drill.timer runs on every node.
#include <iostream>

#include "check/cluster/drill.h"
#include "frontends/alerts/alert_store.h"
#include "frontends/alerts/deliver.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/cli.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

// journald reads this prefix as the priority of the line.
constexpr const char* as_warning = "<4>";

// Lists each possible owner that is not ready, and each group without a ready standby. Skips offline groups.
Result<std::vector<std::string>> find_trouble(const Context& c, client::Client& client,
                                              const api::Status& status) {
  std::vector<std::string> out;
  for (const auto& group : status.groups()) {
    if (group.state_text() == "Offline" || !group.instance_of().empty()) continue;
    HOLDFAST_TRY(const auto result, drill(c, client, group));
    bool saved = false;  // True if a standby is ready.
    for (const auto& v : result.nodes) {
      saved = saved || (v.ready && !v.owner);
      if (v.ready || v.barred) continue;
      for (const auto& why : v.why)
        out.push_back(fmt::format("node {} could not take group '{}': {}", v.node, group.name(), why));
    }
    if (!saved) out.push_back(fmt::format("no other node could take group '{}' now", group.name()));
  }
  return out;
}

// Sends the findings to the alert recipients. Returns false if a delivery fails; holdfast-alert retries it.
bool tell(Context& c, client::Client& client, const api::Status& status,
          const std::vector<std::string>& trouble) {
  const auto book = alerts::read_alert_store(client);
  if (!book) {
    c.err << fmt::format("{}Cannot read the alert recipients: {}\n", as_warning,
                         in_one_line(book.error().text()));
    return false;
  }
  alerts::Alert alert;
  alert.id = "drill/" + std::to_string(c.environment.unix_time());
  alert.level = alerts::Level::warning;
  alert.kind = "warning";
  alert.object = "drill";
  alert.subject = fmt::format("{}: the drill found that {}{}", status.cluster_name(), trouble.front(),
                              trouble.size() > 1 ? fmt::format(", and {} more", trouble.size() - 1) : "");
  for (const auto& line : trouble) alert.text += line + "\n";
  alert.text += "Repeat the drill with: holdfast group drill\n";
  std::vector<alerts::Recipient> failed;
  for (const auto& recipient : book->recipients) {
    if (alert.level < recipient.level) continue;
    const auto told = alerts::deliver(recipient, alert, {status.cluster_name(), status.node_name()});
    if (told) continue;
    failed.push_back(recipient);
    c.err << fmt::format("{}Cannot notify '{}': {}\n", as_warning, in_one_line(recipient.name),
                         in_one_line(told.error().text()));
  }
  if (failed.empty()) return true;
  if (const auto queued = alerts::queue_event(client, alert, failed); !queued)
    c.err << fmt::format("{}Cannot queue the alert for a retry: {}\n", as_warning,
                         in_one_line(queued.error().text()));
  return false;
}

}  // namespace

int scheduled_drill(Context& c) {
  auto client = connect(c, Whom::here);
  if (!client && client.error().code == ErrorCode::unreachable) return exit_ok;
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  const bool is_mine = status->phase() == "member" && status->quorum().owner() == status->node_id();
  if (!is_mine || status->nodes().size() < 2) return exit_ok;
  const auto trouble = find_trouble(c, *client, *status);
  if (!trouble) return report_service(c, trouble.error());
  for (const auto& warning : drill_targets(c, *status, ""))
    c.out << as_warning << in_one_line(warning) << "\n";
  if (trouble->empty()) {
    c.out << "Every group could run on another node\n";
    return exit_ok;
  }
  for (const auto& line : *trouble) c.out << as_warning << in_one_line(line) << "\n";
  c.out.flush();
  return tell(c, *client, *status, *trouble) ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
