#include "ops/patch/patch_record.h"

#include <span>

#include "model/database/patch_run.h"
#include "model/database/tree.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

using core::patch_run::key;

constexpr size_t names_per_value = 256;  // A value has at most 64 KiB.

std::string running_name(size_t part) {
  return fmt::format("Running{}", part);
}

Status change(client::Client& client, const core::Edit& edit, const std::string& why) {
  Status changed = client.transact(edit.done(), why, service_timeout).transform([](auto&&) {});
  if (!changed && changed.error().code == ErrorCode::conflict)
    return fail(ErrorCode::conflict,
                "Cannot record the patch run: another command has started or resumed a run", 0,
                "Show that run with: holdfast db get patch");
  return changed;
}

void put(core::Edit& edit, const PatchRecord& r) {
  edit.set(key, "Access", std::vector<std::string>{"user:root=rw"});
  edit.set(key, core::patch_run::id, r.run).set(key, "Begun", r.begun);
  edit.set(key, "Command", r.command).set(key, "Ssh", r.ssh).set(key, "Reboot", r.reboot);
  edit.set(key, "Limit", r.limit_s).set(key, "Done", r.done);
  edit.set(key, core::patch_run::paused_node, r.away)
      .set(key, "BootId", r.boot_id)
      .set(key, "Obstacles", r.readiness_problems);
  // The last part is not full, so the parts of an earlier, longer list are not read.
  for (size_t first = 0; first <= r.running.size(); first += names_per_value) {
    const auto part =
        std::span(r.running).subspan(first, std::min(names_per_value, r.running.size() - first));
    edit.set(key, running_name(first / names_per_value), std::vector<std::string>(part.begin(), part.end()));
  }
}

}  // namespace

Result<std::optional<PatchRecord>> read_patch(client::Client& client) {
  HOLDFAST_TRY(const auto proto, client.read_tree(key, service_timeout));
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(proto));
  const core::Tree::Key& found = tree.key(key);
  PatchRecord r;
  r.run = found.text(core::patch_run::id);
  if (r.run.empty()) return std::nullopt;
  r.begun = found.text("Begun");
  r.command = found.list("Command");
  r.ssh = found.list("Ssh");
  r.reboot = found.text("Reboot");
  r.limit_s = found.number("Limit");
  r.done = found.list("Done");
  r.away = found.text(core::patch_run::paused_node);
  r.boot_id = found.text("BootId");
  r.readiness_problems = found.list("Obstacles");
  for (size_t part = 0; r.running.size() == part * names_per_value; ++part)
    for (auto& name : found.list(running_name(part))) r.running.push_back(std::move(name));
  return r;
}

Status begin_patch(client::Client& client, const PatchRecord& record) {
  core::Edit edit;
  edit.require_unset(key, core::patch_run::id);
  put(edit, record);
  return change(client, edit, "start a patch run");
}

Status write_patch(client::Client& client, const PatchRecord& record, const std::string& run) {
  core::Edit edit;
  edit.require_equal(key, core::patch_run::id, core::text_value(run));
  put(edit, record);
  return change(client, edit,
                record.away.empty() ? "finish patching a node" : fmt::format("patch node {}", record.away));
}

Status forget_patch(client::Client& client, const std::string& run) {
  core::Edit edit;
  edit.require_equal(key, core::patch_run::id, core::text_value(run));
  edit.remove(key);
  return change(client, edit, "finish the patch run");
}

}  // namespace holdfast::ops
