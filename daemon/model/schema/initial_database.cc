#include "model/schema/initial_database.h"

#include <set>

#include "base/ids.h"
#include "base/version.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/schema/objects.h"

namespace holdfast::core {
namespace {

using namespace objects;

std::unexpected<Error> refuse(std::string why, std::string hint = {}) {
  return fail(ErrorCode::invalid_argument, fmt::format("Cannot create the cluster: {}", std::move(why)), 0,
              std::move(hint));
}

bool name_allowed(const std::string& name) {
  return valid_component(name) && name.size() <= object_name_bytes_max && name.find(',') == std::string::npos;
}

}  // namespace

Status check_initial_cluster(const InitialCluster& c) {
  if (c.cluster_id.empty()) return refuse("the cluster ID is missing");
  if (!name_allowed(c.cluster_name))
    return refuse(fmt::format("the cluster name '{}' is not allowed", c.cluster_name),
                  "Use 1 to 64 bytes, without '/' and ','");
  if (!name_allowed(c.node_name))
    return refuse(fmt::format("the node name '{}' is not allowed", c.node_name),
                  "Use 1 to 64 bytes, without '/' and ','");
  if (c.functional_level < functional_level_min || c.functional_level > functional_level_max)
    return refuse(fmt::format("this release does not support functional level {}", c.functional_level));
  if (c.addresses.empty() || c.addresses.size() > networks_max)
    return refuse("the node needs 1 to 8 addresses", "Give one NETWORK=ADDRESS per network");
  std::set<std::string> networks;
  for (const auto& text : c.addresses) {
    auto equals = text.find('=');
    if (equals == std::string::npos || !valid_component(text.substr(0, equals)) ||
        !parse_ip(text.substr(equals + 1)))
      return refuse(fmt::format("'{}' does not have the form NETWORK=ADDRESS", text),
                    "Write for example lan=192.0.2.7 or lan=2001:db8::7");
    if (!networks.insert(text.substr(0, equals)).second)
      return refuse(fmt::format("network '{}' is given twice", text.substr(0, equals)));
  }
  return {};
}

Transaction initial_database(const InitialCluster& c) {
  std::string node = node_path(NodeId{1});
  Edit edit;
  edit.require_absent("cluster").require_absent("nodes");
  edit.set("cluster", cluster::Id, c.cluster_id)
      .set("cluster", cluster::Name, c.cluster_name)
      .set("cluster", cluster::FunctionalLevel, uint64_t{c.functional_level})
      .set("cluster", cluster::NextNode, uint64_t{2});
  edit.set(node, node::Name, c.node_name)
      .set(node, node::Addresses, c.addresses)
      .set(node, node::Fingerprint, c.fingerprint);
  if (!c.time_zone.empty()) edit.set("cluster", cluster::TimeZone, c.time_zone);
  if (c.port != 0) edit.set(node, node::Port, uint64_t{c.port});
  for (const char* root : {"groups", "resources", "revoked", "types"}) edit.create(root);
  return edit.done();
}

}  // namespace holdfast::core
