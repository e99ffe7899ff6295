// The key that holds an NVMe namespace also records which writes may be in flight. The record survives the
// failure of any node. See docs/internals/protocols/nvme.md.
#pragma once

#include "base/ids.h"

namespace holdfast::nvme {

// From this functional level on, all nodes know that the key of a quorum can be marked.
constexpr uint64_t level_of_marked_quorum = 5;

enum class Writes : uint8_t {
  of_holder,  // The ordinary key of an owner.
  none,       // The owner has stopped, and all its writes have completed.
  unknown,    // A takeover has begun, and has not yet proved that the earlier writes have ended.
};

// The state is added to the node id, in multiples of nodes_max.
constexpr Writes writes_in_flight(ReservationKey key) {
  const uint64_t node = key.node().value;
  return node == 0 || node > 3 * nodes_max ? Writes::of_holder : static_cast<Writes>((node - 1) / nodes_max);
}

constexpr ReservationKey with_writes(ReservationKey key, Writes writes) {
  return {key.value - static_cast<uint64_t>(writes_in_flight(key)) * nodes_max +
          static_cast<uint64_t>(writes) * nodes_max};
}

// A test holds the namespace with such a key while its write may be in flight. No node can replace the key.
constexpr ReservationKey key_of_test_write(uint16_t tag, uint64_t number = 0) {
  return with_writes(ReservationKey::make(tag, 0, NodeId{nodes_max - number}), Writes::unknown);
}

constexpr const char* how_to_end_test_write =
    "The disk stays reserved. When no write is pending on the array, run: holdfast disk release --force "
    "DEVICE";

// Returns the key without the record.
constexpr ReservationKey owner_key(ReservationKey key) {
  return with_writes(key, Writes::of_holder);
}

}  // namespace holdfast::nvme
