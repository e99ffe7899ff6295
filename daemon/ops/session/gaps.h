// The updates that a node has missed while it was out of the cluster.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "proto/api.pb.h"

namespace holdfast::ops {

// Returns the gaps of `history`, newest first. An earlier release reports a gap only as an entry.
std::vector<api::HistoryGap> gaps_of(const api::History& history);

// Returns a hint that names the other nodes, with a command for one of them. `arguments` follow --node.
std::string other_node_hint(const api::Status& status, const std::string& arguments);

}  // namespace holdfast::ops
