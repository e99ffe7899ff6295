#include "check/node/inspection.h"

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/text/utf8.h"
#include "base/witness_name.h"
#include "check/node/run_probe.h"
#include "iscsi/block/disk_name.h"
#include "journal/journal.h"
#include "model/lun/store.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"
#include "model/state/disks.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"
#include "model/state/readiness.h"
#include "storage/files/file_seal.h"
#include "storage/files/saved_files.h"

namespace holdfast {
namespace {

constexpr uint32_t own_session = 902;  // Must not replace the session of a running resource.

void add_disks(const core::Tree& tree, const NodeConfig& config, monitor::Look* out) {
  for (const auto& name : tree.children("resources")) {
    if (tree.get(core::resource_path(name), core::resource::Type) != core::physical_disk::type_name) continue;
    const std::string device = core::disk_of(tree, name), parameters = core::parameters_path(name);
    if (device.empty() || !core::may_own(tree, name, config.node_name)) continue;
    const auto state = core::resource_state(tree, name, NodeSet::of(config.node));
    auto* disk = out->add_disks();
    disk->set_resource(name);
    disk->set_disk(device);
    disk->set_held(state != core::ResourceState::offline);
    disk->set_initiator(disk_initiator(config, tree.get(parameters, core::physical_disk::InitiatorName)));
    disk->set_session(own_session);
  }
}

void add_links(const core::Tree& tree, const NodeConfig& config, monitor::Look* out) {
  for (const auto& node : core::all_nodes(tree)) {
    if (node.id == config.node) continue;
    for (const auto& text : tree.get(node.key, core::node::Addresses)) {
      const auto there = parse_network_address(text);
      for (const auto& network : config.networks) {
        if (!there || there->network != network.name) continue;
        auto* link = out->add_links();
        link->set_network(network.name);
        link->set_from(network.address);
        link->set_node(node.name);
        link->set_to(there->address);
        link->set_port(static_cast<uint32_t>(tree.number(node.key, core::node::Port, default_port)));
      }
    }
  }
}

void add_key_use(const NodeConfig& config, api::NodePreflight* out) {
  FileSeal seal(config.tls_dir);
  if (const Status read = seal.refresh(); !read) return log(Priority::warning, read.error().text());
  out->mutable_keys()->set_current(seal.key_name());
  const std::string path = config.tls_dir + "/authority.key";
  if (const auto stored = read_file(path);
      stored && pki::is_box(*stored) && pki::box_key_name(*stored) != seal.key_name())
    out->mutable_keys()->add_needing_old_keys(to_utf8(path));
}

void add_file_copies(const core::Tree& tree, const NodeConfig& config, api::NodePreflight* out) {
  constexpr int listed_max = 1000;
  const auto add = [&](const std::string& path) {
    if (out->file_copies_size() < listed_max) out->add_file_copies(to_utf8(path));
  };
  const auto ignore = [](const Error& error) {
    log(Priority::warning, error.text() + ", ignoring");
    return error;
  };
  for (const auto& resource : tree.children("resources"))
    if (const auto scan = scan_files(core::paths_of(tree, resource)).transform_error(ignore))
      for (const auto& path : scan->old_copies) add(path);
  if (const auto names = list_saved_files(config.state_dir).transform_error(ignore))
    for (const auto& name : *names) add(saved_files_dir(config.state_dir) + "/" + name);
}

}  // namespace

std::string disk_initiator(const NodeConfig& config, const std::string& given) {
  return given.empty() ? default_disk_initiator(config.node_name) : given;
}

std::vector<monitor::Look::Disk> quorum_luns(const core::Tree& tree, const NodeConfig& config) {
  std::vector<monitor::Look::Disk> luns;
  const auto add = [&](const NodeConfig::Quorum& quorum, const std::string& label) {
    if (quorum.kind != "lun" || is_file_witness(quorum.device)) return;
    auto& lun = luns.emplace_back();
    lun.set_resource(label);
    lun.set_disk(disk::identify(quorum.device).value_or(quorum.device));
    lun.set_held(true);
    lun.set_initiator(quorum.initiator_name);
  };
  const auto witnesses = core::witnesses_of(tree);
  if (witnesses.empty()) add(config.quorum, "");
  for (const auto& device : witnesses) add(quorum_on(config, device), witnesses.size() > 1 ? device : "");
  return luns;
}

monitor::Look what_to_look_at(const core::Tree& tree, const NodeConfig& config) {
  monitor::Look out;
  out.set_state_dir(config.state_dir);
  for (auto& lun : quorum_luns(tree, config)) {
    lun.set_session(own_session);
    *out.add_disks() = std::move(lun);
  }
  add_disks(tree, config, &out);
  add_links(tree, config, &out);
  return out;
}

std::vector<std::string> target_warnings(const core::Tree& tree, const NodeConfig& config,
                                         const std::string& group, Duration limit) {
  const monitor::Look all = what_to_look_at(tree, config);
  monitor::Look question;
  for (const auto& disk : all.disks())
    if (group.empty() || disk.resource().empty() || disk.resource().find('/') != std::string::npos ||
        tree.get(core::resource_path(disk.resource()), core::resource::Group) == group)
      *question.add_measured_targets() = disk;
  if (question.measured_targets().empty()) return {};
  const auto answer = ask_monitor(config.monitor_program, "--look", question, limit);
  if (!answer.ended)
    return {fmt::format("Cannot measure the pings of the iSCSI targets: {}", answer.ended.error().text())};
  api::NodePreflight seen;
  if (!seen.ParseFromString(answer.text))
    return {"Cannot measure the pings of the iSCSI targets: the result is damaged"};
  return {seen.target_warnings().begin(), seen.target_warnings().end()};
}

api::NodePreflight look_closely(const core::Tree& tree, const NodeConfig& config, Duration limit) {
  const auto answer = ask_monitor(config.monitor_program, "--look", what_to_look_at(tree, config), limit);
  api::NodePreflight seen;
  if (!answer.ended)
    log(Priority::warning, fmt::format("Cannot finish the inspection of disks and networks, ignoring: {}. If "
                                       "this repeats, run: holdfast cluster check",
                                       answer.ended.error().text()));
  if (!seen.ParseFromString(answer.text)) seen.Clear();
  add_file_copies(tree, config, &seen);
  add_key_use(config, &seen);
  return seen;
}

}  // namespace holdfast
