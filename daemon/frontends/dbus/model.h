// The cluster as objects of D-Bus with properties. Pure: a status goes in, values come out.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/error.h"
#include "proto/api.pb.h"

namespace holdfast::dbus {

inline constexpr const char* root_path = "/org/holdfast/Cluster1";
inline constexpr const char* root_interface = "org.holdfast.Cluster1";

using Value = std::variant<bool, uint32_t, uint64_t, std::string, std::vector<std::string>,
                           std::map<std::string, std::string>>;

struct Object {
  const char* interface;
  std::vector<std::pair<const char*, Value>>
      properties;  // of one interface always the same ones, in the same order
};

// By path.
using Model = std::map<std::string, Object>;

Object describe(const api::NodeStatus& node);
Object describe(const api::GroupStatus& group);
Object describe(const api::ResourceStatus& resource, const std::string& owner);
// Of a service that is away there is the cluster object alone, which says so.
Model describe(const Result<api::Status>& status);

// "/org/holdfast/Cluster1/group/web".
std::string path_of(const std::string& kind, const std::string& name);

}  // namespace holdfast::dbus
