#include "check/node/fencing.h"

#include "base/disk_identity.h"
#include "check/node/inspection.h"
#include "check/node/run_probe.h"
#include "model/properties/fields.h"
#include "model/state/disks.h"
#include "model/state/nodes.h"

namespace holdfast {
namespace {

constexpr uint32_t fencing_test_session = 903;  // Constant, because registrations belong to the session.
constexpr Duration fencing_test_timeout = Duration::seconds(110);  // Five waits of 20 s, plus a margin.

// Adds every disk of the cluster, regardless of its owner and state.
void add_taken(const core::Tree& tree, const NodeConfig& config, monitor::Exercise* out) {
  for (auto& lun : quorum_luns(tree, config)) {
    lun.clear_resource();
    *out->add_taken() = std::move(lun);
  }
  for (const auto& name : tree.children("resources")) {
    if (tree.get(core::resource_path(name), core::resource::Type) != core::physical_disk::type_name) continue;
    for (const auto& disk :
         {core::disk_of(tree, name), tree.get(core::resource_path(name), core::resource::LunIdentity)}) {
      if (disk.empty()) continue;
      auto* taken = out->add_taken();
      taken->set_resource(name);
      taken->set_disk(disk);
    }
  }
}

Result<monitor::Exercise> question(const core::Tree& tree, const NodeConfig& config,
                                   const api::ExerciseRequest& wanted) {
  const bool lists =
      wanted.part() == api::ExerciseRequest::LIST || wanted.part() == api::ExerciseRequest::LIST_CONTENTS;
  if (!lists && !is_known_everywhere(wanted.disk()))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot test '{}': expected a disk identity or an iscsi:// URL",
                            shown_device(wanted.disk())));
  const NodeId other{wanted.other_node()};
  if (!lists && wanted.part() != api::ExerciseRequest::LOOK &&
      (other == config.node || !core::node_ids(tree).contains(other)))
    return fail(ErrorCode::invalid_argument,
                "Cannot test fencing: the partner must be another node of the cluster");
  monitor::Exercise out;
  out.mutable_disk()->set_disk(wanted.disk());
  out.mutable_disk()->set_initiator(disk_initiator(config, ""));
  out.mutable_disk()->set_session(fencing_test_session);
  out.set_part(static_cast<uint32_t>(wanted.part()));
  out.set_cluster_tag(cluster_tag(config.cluster_id));
  out.set_node(static_cast<uint32_t>(config.node.value));
  out.set_other_node(wanted.other_node());
  add_taken(tree, config, &out);
  return out;
}

}  // namespace

Result<api::Exercise> run_fencing_test(const core::Tree& tree, const NodeConfig& config,
                                       const api::ExerciseRequest& wanted) {
  HOLDFAST_TRY(const auto asked, question(tree, config, wanted));
  const auto answer = ask_monitor(config.monitor_program, "--exercise", asked, fencing_test_timeout);
  RETURN_IF_ERROR(answer.ended);
  api::Exercise out;
  if (answer.text.empty() || !out.ParseFromString(answer.text))
    return fail(ErrorCode::internal, "The fencing test exited without a result", 0,
                "Read the log with: journalctl -u holdfastd");
  return out;
}

}  // namespace holdfast
