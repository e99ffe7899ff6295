// Rewrites events for administrators. The events themselves are a released interface, and stay unchanged.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "proto/api.pb.h"

namespace holdfast::ops {

using NodeNames = std::function<std::string(uint32_t id)>;

// Removes epochs from the cause of a membership event, and shows milliseconds and node names.
std::string plain_cause(const std::string& cause, const NodeNames& names = {});

// Takes the events of one subscription in order.
class PlainEvents {
 public:
  explicit PlainEvents(NodeNames names) : names_(std::move(names)) {}
  // Returns nothing if the event only repeats the previous event of its resource.
  std::optional<api::Event> rewrite(api::Event event);

 private:
  NodeNames names_;
  std::map<std::string, api::Event> previous_;  // by resource
};

}  // namespace holdfast::ops
