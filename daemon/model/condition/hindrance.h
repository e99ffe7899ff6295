// The reasons why a group does not run, or may not start.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::core::failover {

struct Hindrance {
  enum class Kind : uint8_t {
    not_wanted,       // The group has no resource that should run.
    failed,           // The group is Failed.
    failed_in_place,  // The resource `detail` has failed, and does not move the group.
    no_owner,
    no_instance,  // No instance of the parallel group will run.
  };
  Kind kind;
  std::string group;  // The group at fault.
  std::string detail = {};
};

}  // namespace holdfast::core::failover
