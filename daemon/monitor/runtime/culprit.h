// Whose plug-in a thread is calling: a monitor that crashes says it with its last breath, so that the service
// knows which resource is to blame.
#pragma once

#include <string>

namespace holdfast::monitor {

// For as long as the plug-in is called on this thread.
class CallMark {
 public:
  CallMark(const std::string& resource, const std::string& call);
  ~CallMark();
  CallMark(const CallMark&) = delete;
  CallMark& operator=(const CallMark&) = delete;

 private:
  const std::string frame_;
};

// From here on a crash in a marked thread sends the name through this socket, and then goes on as it would
// have.
void tell_culprits(int socket_fd);

}  // namespace holdfast::monitor
