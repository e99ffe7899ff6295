// Tells when a process of a control group executes a program: some have done their work, and are gone, after
// a few milliseconds. One thread hears it of the whole machine, from the kernel's process connector.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>

namespace holdfast::units {

class ExecWatch {
 public:
  // On another thread, which it must not keep. 0: events were lost, it may have been anybody.
  using Told = std::function<void(pid_t)>;
  // Of the control group in this directory and those below it. Null where the kernel does not tell: in
  // namespaces of networks, processes or users.
  static std::unique_ptr<ExecWatch> of(const std::string& group, Told told);
  ~ExecWatch();  // nothing is told afterwards
  ExecWatch(const ExecWatch&) = delete;
  ExecWatch& operator=(const ExecWatch&) = delete;

 private:
  class Connector;
  ExecWatch(std::shared_ptr<Connector> connector, std::string group, Told told);

  const std::shared_ptr<Connector> connector_;
  const std::string group_;
  const Told told_;
};

}  // namespace holdfast::units
