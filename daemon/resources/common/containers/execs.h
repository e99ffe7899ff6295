// Reports each exec in a control group, because some programs exit within milliseconds. One thread listens to
// the kernel's process connector. In a namespace, where the connector is silent, it polls for new processes.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>

#include "base/process/process.h"
#include "base/time/time.h"

namespace holdfast::units {

class ExecWatch {
 public:
  // A group starts most of its processes in this period, so polling is faster then.
  static constexpr Duration young = Duration::seconds(60);
  // Runs on another thread and must not block. Pid 0 means that events were lost.
  using Told = std::function<void(const ProcessInfo&)>;
  // Watches this control group and its descendants. An empty path watches the machine.
  ExecWatch(std::string group, Told told);
  ~ExecWatch();  // No callback runs afterwards.
  ExecWatch(const ExecWatch&) = delete;
  ExecWatch& operator=(const ExecWatch&) = delete;

 private:
  class Listener;
  const std::shared_ptr<Listener> listener_;
  const std::string group_;
  const Told told_;
};

}  // namespace holdfast::units
