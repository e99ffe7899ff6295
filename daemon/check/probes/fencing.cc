#include "check/probes/fencing.h"

#include "base/disk_identity.h"
#include "base/time/clock.h"
#include "check/disks/attached_disks.h"
#include "check/probes/question.h"
#include "iscsi/block/disk.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/transports/reset_route.h"
#include "monitor/runtime/monitor.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"
#include "resources/physical-disk/exercise.h"

namespace holdfast::monitor {
namespace {

constexpr Duration limit = Duration::seconds(5);

std::string owner_text(const std::string& resource) {
  return resource.empty() ? "the disk is the quorum LUN"
                          : fmt::format("the disk belongs to resource '{}'", resource);
}

// Call this for every name of the LUN. A URL can lead to a disk that a resource or a local mount uses under
// another name.
std::string in_use_as(const Exercise& asked, const std::string& name) {
  for (const auto& taken : asked.taken())
    if (same_disk(taken.disk(), name)) return owner_text(taken.resource());
  const auto device = disk::find_device(name);
  if (!device) return device.error().code == ErrorCode::foreign ? device.error().text() : "";
  return disk::in_use(*device)
             ? fmt::format("{} is in use on this node by a mount, volume or array", device->node())
             : "";
}

Result<disk::Luns> make_luns(const Exercise& asked, const disk::Device& device) {
  disk::Luns out;
  for (size_t i = 0; i < device.working; ++i) {
    HOLDFAST_TRY(auto attachment, scsi::Attachment::parse(device.paths[i]));
    attachment.initiator_name = asked.disk().initiator();
    attachment.isid_qualifier = asked.disk().session();
    out.push_back(scsi::make_lun(attachment));
  }
  if (out.empty())
    return fail(ErrorCode::unreachable, "no path to the disk works", 0,
                "Check the paths with: multipath -ll");
  return out;
}

// Identifies the disk on each path, and finds any reason not to test it.
Status look(const Exercise& asked, disk::Luns& luns, api::Exercise* out) {
  scsi::Lun* first = nullptr;
  Status trouble;
  uint32_t working = 0;
  for (const auto& lun : luns) {
    const Status opened = lun->open(limit);
    if (!opened) trouble = opened;
    working += opened.has_value();
    if (opened && !lun->stands_by() && first == nullptr) first = lun.get();
  }
  out->mutable_disk()->set_working_paths(working);
  if (first == nullptr)
    return trouble ? fail(ErrorCode::busy, "all working paths to the disk are in standby", 0,
                          "Make one path active on the array")
                   : trouble;
  out->mutable_disk()->set_size_bytes(first->size_bytes());
  HOLDFAST_TRY(const auto can, first->capabilities(limit));
  if (!can.identities.empty()) out->mutable_disk()->set_identity(can.identities.front());
  for (const auto& name : can.identities)
    if (out->in_use().empty()) out->set_in_use(in_use_as(asked, name));
  if (!out->in_use().empty()) return {};
  HOLDFAST_TRY(*out->mutable_in_use(),
               disk::why_not_free(*first, static_cast<uint16_t>(asked.cluster_tag()), limit));
  return {};
}

void add_steps(const disk::ExerciseSteps& steps, api::Exercise* out) {
  for (const auto& step : steps) {
    auto* told = out->add_steps();
    told->set_name(step.name);
    told->set_text(step.remark);
    if (step.result) continue;
    told->set_error(static_cast<uint32_t>(step.result.error().code));
    told->set_text(step.result.error().message);
    told->set_hint(step.result.error().hint);
  }
}

Status run(const Exercise& asked, api::Exercise* out) {
  const std::string& name = asked.disk().disk();
  // A command to a disk in use could consume the unit attention that its writer needs.
  out->set_in_use(in_use_as(asked, name));
  if (!out->in_use().empty()) return {};
  HOLDFAST_TRY(const auto device, disk::find_device(name));
  out->mutable_disk()->set_identity(device.identity);
  out->mutable_disk()->set_paths(static_cast<uint32_t>(device.paths.size()));
  HOLDFAST_TRY(auto luns, make_luns(asked, device));
  // A concurrent reset by the other node aborts all commands.
  Status looked = look(asked, luns, out);
  for (int again = 0; !looked && again < 3; ++again) {
    sleep_for(Duration::milliseconds(500));
    looked = look(asked, luns, out);
  }
  RETURN_IF_ERROR(looked);
  const bool looks = asked.part() == api::ExerciseRequest::LOOK;
  if (!out->in_use().empty() || (looks && asked.other_node() != asked.node())) return {};
  disk::ExerciseOrder order;
  order.tag = static_cast<uint16_t>(asked.cluster_tag());
  order.self = NodeId{asked.node()};
  order.other = NodeId{asked.other_node()};
  order.identity = device.identity;
  if (looks) {
    std::vector<std::string> names;
    for (size_t i = 0; i < luns.size(); ++i) names.push_back(shown_device(device.paths[i]));
    for (const auto& portal : nvme::portals_of(device.paths.front())) {
      luns.push_back(scsi::make_lun(portal));
      names.push_back(portal.text());
    }
    add_steps(disk::test_alone(luns, names, order), out);
    return {};
  }
  add_steps(asked.part() == api::ExerciseRequest::HOLD ? disk::hold_and_lose(luns, order)
                                                       : disk::take_from_other(luns, order),
            out);
  return {};
}

// A disk of the cluster that this node lacks is listed without a device.
disk::AttachedDisks list_attached(const Exercise& asked) {
  disk::AttachedDisks disks = disk::attached_disks();
  for (const auto& taken : asked.taken()) {
    const auto found = std::find_if(disks.begin(), disks.end(),
                                    [&](const auto& one) { return same_disk(one.identity(), taken.disk()); });
    const bool is_attached = found != disks.end();
    const bool uses_url = std::ranges::any_of(asked.taken(), [&](const auto& other) {
      return other.resource() == taken.resource() && is_lun_url(other.disk());
    });
    if (!is_attached && (uses_url || !is_disk_identity(taken.disk()))) continue;
    api::AttachedDisk& listed = is_attached ? *found : *disks.Add();
    if (!is_attached) listed.set_identity(taken.disk());
    listed.set_resource(taken.resource());
    if (taken.resource().empty()) listed.set_quorum(true);
  }
  if (asked.part() == api::ExerciseRequest::LIST_CONTENTS) disk::read_unused_disks(&disks);
  return disks;
}

// A disk of the cluster is not new, and passes. A disk that is absent on this node also passes.
Status check_new_disk(const Exercise& asked) {
  const std::string& name = asked.disk().disk();
  const auto is_same = [&](const auto& taken) { return same_disk(taken.disk(), name); };
  if (name.empty() || std::ranges::any_of(asked.taken(), is_same)) return {};
  const auto device = disk::find_paths(name);
  return device ? scsi::check_can_stop_writes(device->paths, in_use_as(asked, name).empty()) : Status{};
}

}  // namespace

int exercise_main(const std::string& question, const std::string& answer) {
  Exercise asked;
  if (!read_question(question, &asked)) return exit_usage;
  api::Exercise out;
  out.mutable_disk();  // An answer without any field would count as a crash.
  if (asked.part() == api::ExerciseRequest::LIST || asked.part() == api::ExerciseRequest::LIST_CONTENTS) {
    *out.mutable_attached_disks() = list_attached(asked);
    if (const Status safe = check_new_disk(asked); !safe) add_steps({{"stop writes", safe, ""}}, &out);
  } else if (const Status done = run(asked, &out); !done) {
    out.mutable_disk()->set_error(done.error().text());
  }
  add_answer(answer, out);
  return exit_orderly;
}

}  // namespace holdfast::monitor
