// `holdfast quorum set` and `replace`: change the devices of the quorum while the cluster runs.
#include <algorithm>
#include <ostream>

#include "base/disk_identity.h"
#include "base/text/pasted.h"
#include "base/text/size.h"
#include "base/text/wwn.h"
#include "base/witness_name.h"
#include "build_config.h"
#include "check/cluster/disk_argument.h"
#include "check/cluster/new_disks.h"
#include "frontends/cli/common/actions.h"
#include "iscsi/block/disk_name.h"
#include "model/lun/survival.h"
#include "model/properties/secret_text.h"
#include "model/quorum/witnesses.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "storage/quorum/nvme_quorum.h"
#include "storage/quorum/witness_survey.h"
#include "witness/client/names.h"
#include "witness/client/witness_lun.h"

namespace holdfast::cli {
namespace {

// A present witness keeps its name, because a dead disk cannot be resolved.
std::string witness_name(const std::string& pasted, const std::vector<std::string>& present) {
  std::string typed = trim_pasted(pasted);
  if (is_in(typed, present)) return typed;
  if (const size_t pin = typed.rfind('/'); typed.starts_with(outside_witness_prefix))
    return typed.substr(0, pin) + to_lower_ascii(typed.substr(pin));
  if (is_file_witness(typed)) return typed;
  const std::string identity = disk::parse_wwn(disk::normalize_disk_name(typed).value_or(typed));
  const auto same = std::ranges::find(present, identity, disk::parse_wwn);
  return identity.empty() || same == present.end() ? disk::name_for_every_boot(typed) : *same;
}

Status test_new_device(const Context& c, const std::string& device) {
  // Without access to the node's files, the earlier test of `disk reserve --quorum` must suffice.
  const auto config = load_node_config(c.config_path);
  if (!config || is_file_witness(device)) return {};
  if (auto checked = check_new_nvme_quorum(device, cluster_tag(config->cluster_id)); !checked)
    return fail(fmt::format("Cannot move the quorum to {}", device), checked.error());
  return {};
}

// Returns nothing if this process cannot open the LUN. holdfastd then reports any fault of the device.
std::optional<uint64_t> size_of_device(const Context& c, const std::string& device) {
  if (is_file_witness(device)) return witness::file_witness_bytes();
  auto config = load_node_config(c.config_path);
  if (!config) return std::nullopt;
  config->quorum = quorum_on(*config, device);
  const auto lun = open_beside_service(*config);
  return lun ? std::optional((*lun)->size_bytes()) : std::nullopt;
}

// The smallest witness limits the space for checkpointed files.
void warn_of_less_space(Context& c, const api::QuorumStatus& quorum, const std::vector<std::string>& added) {
  const uint64_t start = quorum.file_offset_bytes(), present = quorum.file_space_bytes();
  if (present == 0) return;
  uint64_t end = start + present;
  for (const auto& device : added) end = std::min(end, size_of_device(c, device).value_or(end));
  if (end > start && format_size(end - start) != format_size(present))
    print_warning(c, fmt::format("The space for checkpointed files shrinks from {} to {}",
                                 format_size(present), format_size(end - start)));
}

struct SetPreview {
  std::string text;
  std::vector<std::string> formatted;
};

SetPreview preview_set(const api::Status& status, const std::vector<std::string>& devices) {
  SetPreview out;
  const auto present = core::witnesses_in(status);
  std::vector<api::WitnessStatus> wanted;
  for (const auto& device : devices) {
    const auto old = std::ranges::find_if(present, [&](const auto& w) { return w.device() == device; });
    const bool stays = old != present.end() && old->state() != "lost";
    out.text += fmt::format("  {:7}{}\n", stays ? "keep" : old != present.end() ? "format" : "add", device);
    wanted.push_back(stays ? *old : api::WitnessStatus());
    if (stays) continue;
    wanted.back().set_device(device);
    wanted.back().set_state("current");
    out.formatted.push_back(device);
  }
  for (const auto& old : present)
    if (!is_in(old.device(), devices)) out.text += fmt::format("  remove {}\n", old.device());
  const core::Survival survival = core::survival_of(status, wanted);
  out.text += fmt::format("With this set, the cluster survives {}.\n", survival.text);
  for (const auto& shared : survival.shared) out.text += fmt::format("WARNING: {}\n", shared);
  if (devices.size() > 1 &&
      std::ranges::none_of(devices, [](const auto& device) { return node_of_witness(device).empty(); }))
    out.text +=
        fmt::format("One node alone cannot run: {} of these machines must be on.\n", devices.size() / 2 + 1);
  if (!out.formatted.empty())
    out.text += "The administrator of a witness is trusted, and can read and change the cluster database.\n";
  return out;
}

// With `old`, the typed devices replace only that witness. A replacement never formats a diverged witness.
int change_witnesses(Context& c, const std::vector<std::string>& typed, const std::string& old, bool replaces,
                     bool force) {
  if (std::ranges::any_of(
          typed, [](const auto& word) { return trim_pasted(word).starts_with(witness::Token::prefix); }))
    return report(c, {ErrorCode::invalid_argument, 0, "Cannot change the witnesses: a token is not a device",
                      "Get the name of the device with: holdfast witness join TOKEN"});
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  const auto present = core::witness_devices_in(*status);
  auto devices = old.empty() ? std::vector<std::string>() : present;
  if (replaces && old.empty() && present.size() > 1)
    return report(c, {ErrorCode::invalid_argument, 0,
                      fmt::format("Cannot replace a witness: the quorum has {} witnesses", present.size()),
                      "Name the witness to replace with: holdfast quorum replace DEVICE --old WITNESS"});
  if (!old.empty() && std::erase(devices, witness_name(old, present)) == 0)
    return report(
        c, {ErrorCode::not_found, 0,
            fmt::format("Cannot replace witness {}: the witnesses are {}", shown_device(old), join(present)),
            "Repeat the command with one of these devices after --old"});
  for (const auto& device : typed) devices.push_back(witness_name(device, present));

  for (const auto& witness : status->quorum().witnesses())
    if (witness.diverged() && is_in(witness.device(), devices) && (replaces || !force))
      return report(
          c, {ErrorCode::conflict, 0,
              fmt::format("Cannot format witness {}: the witness has updates that the cluster lacks",
                          witness.device()),
              fmt::format("Read " HOLDFAST_DOC_DIR
                          "/troubleshooting/quorum-rolled-back.md. To destroy these updates, run: {} --force",
                          core::without_secrets_in(core::quorum_set_command(devices)))});

  api::WhatIf trial;
  api::Command& command = *trial.add_commands();
  command.set_verb(api::Command::QUORUM_SET);
  api::Property& list = *command.add_properties();
  list.set_name("Witnesses");
  list.set_is_list(true);
  list.mutable_list()->Assign(devices.begin(), devices.end());
  if (const auto valid = client->what_if(trial, service_timeout); !valid)
    return report_service(c, valid.error());

  if (const Status safe = accept_new_disks(c, {command}, force); !safe) return report(c, safe.error());

  const SetPreview preview = preview_set(*status, devices);
  if (!c.json) c.out << core::without_secrets_in(preview.text) << std::flush;
  warn_of_less_space(c, status->quorum(), preview.formatted);
  warn_of_absent_disks(c, {command});
  if (const int no = confirm(c, preview.formatted.empty() ? "This sets the witnesses of the quorum"
                                                          : fmt::format("This overwrites {} with the quorum",
                                                                        join(preview.formatted))))
    return no;
  for (const auto& device : preview.formatted)
    if (auto fit = test_new_device(c, device); !fit) return report(c, fit.error());
  return run_command(
      c, command, true,
      fmt::format("The quorum is {} {}", c.wait_seconds == 0 ? "moving to" : "now on", join(devices)));
}

}  // namespace

int quorum_set(Context& c, const QuorumSetOptions& given) {
  QuorumSetOptions o = given;
  for (auto& device : o.devices)
    if (const int no = expand_disk_suffix(c, DiskAccess::write, &device)) return no;
  return change_witnesses(c, o.devices, "", false, o.force);
}

int quorum_replace(Context& c, const ChangeOptions& given) {
  ChangeOptions o = given;
  for (std::string* device : {&o.object, &o.target})
    if (const int no = expand_disk_suffix(c, DiskAccess::write, device)) return no;
  const auto typed = read_word(c, o.target);
  if (!typed) return report(c, typed.error(), exit_usage);
  if (!o.object.empty() || is_file_witness(*typed) || typed->starts_with(witness::Token::prefix))
    return change_witnesses(c, {*typed}, o.object, true, o.force);
  const std::string device = witness_name(*typed, {});
  api::Command command;
  command.set_verb(api::Command::QUORUM_REPLACE);
  command.set_target(device);
  if (const Status safe = accept_new_disks(c, {command}, o.force); !safe) return report(c, safe.error());
  // run_command() reports a holdfastd that does not answer.
  if (auto client = connect(c))
    if (const auto status = client->overview(service_timeout))
      warn_of_less_space(c, status->quorum(), {device});
  warn_of_absent_disks(c, {command});
  if (const int no =
          confirm_on_terminal(c, fmt::format("This overwrites the LUN {} with the quorum", device)))
    return no;
  if (auto fit = test_new_device(c, device); !fit) return report(c, fit.error());
  return run_command(c, command, true, fmt::format("The quorum is now on {}", device));
}

}  // namespace holdfast::cli
