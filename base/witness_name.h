// The device names of file witnesses: "node:NAME" on a node, and "witness://…" on another machine.
#pragma once

#include <cstddef>
#include <string_view>

namespace holdfast {

inline constexpr std::string_view node_witness_prefix = "node:";
inline constexpr std::string_view outside_witness_prefix = "witness://";
// Two sets of five witnesses and 64 members must fit into one superblock.
inline constexpr size_t witness_name_bytes_max = 240;

inline bool is_file_witness(std::string_view device) {
  return device.starts_with(node_witness_prefix) || device.starts_with(outside_witness_prefix);
}

// Returns the name of the node that serves `device`, or an empty string.
inline std::string_view node_of_witness(std::string_view device) {
  return device.starts_with(node_witness_prefix) ? device.substr(node_witness_prefix.size()) : "";
}

}  // namespace holdfast
