// Reads checkpointed files from the witnesses.
#pragma once

#include <functional>
#include <string>

#include "core/quorum/witness_pool.h"
#include "model/lun/store.h"

namespace holdfast::core {

struct StoredFile {
  Extent place;
  uint32_t crc = 0;
};
using OnFileRead = std::function<void(Result<std::string>)>;

// Reads from one witness. Fails with `corrupt` if the content has another checksum.
void read_stored_file(Witness& witness, StoredFile file, OnFileRead done);
// Reads from all witnesses at once, and returns the first intact copy. Fails with `corrupt` only if a
// majority lacks the file, and so does a witness that is ahead of it (W8). `done` is called once, possibly
// within this call.
void read_stored_file(WitnessPool& pool, StoredFile file, OnFileRead done);

}  // namespace holdfast::core
