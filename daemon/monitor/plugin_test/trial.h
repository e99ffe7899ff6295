// Trial: an instance of a plug-in outside a cluster. It calls the entry points as a monitor does, times them,
// and judges what they answer.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "monitor/plugin_test/findings.h"
#include "monitor/runtime/host_glue.h"
#include "monitor/runtime/plugin.h"
#include "monitor/runtime/resource.h"

namespace holdfast::monitor {

class Trial {
 public:
  using Parameters = std::vector<std::pair<std::string, std::string>>;
  // `state_dir`: for notes of what has to be swept.
  Trial(const Plugin& plugin, Findings& findings, Parameters parameters, const std::string& state_dir);

  struct Answer {
    int code = 0;
    std::string text;
    bool ok() const { return code == HOLDFAST_OK; }
  };
  Answer open();
  void close();
  Answer online();
  Answer offline() { return call("offline", table().offline); }
  Answer terminate();
  Answer looks_alive() { return call("looks_alive", table().looks_alive); }
  Answer is_alive() { return call("is_alive", table().is_alive); }
  Answer hold() { return call("hold", table().hold); }
  Answer release() { return call("release", table().release); }
  Answer control(const char* verb);

  // Terminate comes so long after online has begun. What online brought up all the same is terminated again.
  struct Race {
    Answer online, terminate;
    Duration online_took;
  };
  Race terminate_beside_online(Duration delay);

  int event_fd() const { return event_fd_; }
  // How long the calls of this entry point took, in microseconds.
  const std::vector<int64_t>& times(const char* entry) { return times_[entry]; }
  // What it noted for the sweep and has not withdrawn, but for "device".
  std::vector<std::string> noted_for_sweep() const;

 private:
  const holdfast_plugin& table() const { return *plugin_.table; }
  Order order() const;
  // `work` gets the answer to fill.
  Answer guarded(const char* name, const std::function<int(holdfast_answer*)>& work);
  Answer call(const char* name, int (*function)(void*, holdfast_answer*));

  const Plugin& plugin_;
  Findings& findings_;
  const Parameters parameters_;
  const std::string ledger_path_;
  Ledger ledger_;
  Lease lease_;
  Identity identity_;
  HostGlue glue_;
  void* instance_ = nullptr;
  int event_fd_ = -1;
  uint64_t generation_ = 0;
  std::map<std::string, std::vector<int64_t>> times_;
};

}  // namespace holdfast::monitor
