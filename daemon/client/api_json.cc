#include <nlohmann/json.hpp>
#include <ostream>
#include <set>

#include "base/bytes.h"
#include "holdfast/api_json.h"
#include "model/codes/released_text.h"
#include "model/health/health.h"

namespace holdfast::client {
namespace {

template <typename Repeated>
Json list(const Repeated& items) {
  Json out = Json::array();
  for (const auto& item : items) out.push_back(item);
  return out;
}

template <typename Repeated>
Json objects(const Repeated& items) {
  Json out = Json::array();
  for (const auto& item : items) out.push_back(to_json(item));
  return out;
}

Json warning_details(const api::Status& status) {
  Json out = Json::array();
  for (const auto& w : core::warnings_of(status))
    out.push_back({{"code", w.code()},
                   {"text", w.text()},
                   {"node", w.node()},
                   {"group", w.group()},
                   {"resource", w.resource()}});
  return out;
}

Json health_json(const core::Health& health) {
  Json services = Json::array(), problems = Json::array();
  for (const auto& s : health.services)
    services.push_back({{"name", s.name},
                        {"state", code_of(s.state)},
                        {"state_text", words_of(s.state)},
                        {"severity", code_of(severity_of(s.state))},
                        {"owner", s.owner},
                        {"cause", s.cause},
                        {"next", s.next}});
  for (const auto& p : health.problems)
    problems.push_back({{"severity", code_of(p.severity)},
                        {"code", p.code},
                        {"text", p.text},
                        {"next", p.next},
                        {"services", p.services},
                        {"details", p.details}});
  return {{"severity", code_of(health.severity)},
          {"summary", health.summary},
          {"services", services},
          {"problems", problems}};
}

}  // namespace

std::string node_name(const api::Status& status, uint32_t id) {
  if (id == 0) return "none";
  for (const auto& node : status.nodes())
    if (node.id() == id) return node.name();
  return "node " + std::to_string(id);
}

Json value_json(const tree::Value& value) {
  switch (value.kind_case()) {
    case tree::Value::kText:
      return value.text();
    case tree::Value::kNumber:
      return value.number();
    case tree::Value::kBinary:
      return Json{{"binary", to_hex(as_u8(value.binary()), value.binary().size())}};
    case tree::Value::kList:
      return list(value.list().items());
    default:
      return nullptr;
  }
}

void append_member(Json& object, const std::string& name, Json value) {
  object.get_ref<Json::object_t&>().emplace_back(name, std::move(value));
}

Json to_json(const google::protobuf::RepeatedPtrField<api::Property>& properties) {
  Json out = Json::object();
  std::set<std::string_view> seen;
  for (const auto& p : properties) {
    Json value = p.unset() ? Json() : p.is_list() ? list(p.list()) : Json(p.value());
    if (seen.insert(p.name()).second)
      append_member(out, p.name(), std::move(value));
    else
      out[p.name()] = std::move(value);
  }
  return out;
}

Json to_json(const api::NodeStatus& n) {
  Json readiness_problems = Json::array();
  for (const auto& o : n.readiness_problems())
    readiness_problems.push_back({{"resource", o.resource()}, {"why", o.why()}});
  Json connectivity_problems = Json::array();
  for (const auto& p : n.connectivity_problems())
    connectivity_problems.push_back({{"why", p.why()},
                                     {"groups", list(p.groups())},
                                     {"severity", p.severity()},
                                     {"recovering", p.recovering()}});
  return {{"id", n.id()},
          {"name", n.name()},
          {"state", n.state()},
          {"state_text", n.state_text()},
          {"addresses", list(n.addresses())},
          {"incarnation", fmt::format("0x{:016x}", n.incarnation())},
          {"quorum_owner", n.quorum_owner()},
          {"reaches_lun", n.reaches_lun()},
          {"heartbeat_age_ms", n.heartbeat_age_ms()},
          {"version_max", n.version_max()},
          {"software", n.software()},
          {"protection", n.protection()},
          {"protection_codes", core::protection_of(n)},
          {"obstacles", readiness_problems},
          {"connectivity_problems", connectivity_problems},
          {"maintenance_until_ms", n.maintenance_until_ms()},
          {"backup_time_ms", n.backup_time_ms()}};
}

Json to_json(const api::ResourceStatus& r) {
  return {{"name", r.name()},
          {"type", r.type()},
          {"group", r.group()},
          {"state", r.state()},
          {"state_text", r.state_text()},
          {"message", r.message()},
          {"dependencies", list(r.dependencies())},
          {"possible_owners", list(r.possible_owners())},
          {"properties", to_json(r.properties())},
          {"published", list(r.published())},
          {"restarts", r.restarts()},
          {"pending_changes", list(r.pending_changes())},
          {"held", r.held()},
          {"unsaved_files", r.unsaved_files()},
          {"space", r.has_space() ? Json{{"size_bytes", r.space().size_bytes()},
                                         {"free_bytes", r.space().free_bytes()},
                                         {"inodes", r.space().inodes()},
                                         {"free_inodes", r.space().free_inodes()}}
                                  : Json()},
          {"maintenance", r.maintenance()}};
}

Json to_json(const api::GroupStatus& g) {
  return {{"name", g.name()},
          {"state", g.state()},
          {"state_text", g.state_text()},
          {"owner", g.owner()},
          {"generation", g.generation()},
          {"moving_to", g.moving_to()},
          {"preferred_owners", list(g.preferred_owners())},
          {"properties", to_json(g.properties())},
          {"resources", list(g.resources())},
          {"reason", g.reason()},
          {"reason_time_ms", g.reason_time_ms()},
          {"owner_cause", core::owner_cause_of(g)},
          {"maintenance", g.maintenance()},
          {"failover_ms", g.failover_ms()},
          {"parallel", g.parallel()},
          {"instance_of", g.instance_of()}};
}

Json to_json(const api::QuorumStatus& q, const api::Status& status) {
  Json paths = Json::array();
  for (const auto& path : q.paths())
    paths.push_back({{"name", path.name()}, {"in_use", path.in_use()}, {"error", path.error()}});
  Json witnesses = Json::array();
  for (const auto& witness : q.witnesses())
    witnesses.push_back({{"device", witness.device()},
                         {"state", witness.state()},
                         {"reason", witness.reason()},
                         {"unreachable_from", list(witness.unreachable_from())},
                         {"diverged", witness.diverged()},
                         {"read_latency_us", witness.read_latency_us()},
                         {"write_latency_us", witness.write_latency_us()}});
  return {{"kind", q.kind()},
          {"device", q.device()},
          {"state", q.state()},
          {"reason", q.reason()},
          {"owner", q.owner()},
          {"owner_name", node_name(status, q.owner())},
          {"key", fmt::format("0x{:016x}", q.key())},
          {"epoch", q.epoch()},
          {"log_used_bytes", q.log_used_bytes()},
          {"log_size_bytes", q.log_size_bytes()},
          {"file_space_bytes", q.file_space_bytes()},
          {"last_sequence", q.last_sequence()},
          {"beacon_age_ms", q.beacon_age_ms()},
          {"last_arbitration_us", q.last_arbitration_us()},
          {"registered_keys", list(q.registered_keys())},
          {"paths", paths},
          {"witnesses", witnesses},
          {"survives", q.survives()},
          {"spare_witnesses", q.spare_witnesses()}};
}

Json to_json(const google::protobuf::RepeatedPtrField<api::NodeStatus>& nodes) {
  return objects(nodes);
}
Json to_json(const google::protobuf::RepeatedPtrField<api::GroupStatus>& groups) {
  return objects(groups);
}
Json to_json(const google::protobuf::RepeatedPtrField<api::ResourceStatus>& resources) {
  return objects(resources);
}

Json to_json(const api::Status& s) {
  Json networks = Json::array(), counters = Json::object();
  for (const auto& n : s.networks())
    networks.push_back({{"name", n.name()},
                        {"local_address", n.local_address()},
                        {"state", n.state()},
                        {"reachable_nodes", list(n.reachable_nodes())}});
  for (const auto& c : s.counters()) counters[c.name()] = c.value();
  Json left = Json::array();
  for (const auto& l : s.left())
    left.push_back({{"resource", l.resource()},
                    {"node", l.node()},
                    {"what", l.what()},
                    {"since_ms", l.since_ms()},
                    {"remedy", l.remedy()}});
  return {{"cluster_name", s.cluster_name()},
          {"cluster_id", s.cluster_id()},
          {"node_name", s.node_name()},
          {"node_id", s.node_id()},
          {"phase", s.phase()},
          {"phase_reason", s.phase_reason()},
          {"epoch", s.epoch()},
          {"maintenance", s.maintenance()},
          {"functional_level", s.functional_level()},
          {"software", s.software()},
          {"lease_remaining_ms", s.lease_remaining_ms()},
          {"quorum", to_json(s.quorum(), s)},
          {"nodes", to_json(s.nodes())},
          {"groups", to_json(s.groups())},
          {"resources", to_json(s.resources())},
          {"left", left},
          {"networks", networks},
          {"counters", counters},
          {"cluster_properties", to_json(s.cluster_properties())},
          {"warnings", list(s.warnings())},
          {"warning_details", warning_details(s)},
          {"health", health_json(core::assess_health(s))}};
}

Json to_json(const api::Event& e) {
  return {{"number", e.number()},
          {"wall_time_ms", e.wall_time_ms()},
          {"boottime_ns", e.boottime_ns()},
          {"kind", e.kind()},
          {"object", e.object()},
          {"old_value", e.old_value()},
          {"new_value", e.new_value()},
          {"cause", e.cause()},
          {"silent_nodes", e.silent_nodes()},
          {"silence_ms", e.silence_ms()},
          {"classic_id", e.classic_id()},
          {"dropped", e.dropped()},
          {"node", e.node()},
          {"sequence", e.sequence()},
          {"change", e.has_change() ? to_json(e.change()) : Json()}};
}

Json to_json(const tree::Tree& tree) {
  Json out = Json::object();
  out.get_ref<Json::object_t&>().reserve(static_cast<size_t>(tree.keys_size()));
  for (const auto& key : tree.keys()) {
    // Protobuf maps have no order; a dump must be comparable.
    std::vector<std::string> names;
    for (const auto& entry : key.values()) names.push_back(entry.first);
    std::sort(names.begin(), names.end());
    Json values = Json::object();
    for (const auto& name : names) append_member(values, name, value_json(key.values().at(name)));
    append_member(out, key.path(), std::move(values));
  }
  return out;
}

void print_json(std::ostream& out, const Json& json) {
  out << json.dump(2, ' ', false, Json::error_handler_t::replace) << "\n";
}

Json to_json(const api::Explanation& e) {
  const auto happenings = [](const auto& items) {
    Json out = Json::array();
    for (const auto& h : items)
      out.push_back({{"wall_time_ms", h.wall_time_ms()}, {"text", h.text()}, {"cause", h.cause()}});
    return out;
  };
  Json nodes = Json::array();
  for (const auto& n : e.nodes())
    nodes.push_back({{"node", n.node()}, {"can", n.can()}, {"why", n.why()}, {"problem", n.problem()}});
  return {{"group", e.group()},
          {"resource", e.resource()},
          {"state", e.state()},
          {"owner", e.owner()},
          {"reason", e.reason()},
          {"because", list(e.because())},
          {"protection_problem", e.protection().problem()},
          {"nodes", nodes},
          {"moves", happenings(e.moves())},
          {"happened", happenings(e.happened())},
          {"question", e.question()},
          {"answer", e.answer()}};
}

Json to_json(const api::Forecast& f) {
  Json moves = Json::array();
  for (const auto& m : f.moves())
    moves.push_back({{"group", m.group()},
                     {"from", m.from()},
                     {"to", m.to()},
                     {"reason", m.reason()},
                     {"failover_ms", m.failover_ms()}});
  Json outages = Json::array();
  for (const auto& o : f.outages()) outages.push_back({{"group", o.group()}, {"cause", o.cause()}});
  return {{"wall_time_ms", f.wall_time_ms()},
          {"moves", moves},
          {"outages", outages},
          {"unchanged", list(f.unchanged())},
          {"warnings", list(f.warnings())}};
}

Json to_json(const tree::PastChange& change) {
  static constexpr const char* kinds[] = {"key_created", "key_deleted", "value_set", "value_deleted"};
  Json out = {{"kind", kinds[change.kind() & 3]}, {"key", change.key()}, {"name", change.name()}};
  out["old_value"] = change.has_old_value() ? value_json(change.old_value()) : Json();
  out["new_value"] = change.has_new_value() ? value_json(change.new_value()) : Json();
  return out;
}

}  // namespace holdfast::client
