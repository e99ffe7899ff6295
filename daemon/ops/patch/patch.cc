// What is wanted, and what is under way already. The work is in patch_run.h.
#include "ops/patch/patch.h"

#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>

#include "ops/patch/patch_run.h"
#include "ops/session/output.h"
#include "ops/session/service.h"
#include "pki/pki.h"

namespace holdfast::ops {
namespace {

std::optional<Error> slip_in(const PatchOptions& o) {
  const auto wrong = [](const std::string& what, const char* hint) {
    return Error{ErrorCode::invalid_argument, 0, what, hint};
  };
  if (o.resume + o.skip + o.forget > 1)
    return wrong("--resume, --skip and --forget are three ways to end the same", "give one of them");
  const bool goes_on = o.resume || o.skip || o.forget;
  if (!goes_on && o.command.empty())
    return wrong("no command is given", "for example: holdfast cluster patch -- apt-get -y upgrade");
  if (goes_on && (!o.command.empty() || o.dry_run))
    return wrong("what was begun goes on as it was begun", "leave out the command and --dry-run");
  for (const auto* words : {&o.command, &o.ssh})
    for (const auto& word : *words)
      if (to_utf8(word) != word) return wrong("'" + in_one_line(word) + "' is no UTF-8", "");
  for (const auto& option : o.ssh)
    if (option.find('=') == std::string::npos)
      return wrong("'" + option + "' is not Name=Value", "as in ssh_config(5): --ssh User=root");
  return std::nullopt;
}

std::string where_it_stands(const PatchRecord& r) {
  return fmt::format("the patch that was begun {} ({}) {}", r.begun, in_one_line(line_of(r.command)),
                     r.away.empty() ? "is between two nodes" : "is at node " + r.away);
}

int forget(Context& c, const PatchRecord& record) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (auto gone = forget_patch(*client, record.run); !gone) return report_service(c, gone.error());
  const std::string left =
      record.away.empty()
          ? ""
          : fmt::format("; node {} may be paused: holdfast node resume {}", record.away, record.away);
  if (c.json)
    print_json(c.out, Json{{"done", true}, {"node", record.away}});
  else
    c.out << "forgotten: " << where_it_stands(record) << left << "\n";
  return exit_ok;
}

struct Now {
  api::Status status;
  std::optional<PatchRecord> known;  // what is under way
};
Result<Now> look(Context& c) {
  HOLDFAST_TRY(auto status, settled_status(c));
  HOLDFAST_TRY(auto client, connect(c));
  HOLDFAST_TRY(auto known, read_patch(client));
  return Now{std::move(status), std::move(known)};
}

// From now on it is this command's, unless somebody was quicker. `before`: whose it was; empty: nobody's.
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
  if (const auto slip = slip_in(o)) return report(c, *slip, exit_usage);
  if (!c.environment.is_root())
    return report(c, {ErrorCode::permission, 0, "only root may ask every node how it is",
                      "run it as root; --ssh User=… says who it is on the other nodes"});
  const auto now = look(c);
  if (!now) return report_service(c, now.error());
  const auto& [status, known] = *now;
  const bool goes_on = o.resume || o.skip || o.forget;
  if (goes_on && !known) return report(c, {ErrorCode::not_found, 0, "no patch is under way", ""});
  if (o.forget) return forget(c, *known);
  if (!goes_on && known)
    return report(c, {ErrorCode::busy, 0, where_it_stands(*known),
                      "if nobody works on it: 'holdfast cluster patch --resume' goes on with it, "
                      "'holdfast cluster patch --forget' ends it"});
  if (o.skip && known->away.empty())
    return report(c,
                  {ErrorCode::invalid_argument, 0, "it stands at no node that could be skipped", "--resume"});

  const std::string own = own_name(c, status);
  PatchRecord record = goes_on ? *known : first_record(c, o, own);
  const std::string before = record.run;
  record.run = pki::random_uuid();
  if (!o.ssh.empty()) record.ssh = o.ssh;  // another node may need others
  Patch patch(c, own, record);
  const auto nodes = patch.nodes_left(status);
  if (auto fit = patch.check(status); !fit) return report(c, fit.error());
  if (o.dry_run) {
    const auto shown = patch.show_plan(status);
    return shown ? exit_ok : report(c, shown.error());
  }
  if (int no =
          confirm(c, fmt::format("This takes {} out of the cluster, one after the other, and runs '{}' there",
                                 join(nodes, ", "), in_one_line(line_of(record.command)))))
    return no;
  if (const Status mine = take(c, record, before); !mine) return report_service(c, mine.error());
  return patch.go_on(nodes, o.skip);
}

}  // namespace holdfast::ops
