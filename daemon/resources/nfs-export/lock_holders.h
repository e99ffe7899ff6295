// Clients that hold locks of NFS version 3. The server keeps those in memory: whoever takes over has to tell
// the clients, who then ask for their locks again. Version 4 needs none of this.
#pragma once

#include <map>
#include <set>
#include <string>

namespace holdfast::nfs {

struct LockHolders {
  std::map<std::string, std::string> clients;  // what rpc.statd notes of each, by the name of its file
  std::set<std::string> servers;               // addresses of this machine where clients found the server

  bool operator==(const LockHolders&) const = default;
};

// The folder in which rpc.statd has a file for each client with locks; empty: there is none.
std::string statd_folder();

// Of this machine.
LockHolders find_lock_holders();

// A file that clients may be able to change: what is no client and no address is left out.
LockHolders read_lock_holders(const std::string& text);
std::string to_text(const LockHolders& holders);

// The local addresses of what /proc/net/tcp and tcp6 call established, at one of these ports.
std::set<std::string> connected_addresses(const std::string& table, const std::set<int>& ports);

// True while one of this machine's interfaces has it.
bool is_local(const std::string& address);

}  // namespace holdfast::nfs
