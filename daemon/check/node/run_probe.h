// One question to the monitor program, in a process of its own that may hang or crash (--preflight, --look).
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast {

struct MonitorAnswer {
  Status ended;      // why it did not end in an orderly way
  std::string text;  // what it had said by then
};
MonitorAnswer ask_monitor(const std::string& program, const std::string& verb,
                          const google::protobuf::MessageLite& question, Duration limit);

}  // namespace holdfast
