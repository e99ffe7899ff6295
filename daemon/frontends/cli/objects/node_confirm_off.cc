// holdfast node confirm-off
#include "frontends/cli/common/actions.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {

int node_confirm_off(Context& c, const ChangeOptions& o) {
  api::WhatIf supposed;
  api::Command& command = *supposed.add_commands();
  command.set_verb(api::Command::NODE_CONFIRM_OFF);
  command.set_object(o.object);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto preview = client->what_if(supposed, service_timeout);
  if (!preview) return report_service(c, preview.error());
  if (!c.json) print_forecast(c.out, *preview);
  if (const int declined = confirm(
          c, fmt::format("Holdfast cannot verify that node '{}' is switched off. If the machine still runs, "
                         "its groups will run twice, and may destroy their data",
                         o.object)))
    return declined;
  return run_command(c, command, false, fmt::format("Recorded that node '{}' is switched off", o.object));
}

}  // namespace holdfast::cli
