// Runs one probe of the monitor program in a separate process, which may hang or crash.
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast {

struct MonitorAnswer {
  Status ended;      // The error, if the probe did not exit normally.
  std::string text;  // The output so far.
};
MonitorAnswer ask_monitor(const std::string& program, const std::string& verb,
                          const google::protobuf::MessageLite& question, Duration limit);

}  // namespace holdfast
