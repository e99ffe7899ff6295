// Clients of an export whose names do not resolve.
#pragma once
#include <string>
#include "base/process/process.h"

namespace holdfast::nfs {

// False for an address, a network, a wildcard and a netgroup.
bool is_host_name(const std::string& client);

// False if the client is a host name that does not resolve in time.
bool resolves(const std::string& client, const KeepWaiting& keep_waiting = {});

// Returns an entry of `table` that could match a skipped host, and allows more in `directory` than `options`
// do. Returns an empty string if there is none. `table` has the format of /var/lib/nfs/etab.
std::string more_permissive_entry(const std::string& table, const std::string& directory,
                                  const std::string& options);

}  // namespace holdfast::nfs
