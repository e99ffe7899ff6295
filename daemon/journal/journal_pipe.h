// Messages between the service and the process that reads the journal for it: u32 little-endian length, then
// the message. Blocking.
#pragma once

#include <google/protobuf/message_lite.h>

#include "base/error.h"

namespace holdfast {

Status write_message(int fd, const google::protobuf::MessageLite& message);
// connection_lost: the other side is gone.
Status read_message(int fd, google::protobuf::MessageLite* message);

}  // namespace holdfast
