// The child process that reads the local journal for JournalReader. libsystemd maps the journal files, so a
// bad sector or a truncated file raises SIGBUS, which must not kill holdfastd.
#pragma once

namespace holdfast {

// Answers each journal::Search on `socket` with a journal::Found. Signals the eventfd `changed` when the
// journal changes. Returns when holdfastd closes the socket.
void serve_journal(int socket, int changed);

}  // namespace holdfast
