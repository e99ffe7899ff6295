// Probe: what a LUN is, what it can do, what it holds and whether Holdfast can use it, with reasons.
// Reads only, unless an exercise is asked for.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "iscsi/block/signatures.h"
#include "iscsi/probe/exercise.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {

struct ProbeOptions {
  Duration deadline = Duration::seconds(10);  // for reading one path, and for each command of the exercise
  // Runs test_commands() if the LUN has neither registrations nor content.
  bool exercise = false;
};

struct Verdict {
  bool suitable = false;
  std::vector<std::string> reasons;   // why not
  std::vector<std::string> warnings;  // what to know although it is suitable
};

struct ProbeReport {
  std::optional<Error> error;  // the LUN could not be examined; what follows is what is known so far
  Capabilities capabilities;
  uint64_t size_bytes = 0;
  RegisteredKeys registered;
  Reservation reservation;
  std::vector<FullStatusEntry> full_status;
  std::vector<Content> contents;
  std::vector<std::string> paths;
  std::vector<std::string> unshared_paths;  // These show other registrations than the first path.
  std::vector<ExerciseStep> exercise;
  std::optional<bool> has_abort;        // PREEMPT AND ABORT; on NVMe known only after an exercise
  bool has_fixed_host_id = false;       // NVMe: Holdfast cannot connect with a host id of its own
  bool lacks_reset = false;             // known only after an exercise
  std::vector<std::string> not_tested;  // what the cluster needs, and this probe did not try
  Verdict quorum;
  Verdict data_disk;
};

// The first path must be open and active. The others are opened as needed.
ProbeReport probe(const std::vector<ProbePath>& paths, const ProbeOptions& options);
// `lun` must be open.
ProbeReport probe(Lun& lun, const ProbeOptions& options = {});

std::string to_text(const ProbeReport& report);
// One JSON object, indented.
std::string to_json(const ProbeReport& report);

// What is on the LUN, or nullopt when all that is looked at is zero. A Holdfast quorum log is named too: it
// may be another cluster's. A LUN that cannot be read yields "unreadable: …": it is not known to be empty.
std::optional<std::string> foreign_content(Lun& lun);

// Reads both ends and recognises. Empty: all that was looked at is zero.
Result<std::vector<Content>> read_contents(Lun& lun, Duration deadline);

}  // namespace holdfast::scsi
