// `holdfast cluster check`: every node is asked, and the answers are compared.

#include "check/cluster/disk_argument.h"
#include "check/cluster/fencing.h"
#include "frontends/cli/common/actions.h"
#include "iscsi/block/disk_name.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"

namespace holdfast::cli {

int cluster_check(Context& c, const CheckOptions& given) {
  CheckOptions o = given;
  if (const int no = expand_disk_suffix(c, DiskAccess::write, &o.disk)) return no;
  if (!o.ssh.empty()) return check_by_ssh(c, o);
  if (!o.disk.empty())
    if (const auto known = disk::identify(o.disk); !known)
      return report(c, with_disk_hint(known.error(), o.disk), exit_usage);
  auto client = connect(c, Whom::anybody);
  if (!client) return report_service(c, client.error());
  auto checked = check_cluster(c, *client);
  if (!checked) return report_service(c, checked.error());
  if (!o.disk.empty()) {
    if (const int no = confirm(
            c, fmt::format("This reserves and resets {} several times, if the disk is empty and unused",
                           redact(o.disk))))
      return no;
    if (const Status done = exercise_disk(c, checked->nodes, o.disk, &checked->report); !done)
      return report(c, done.error(), exit_usage);
  }
  return show_check(c, checked->report, "Cluster " + checked->name, o.html);
}

}  // namespace holdfast::cli
