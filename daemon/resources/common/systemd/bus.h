// The connection of this process to systemd, and the one thread that speaks on it.
//
// Like systemctl it speaks to systemd itself, over systemd's own socket, so that no D-Bus daemon that hangs,
// or that has ended already at a shutdown, stands in between; where that socket is missing it takes the
// system bus. A connection that breaks (`systemctl daemon-reexec`) is made again, and what was not answered
// is asked again: every request here may arrive twice. Requests arrive in the order in which they were made.
// All members are safe from any thread.
#pragma once

#include <systemd/sd-bus.h>

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/threads/steady_condition.h"
#include "base/time/time.h"

namespace holdfast::units {

using KeepWaiting = std::function<bool()>;

// A property of an object, in the one of these that fits its type; other types are left out.
struct Value {
  std::string text;
  std::vector<std::string> list;
  int64_t number = 0;
};
using Properties = std::map<std::string, Value>;

// A start or stop that systemd carries out.
struct Job {
  int64_t id = 0;
  std::string result;  // empty until it has ended: "done", "failed", "timeout", "dependency", ...
};

// Becomes readable, until Bus::reset(), when the unit is not active any more. Ended by the last one who has
// it.
class Watch {
 public:
  explicit Watch(std::string object);
  ~Watch();
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;
  int fd() const { return fd_; }

 private:
  friend class Bus;
  std::string object_;
  int fd_;
  bool ended_ = false;  // these two are guarded by the bus
  Properties said_;
};

class Bus {
 public:
  // Made with its thread at the first use; lives as long as the process.
  static Bus& shared();

  // Puts the arguments into the message, and reads the answer: < 0 = errno. Both are called on the thread of
  // the bus, but never after call() has returned.
  using Fill = std::function<int(sd_bus_message*)>;
  using Read = std::function<int(sd_bus_message*)>;
  // `limit`: then the error is `timeout`, and the request MAY still be executed. Whoever asks again makes a
  // systemd that is busy busier: rather wait longer.
  Status call(const std::string& object, const char* interface, const char* method, const Fill& fill,
              const Read& read, Duration limit);
  // A method of systemd's manager whose answer says nothing more than that it was done.
  Status manage(const char* method, const Fill& fill, Duration limit);
  Status manage(const char* method, const std::string& unit, Duration limit);
  // Asked for one by one: systemd takes long to put together all that it knows of a service.
  using Names = std::vector<std::pair<const char*, const char*>>;  // interface, property
  Result<Properties> properties(const std::string& object, const Names& names, Duration limit);
  Result<Properties> all_properties(const std::string& object, Duration limit);
  // `method`: StartUnit or StopUnit; `mode`: as in systemctl --job-mode. `keep_waiting` (may be empty) is
  // asked about every 50 ms; when it says no the error is `cancelled`, and the job MAY still begin.
  Result<std::shared_ptr<Job>> begin_job(const char* method, const std::string& unit, const char* mode,
                                         Duration limit, const KeepWaiting& keep_waiting = {});
  // The result of the job once it has ended, if systemd told within so long.
  std::optional<std::string> await(const std::shared_ptr<Job>& job, Duration limit);
  // Also readable at once when the unit is not active now.
  std::shared_ptr<Watch> watch(const std::string& unit);
  // Makes the watch wait for the next stop of its unit.
  void reset(const std::shared_ptr<Watch>& watch);
  // What systemd said of the unit's properties up to the moment in which it was not active any more. Nothing:
  // it still is. Empty: that moment was missed.
  std::optional<Properties> end_of(const Watch& watch);

 private:
  struct Request;
  Bus();
  void run();
  void connect();
  void disconnect();
  void send_requests();
  void add(std::shared_ptr<Request> request);
  Status await(const std::vector<std::shared_ptr<Request>>& requests, Duration limit,
               const KeepWaiting& keep_waiting = {});
  void ask_state(const std::shared_ptr<Watch>& watch);
  static int on_answer(sd_bus_message* m, void* request, sd_bus_error*);
  static int on_properties(sd_bus_message* m, void* bus, sd_bus_error*);
  static int on_job_removed(sd_bus_message* m, void* bus, sd_bus_error*);

  sd_bus* bus_ = nullptr;  // the thread's alone, as is the next one
  Instant since_;          // when the connection was begun, or the last one ended
  int wake_fd_;
  std::mutex mutex_;  // guards what follows
  SteadyCondition changed_;
  std::list<std::shared_ptr<Request>> requests_;
  std::map<std::string, std::weak_ptr<Job>> jobs_;  // by object
  std::vector<std::weak_ptr<Watch>> watches_;
};

// The object of a unit; systemd loads a unit when its object is asked for something.
std::string object_of(const std::string& unit);

}  // namespace holdfast::units
