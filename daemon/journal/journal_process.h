// The process that reads this node's journal for the service (JournalReader). libsystemd maps the files of
// the journal: where one cannot be read, because of a bad sector or because it was cut off, that is no error
// code but a signal, and the service must outlive it.
#pragma once

namespace holdfast {

// `socket`: gives what is looked for (journal::Search), takes what was found (journal::Found). `changed`: an
// eventfd that is raised when something was written. Returns when the service has closed the socket.
void serve_journal(int socket, int changed);

}  // namespace holdfast
