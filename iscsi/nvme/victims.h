// The hosts that this node has begun to preempt on one namespace, and whose writes may still be in flight.
// The target forgets a victim as soon as the preempt starts, so only this list can name it afterwards.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "iscsi/nvme/records.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::nvme {

// A surplus host is harmless. A key has either all its victims or none.
class Victims {
 public:
  Victims(const std::string& disk, Records records);

  // Returns the host ids that were preempted with `key`.
  std::set<std::string> of(ReservationKey key);
  // Call this before the preempt. Forgets the other keys that are not `registered`, because they can no
  // longer take the reservation.
  Status add(ReservationKey key, const std::string& host_id,
             const std::vector<scsi::FullStatusEntry>& registered);
  // Call this when all earlier writes have ended.
  void clear();

 private:
  void load_once();

  std::string name_;
  Records records_;
  bool is_loaded_ = false;
  std::map<ReservationKey, std::set<std::string>> by_key_;
};

}  // namespace holdfast::nvme
