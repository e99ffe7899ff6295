// Speaks to a name server: dynamic updates (RFC 2136), by nsupdate of BIND. They are signed with a key (TSIG,
// RFC 8945), or as a user of Kerberos (GSS-TSIG, RFC 3645), as name servers of Windows and Samba want it.
#pragma once

#include <string>

#include "base/process/process.h"

namespace holdfast::names {

// Runs a script of records.h. `key_file`: what tsig-keygen wrote, or a keytab; empty: not signed. `about`:
// the name in it, for the error. Errors: not_found (nsupdate is not installed), unreachable (what the server
// or nsupdate said), timeout, cancelled.
Status tell_server(const std::string& script, const std::string& key_file, Duration limit,
                   const std::string& about, const KeepWaiting& keep_waiting = {});

}  // namespace holdfast::names
