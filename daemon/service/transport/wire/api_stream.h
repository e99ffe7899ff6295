// ApiStream: the bytes between the service and one client of the API, whatever carries them.
#pragma once

#include <functional>
#include <string>

namespace holdfast {

// Calls return at once, and `done` comes later from the io_context: false when the connection is over. One
// read and one write at a time; their buffers must live until then.
class ApiStream {
 public:
  using Done = std::function<void(bool good)>;
  virtual ~ApiStream() = default;
  virtual void read(char* to, size_t size, Done done) = 0;  // all of it
  virtual void write(const std::string& bytes, Done done) = 0;
  virtual void close() = 0;  // what is under way ends with false
};

}  // namespace holdfast
