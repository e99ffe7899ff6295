// Combines the descriptors by which online resources signal a failure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/io/local_socket.h"

namespace holdfast::monitor {

class EventWatch {
 public:
  EventWatch();
  // Readable while any watched descriptor is.
  int fd() const { return events_.get(); }
  // Watches `fd` for this start of the resource, or nothing if it is -1. Returns invalid_argument if it
  // cannot be polled.
  Status set(const std::string& resource, uint64_t online_number, int fd);
  // Some of the resources whose descriptors are readable.
  std::vector<std::string> fired() const;

 private:
  struct Watched {
    uint64_t online_number;
    Descriptor copy;  // The plug-in may close its own descriptor at any time.
  };
  const Descriptor events_;
  std::map<std::string, Watched> watched_;
};

}  // namespace holdfast::monitor
