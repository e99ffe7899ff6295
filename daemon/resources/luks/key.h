// Checks the key file of a LUKS volume. Only cryptsetup reads the key.
#pragma once

#include <string>

#include "base/process/process.h"

namespace holdfast::luks {

// Fails unless `path` is a regular file to which only root has access. Returns a text that changes with the
// file, and reveals nothing about its content.
Result<std::string> check_key_file(const std::string& path);

// Runs `cryptsetup open` on the device. A wrong key gives `permission`.
Status open_with_key(const std::string& key_file, const std::string& device,
                     const std::string& name_or_option, Duration timeout,
                     const KeepWaiting& keep_waiting = {});

// Tests the key on a node that does not own the volume. `headers` lists the copies of the LUKS header as
// "OFFSET@IDENTITY", separated by '|'. A wrong key gives `permission`. Any other error means that the key was
// not tested.
Status test_key_on_standby(const std::string& key_file, const std::string& headers,
                           const std::string& volume);

}  // namespace holdfast::luks
