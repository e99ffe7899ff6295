// `holdfast group drill --scheduled`, as holdfast-drill.timer runs it on every node.
#include <iostream>

#include "check/cluster/drill.h"
#include "frontends/alerts/book.h"
#include "frontends/alerts/deliver.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/cli.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

// What journald takes for the priority of a line.
constexpr const char* as_warning = "<4>";

// Of the groups that somebody wants to have: each node that should be able to take one and is not, and each
// group that no other node could take.
Result<std::vector<std::string>> find_trouble(const Context& c, client::Client& client,
                                              const api::Status& status) {
  std::vector<std::string> out;
  for (const auto& group : status.groups()) {
    if (group.state_text() == "Offline") continue;
    HOLDFAST_TRY(const auto verdicts, drill(c, client, group));
    bool saved = false;  // another node has it if its own dies
    for (const auto& v : verdicts) {
      saved = saved || (v.ready && !v.owner);
      if (v.ready || v.barred) continue;
      for (const auto& why : v.why)
        out.push_back(fmt::format("node {} could not take group '{}': {}", v.node, group.name(), why));
    }
    if (!saved) out.push_back("no other node could take group '" + group.name() + "' now");
  }
  return out;
}

// Nobody is tried twice: who was not told stands in the journal, and the next drill tells him again.
bool tell(Context& c, client::Client& client, const api::Status& status,
          const std::vector<std::string>& trouble) {
  const auto book = alerts::read_book(client);
  if (!book) {
    c.err << as_warning << "nobody is told: " << in_one_line(book.error().text()) << "\n";
    return false;
  }
  alerts::Alert alert;
  alert.id = "drill/" + std::to_string(c.environment.unix_time());
  alert.level = alerts::Level::warning;
  alert.kind = "warning";
  alert.object = "drill";
  alert.subject = fmt::format("{}: the fire drill found that {}{}", status.cluster_name(), trouble.front(),
                              trouble.size() > 1 ? fmt::format(", and {} more", trouble.size() - 1) : "");
  for (const auto& line : trouble) alert.text += line + "\n";
  alert.text += "holdfast group drill\n";
  bool all = true;
  for (const auto& recipient : book->recipients) {
    if (alert.level < recipient.level) continue;
    const auto told = alerts::deliver(recipient, alert, {status.cluster_name(), status.node_name()});
    if (told) continue;
    all = false;
    c.err << as_warning << "'" << in_one_line(recipient.name)
          << "' is not told: " << in_one_line(told.error().text()) << "\n";
  }
  return all;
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
  if (trouble->empty()) {
    c.out << "every group could run on another node\n";
    return exit_ok;
  }
  for (const auto& line : *trouble) c.out << as_warning << in_one_line(line) << "\n";
  c.out.flush();
  return tell(c, *client, *status, *trouble) ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
