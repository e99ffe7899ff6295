// The state that lets NFSv4 clients reclaim their locks from another node. The server accepts a reclaim only
// from a client that nfsdcld has on record, and a client tries it only if the server has the same scope.
#pragma once

#include <map>
#include <string>

#include "base/error.h"

namespace holdfast::nfs {

// The hash of the Kerberos principal (may be empty) by client id, both in hexadecimal.
using V4Clients = std::map<std::string, std::string>;

bool is_v4_client(const std::string& id, const std::string& principal);
bool is_server_scope(const std::string& text);

// True if nfsdcld has prepared its database and waits for the kernel. systemd reports its start earlier.
bool is_nfsdcld_ready();
// Returns the directory of nfsdcld's database.
std::string client_database_directory();
// During a grace period, the result includes the clients that have not reclaimed yet.
Result<V4Clients> read_v4_clients(const std::string& directory);
// Makes `clients` the only clients that may reclaim. The NFS server must be stopped.
Status write_v4_clients(const std::string& directory, const V4Clients& clients);

// The kernel uses the host name unless set_server_scope() was called.
std::string server_scope();
// Applies to the running server. A drop-in of nfs-server.service applies it again after each restart.
Status set_server_scope(const std::string& scope);

}  // namespace holdfast::nfs
