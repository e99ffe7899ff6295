// `holdfast cluster check`: every node is asked, and the answers are compared.
#include <future>

#include "cli/actions.h"
#include "cli/check_disk.h"
#include "cli/check_keys.h"
#include "cli/redact.h"
#include "cli/service.h"
#include "gates/disk_name.h"

namespace holdfast::cli {

int cluster_check(Context& c, const CheckOptions& o) {
  if (!o.ssh.empty()) return check_by_ssh(c, o);
  if (!o.disk.empty())
    if (const auto known = disk::identify(o.disk); !known) return report(c, known.error(), exit_usage);
  auto client = connect(c, Whom::anybody);
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  std::vector<std::future<CheckedNode>> asked;
  for (const auto& node : status->nodes())
    asked.push_back(std::async(std::launch::async, [&c, name = node.name()] { return ask_node(c, name); }));
  std::vector<CheckedNode> nodes;
  nodes.reserve(asked.size());
  for (auto& answer : asked) nodes.push_back(answer.get());
  // That says nothing of the node. To root it does: it was turned away.
  for (const CheckedNode& node : nodes)
    if (node.refused && !c.environment.is_root())
      return report(c, {ErrorCode::permission, 0, node.trouble, node.remedy});
  CheckReport found = judge_nodes(nodes);
  for (const auto& warning : status->unsafe_settings()) found.remarks.push_back("Warning: " + warning);
  for (const auto& warning : key_warnings(*client, nodes)) found.remarks.push_back("Warning: " + warning);
  if (!o.disk.empty()) {
    if (const int no = confirm(c, "This reserves and resets " + redact(o.disk) +
                                      " some times if it is empty and nobody is found to use it"))
      return no;
    if (const Status done = exercise_disk(c, nodes, o.disk, &found); !done)
      return report(c, done.error(), exit_usage);
  }
  return show_check(c, found, "Cluster " + status->cluster_name(), o.html);
}

}  // namespace holdfast::cli
