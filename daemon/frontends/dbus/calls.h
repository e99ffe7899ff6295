// Calls: method calls on their way to the cluster service and back.
#pragma once

#include <sys/types.h>
#include <systemd/sd-bus.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/threads/loop_queue.h"
#include "base/time/time.h"
#include "frontends/dbus/as_user.h"
#include "proto/api.pb.h"

namespace holdfast::dbus {

struct Question {
  api::Request request;
  // Replaces the request, if set. Its result becomes the text of the answer.
  Operation operation;
  // Fills the reply; < 0: an errno of sd-bus.
  std::function<int(sd_bus_message* reply, const api::Response& answer)> answer;
  // What the service refuses the caller is done all the same when polkit allows it.
  bool change = false;
  bool may_prompt = true;   // Whether polkit may ask for a password.
  bool needs_root = false;  // The operation runs as root, if the caller may change the cluster.
};

// An error of this project as one of D-Bus: org.holdfast.Cluster1.Error.NotFound, ...; the standard name
// where there is one.
int set_error(sd_bus_error* out, const Error& error);

// Belongs to the thread of the bus.
class Calls {
 public:
  explicit Calls(LoopQueue& mailbox) : mailbox_(mailbox) {}
  // For a handler of sd-bus to return: the reply follows. Users other than root may have some calls
  // under way each, so that nobody keeps others from theirs; more are refused with LimitsExceeded.
  int begin(sd_bus_message* call, Question question, sd_bus_error* error);

 private:
  struct Call {
    sd_bus_message* message;
    uid_t user;
    Question question;
    bool allowed = false;  // to run as root
  };

  void ask(uint64_t id);
  void on_answer(uint64_t id, const Result<api::Response>& answer);
  // Replies with `error`, which it frees; null: the reply is sent.
  void end(uint64_t id, sd_bus_error* error);

  LoopQueue& mailbox_;
  std::map<uint64_t, Call> calls_;
  uint64_t next_ = 1;
};

}  // namespace holdfast::dbus
