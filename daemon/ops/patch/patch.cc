// Validates the options and claims the run. patch_run.h performs it.
#include "ops/patch/patch.h"

#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>

#include "base/system/distribution.h"
#include "ops/patch/patch_run.h"
#include "ops/session/output.h"
#include "ops/session/service.h"
#include "pki/pki.h"

namespace holdfast::ops {
namespace {

std::optional<Error> time_unit_error(const PatchOptions& o) {
  const auto wrong = [](const std::string& what, const std::string& hint) {
    return Error{ErrorCode::invalid_argument, 0, what, hint};
  };
  if (o.resume + o.skip + o.forget > 1)
    return wrong("Cannot combine --resume, --skip and --forget", "Use only one of these options");
  const bool continues = o.resume || o.skip || o.forget;
  if (!continues && o.command.empty())
    return wrong(
        "Cannot patch the nodes: no command was given",
        "Put the command after --, for example: holdfast cluster patch -- " + distribution_value("upgrade"));
  if (continues && (!o.command.empty() || o.dry_run))
    return wrong("--resume, --skip and --forget take no command and no --dry-run",
                 "Remove the command and --dry-run");
  for (const auto* words : {&o.command, &o.ssh})
    for (const auto& word : *words)
      if (to_utf8(word) != word)
        return wrong(fmt::format("Cannot use the argument '{}': it is not valid UTF-8", in_one_line(word)),
                     "");
  for (const auto& option : o.ssh)
    if (option.find('=') == std::string::npos)
      return wrong(fmt::format("Cannot parse the ssh option '{}': expected Name=Value", option),
                   "Use an option of ssh_config(5), such as --ssh User=root");
  return std::nullopt;
}

std::string where_it_stands(const PatchRecord& r) {
  return fmt::format("A patch run that started {} ({}) {}", r.begun, in_one_line(line_of(r.command)),
                     r.away.empty() ? "is between two nodes" : fmt::format("is at node {}", r.away));
}

int forget(Context& c, const PatchRecord& record) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (auto gone = forget_patch(*client, record.run); !gone) return report_service(c, gone.error());
  const std::string left =
      record.away.empty()
          ? ""
          : fmt::format(". Node {} may still be paused. Resume it with: holdfast node resume {}", record.away,
                        record.away);
  if (c.json)
    print_json(c.out, Json{{"done", true}, {"node", record.away}});
  else
    c.out << "forgotten: " << where_it_stands(record) << left << "\n";
  return exit_ok;
}

struct Now {
  api::Status status;
  std::optional<PatchRecord> known;  // The run in progress.
};
Result<Now> look(Context& c) {
  HOLDFAST_TRY(auto status, settled_status(c));
  HOLDFAST_TRY(auto client, connect(c));
  HOLDFAST_TRY(auto known, read_patch(client));
  return Now{std::move(status), std::move(known)};
}

// Claims the run, unless another command has claimed it first. `before` is the previous run id, or empty for
// a new run.
Status take(Context& c, const PatchRecord& record, const std::string& before) {
  HOLDFAST_TRY(auto client, connect(c));
  return before.empty() ? begin_patch(client, record) : write_patch(client, record, before);
}

PatchRecord first_record(const Context& c, const PatchOptions& o, const std::string& own) {
  PatchRecord out;
  out.begun = "on " + own + ", " + wall_time(static_cast<uint64_t>(c.environment.unix_time()) * 1000);
  out.command = o.command;
  out.ssh = o.ssh;
  out.reboot = o.reboot ? "always" : o.no_reboot ? "never" : "needed";
  out.limit_s = o.limit_s;
  return out;
}

}  // namespace

int cluster_patch(Context& c, const PatchOptions& o) {
  if (const auto slip = time_unit_error(o)) return report(c, *slip, exit_usage);
  if (!c.environment.is_root())
    return report(c, {ErrorCode::permission, 0, "Cannot patch the nodes: only root can query all nodes",
                      "Run the command as root. --ssh User=NAME selects the user on the other nodes"});
  const auto now = look(c);
  if (!now) return report_service(c, now.error());
  const auto& [status, known] = *now;
  const bool continues = o.resume || o.skip || o.forget;
  if (continues && !known)
    return report(
        c, {ErrorCode::not_found, 0, "Cannot continue or cancel a patch run: no run is in progress", ""});
  if (o.forget) return forget(c, *known);
  if (!continues && known)
    return report(c, {ErrorCode::busy, 0, where_it_stands(*known),
                      "If that run has stopped, continue it with 'holdfast cluster patch --resume', or "
                      "cancel it with: holdfast cluster patch --forget"});
  if (o.skip && known->away.empty())
    return report(
        c, {ErrorCode::invalid_argument, 0, "Cannot skip a node: the patch run stopped between two nodes",
            "Continue the run with: holdfast cluster patch --resume"});

  const std::string own = own_name(c, status);
  PatchRecord record = continues ? *known : first_record(c, o, own);
  const std::string before = record.run;
  record.run = pki::random_uuid();
  if (!o.ssh.empty()) record.ssh = o.ssh;  // This node may need other ssh options.
  Patch patch(c, own, record, o.force, o.no_hold);
  const auto nodes = patch.nodes_left(status);
  if (auto fit = patch.check(status); !fit) return report(c, fit.error());
  if (o.dry_run) {
    const auto shown = patch.show_plan(status);
    return shown ? exit_ok : report(c, shown.error());
  }
  if (int no =
          nodes.empty()
              ? exit_ok
              : confirm(c, fmt::format(
                               "This takes {} out of the cluster, one after the other, and runs '{}' there",
                               join(nodes, ", "), in_one_line(line_of(record.command)))))
    return no;
  if (const Status mine = take(c, record, before); !mine) return report_service(c, mine.error());
  return patch.continue_patch(nodes, o.skip);
}

}  // namespace holdfast::ops
