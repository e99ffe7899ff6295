#include "frontends/dbus/model.h"

#include <systemd/sd-bus.h>

#include <cstdlib>

#include "base/assert.h"
#include "holdfast/api_json.h"
#include "model/properties/fields.h"

namespace holdfast::dbus {
namespace {

template <typename Repeated>
std::vector<std::string> list(const Repeated& items) {
  return {items.begin(), items.end()};
}

// As `holdfast … set` takes them.
std::map<std::string, std::string> texts(
    const google::protobuf::RepeatedPtrField<api::Property>& properties) {
  std::map<std::string, std::string> out;
  for (const auto& p : properties) {
    if (p.unset()) continue;
    std::string value = p.value();
    for (const auto& item : p.list()) append_item(value, ",", item);
    out[p.name()] = std::move(value);
  }
  return out;
}

// Returns an empty property if the release of holdfastd does not have `name`.
const api::Property& property(const api::GroupStatus& group, std::string_view name) {
  for (const auto& candidate : group.properties())
    if (candidate.name() == name) return candidate;
  return api::Property::default_instance();
}

Object describe_cluster(const api::Status& s) {
  const auto& q = s.quorum();
  return {root_interface,
          {{"Name", s.cluster_name()},
           {"Id", s.cluster_id()},
           {"Node", s.node_name()},
           {"State", s.phase()},
           {"StateReason", s.phase_reason()},
           {"Epoch", uint64_t{s.epoch()}},
           {"Quorum", q.state()},
           {"QuorumReason", q.reason()},
           {"QuorumOwner", q.owner() == 0 ? std::string() : client::node_name(s, q.owner())},
           {"Maintenance", s.maintenance()},
           {"FunctionalLevel", uint32_t{s.functional_level()}},
           {"Software", s.software()},
           {"Warnings", list(s.warnings())},
           {"Properties", texts(s.cluster_properties())}}};
}

}  // namespace

Object describe(const api::NodeStatus& n) {
  return {"org.holdfast.Cluster1.Node",
          {{"Name", n.name()},
           {"Id", uint32_t{n.id()}},
           {"State", n.state_text()},
           {"Addresses", list(n.addresses())},
           {"QuorumOwner", n.quorum_owner()},
           {"ReachesQuorum", n.reaches_lun()},
           {"Protection", n.protection()},
           {"Software", n.software()}}};
}

Object describe(const api::GroupStatus& g) {
  return {"org.holdfast.Cluster1.Group",
          {{"Name", g.name()},
           {"State", g.state_text()},
           {"Owner", g.owner()},
           {"MovingTo", g.moving_to()},
           {"Reason", g.reason()},
           {"Resources", list(g.resources())},
           {"PreferredOwners", list(g.preferred_owners())},
           {"Maintenance", g.maintenance()},
           {"Parallel", g.parallel()},
           {"InstanceOf", g.instance_of()},
           {"Requires", list(property(g, core::group::Requires).list())},
           {"SameNodeAs", property(g, core::group::SameNodeAs).value()},
           {"ApartFrom", list(property(g, core::group::ApartFrom).list())},
           {"PreferApartFrom", list(property(g, core::group::PreferApartFrom).list())},
           {"Properties", texts(g.properties())}}};
}

Object describe(const api::ResourceStatus& r, const std::string& owner) {
  return {"org.holdfast.Cluster1.Resource",
          {{"Name", r.name()},
           {"Type", r.type()},
           {"Group", r.group()},
           {"State", r.state_text()},
           {"Owner", owner},
           {"Message", r.message()},
           {"Dependencies", list(r.dependencies())},
           {"PossibleOwners", list(r.possible_owners())},
           {"Published", list(r.published())},
           {"Maintenance", r.maintenance()},
           {"Properties", texts(r.properties())}}};
}

Model describe(const Result<api::Status>& status) {
  Model out;
  if (!status) {
    api::Status away;
    away.set_phase("unreachable");
    away.set_phase_reason(status.error().text());
    out.emplace(root_path, describe_cluster(away));
    return out;
  }
  out.emplace(root_path, describe_cluster(*status));
  for (const auto& node : status->nodes()) out.emplace(path_of("node", node.name()), describe(node));
  std::map<std::string, std::string> owners;
  for (const auto& group : status->groups()) {
    owners[group.name()] = group.owner();
    out.emplace(path_of("group", group.name()), describe(group));
  }
  for (const auto& resource : status->resources())
    out.emplace(path_of("resource", resource.name()), describe(resource, owners[resource.group()]));
  return out;
}

std::string path_of(const std::string& kind, const std::string& name) {
  char* path = nullptr;
  HOLDFAST_ASSERT(sd_bus_path_encode((std::string(root_path) + "/" + kind).c_str(), name.c_str(), &path) >=
                  0);
  std::string out = path;
  free(path);
  return out;
}

}  // namespace holdfast::dbus
