// StallWatch: notices when the thread that runs the core, and with it the heartbeats, was kept by something.
#pragma once

#include <cstdint>

#include "base/time/time.h"

namespace holdfast {

class StallWatch {
 public:
  // Of the thread that makes it, and of all that this does between two waits in epoll_wait(). The program is
  // linked with --wrap=epoll_wait: Asio tells nobody when it waits.
  StallWatch();
  ~StallWatch();
  StallWatch(const StallWatch&) = delete;
  StallWatch& operator=(const StallWatch&) = delete;

  // The calling thread has done this, if it is watched. Says so if it took too long since the last call or
  // wait, but for the time that the thread, or its virtual machine, waited for a processor.
  static void done(const char* what);
  static void woke();

 private:
  void begin(Instant now);
  void judge(const char* what, Duration took);
  Duration waited_for_processor() const;

  int statistics_;
  Instant begun_, counted_at_, looked_at_, quiet_until_;
  Duration waited_, computed_, last_warned_;
  long sleeps_ = 0;
};

}  // namespace holdfast
