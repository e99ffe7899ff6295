// Finds the clients with NFS locks. The server keeps locks in memory, so the next owner must let
// the clients reclaim them.
#pragma once

#include <map>
#include <set>
#include <string>

#include "resources/nfs-export/v4_clients.h"

namespace holdfast::nfs {

struct LockHolders {
  std::map<std::string, std::string> clients;  // The records of rpc.statd, by file name.
  std::set<std::string> servers;               // The local addresses that clients use.
  V4Clients v4_clients;
  std::string scope;  // The server scope that `v4_clients` know.

  bool operator==(const LockHolders&) const = default;
};

// Returns the directory where rpc.statd records clients with locks, or an empty string.
std::string statd_folder();

// Finds only the clients of version 3.
LockHolders find_lock_holders();

// Clients may be able to change the file, so invalid entries are skipped.
LockHolders read_lock_holders(const std::string& text);
std::string to_text(const LockHolders& holders);

// Returns the local addresses of the established connections at these ports, from the text of /proc/net/tcp
// or tcp6.
std::set<std::string> connected_addresses(const std::string& table, const std::set<int>& ports);

// Returns true if an interface of this machine has the address.
bool is_local(const std::string& address);

}  // namespace holdfast::nfs
