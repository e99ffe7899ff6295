// Messages of the API as JSON with stable field names (docs/reference/cli.md).
#pragma once

#include <iosfwd>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "base/error.h"
#include "proto/api.pb.h"

namespace holdfast::client {

using Json = nlohmann::ordered_json;

// Field names are those of daemon/proto/api.proto. Every field is always there, also when empty; properties
// are objects (name: text or list), keys that exceed 53 bits are "0x…" texts.
Json to_json(const api::Status& status);
Json to_json(const api::NodeStatus& node);
Json to_json(const api::GroupStatus& group);
Json to_json(const api::ResourceStatus& resource);
Json to_json(const google::protobuf::RepeatedPtrField<api::NodeStatus>& nodes);
Json to_json(const google::protobuf::RepeatedPtrField<api::GroupStatus>& groups);
Json to_json(const google::protobuf::RepeatedPtrField<api::ResourceStatus>& resources);
Json to_json(const api::QuorumStatus& quorum, const api::Status& status);
Json to_json(const api::Event& event);
Json to_json(const api::Explanation& explanation);
Json to_json(const api::Forecast& forecast);
Json to_json(const tree::Tree& tree);  // {"path": {"name": value}}
Json to_json(const tree::PastChange& change);
Json to_json(const google::protobuf::RepeatedPtrField<api::Property>& properties);
// A value of the database: text, number, list, or {"binary": "<hexadecimal>"}.
Json value_json(const tree::Value& value);
// Adds a member that the object does not have yet. Unlike operator[], this does not search the object.
void append_member(Json& object, const std::string& name, Json value);
// "n1", or "node 3" when it is not known, "none" for 0.
std::string node_name(const api::Status& status, uint32_t id);
void print_json(std::ostream& out, const Json& json);  // indented, one final newline

}  // namespace holdfast::client
