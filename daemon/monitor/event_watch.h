// The descriptors by which online resources tell of their failure, all behind one.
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
  // Readable while one of them is.
  int fd() const { return events_.get(); }
  // `fd` of the resource since it came online with that number; -1: none. Error invalid_argument: it is
  // nothing that one could wait for.
  Status set(const std::string& resource, uint64_t online_number, int fd);
  // Some of the resources whose descriptors are readable.
  std::vector<std::string> fired() const;

 private:
  struct Watched {
    uint64_t online_number;
    Descriptor copy;  // the plug-in closes its own when it likes, and the number becomes another's
  };
  const Descriptor events_;
  std::map<std::string, Watched> watched_;
};

}  // namespace holdfast::monitor
