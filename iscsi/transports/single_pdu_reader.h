// Lets libiscsi process at most one PDU in each call of iscsi_service().
//
// libiscsi 1.19 reads until its socket is empty. If the target's ping directly follows an R2T, the reply to
// the ping takes the outdated CmdSN of the queued data, and libiscsi then breaks the session. So the data
// must be sent before libiscsi sees the next PDU.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/io/local_socket.h"

namespace holdfast::scsi {

class SinglePduReader {
 public:
  // Calls `read` while the descriptor `fd` leads to a copy of the next few bytes of its socket. `read` must
  // not close the descriptor. Returns false if `read` does, or if the connection is broken.
  // `task_tag` identifies the write. No R2T follows its response, which `read` therefore gets without a copy.
  bool serve(int fd, uint32_t task_tag, const std::function<bool()>& read);

 private:
  Descriptor feed_, copy_;  // a socket pair, created on first use
};

}  // namespace holdfast::scsi
