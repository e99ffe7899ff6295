// Tells when a process of a control group executes a program: some have done their work, and are gone, after
// a few milliseconds. One thread hears it of the whole machine, from the kernel's process connector; where
// that says nothing (in namespaces of networks, processes or users) it looks at new processes (newborn.h).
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
  // So long a group starts most of what it has. Without the kernel's help it is looked at often meanwhile.
  static constexpr Duration young = Duration::seconds(60);
  // On another thread, which it must not keep. Pid 0: events were lost, it may have been anybody.
  using Told = std::function<void(const ProcessInfo&)>;
  // Of the control group in this directory and those below it; empty: of the machine.
  ExecWatch(std::string group, Told told);
  ~ExecWatch();  // nothing is told afterwards
  ExecWatch(const ExecWatch&) = delete;
  ExecWatch& operator=(const ExecWatch&) = delete;

 private:
  class Listener;
  const std::shared_ptr<Listener> listener_;
  const std::string group_;
  const Told told_;
};

}  // namespace holdfast::units
