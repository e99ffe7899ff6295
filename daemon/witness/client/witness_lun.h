// A file witness with the interface of a LUN.
#pragma once

#include <memory>
#include <optional>

#include "iscsi/scsi/lun.h"
#include "witness/client/names.h"

namespace holdfast::witness {

// Returns a closed LUN for `config.quorum.device`. Unlike on SCSI, a write always needs the reservation. Each
// open() starts a session without a registration.
Result<std::unique_ptr<scsi::Lun>> make_witness_lun(const NodeConfig& config,
                                                    std::shared_ptr<const Peers> peers);

// Returns the size of every file witness.
uint64_t file_witness_bytes();

bool is_witness_lun(const scsi::Lun& lun);
// Returns the key that had the reservation when the last successful command finished. Returns nothing for
// other LUNs.
std::optional<ReservationKey> last_holder(const scsi::Lun& lun);
// Returns a number that grows with each session that any client opens, as of the last successful command.
// Returns 0 for other LUNs, and for a witness that does not count its sessions.
uint64_t open_count(const scsi::Lun& lun);

}  // namespace holdfast::witness
