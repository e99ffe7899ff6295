// Runs resource monitors as local processes, and exchanges frames with each over a socket pair. Reaping and
// cleanup block, so they run on separate threads.
#pragma once

#include "service/monitors/adoption.h"
#include "service/monitors/pool/monitor_host.h"

namespace asio {
class io_context;
}

namespace holdfast {

class MonitorProcesses final : public MonitorHost {
 public:
  // `program` runs both the monitors and the cleanup. `adoptable` lists the monitors that adopt() accepts.
  MonitorProcesses(asio::io_context& io, std::string program, std::vector<AdoptableMonitor> adoptable = {})
      : io_(io), program_(std::move(program)), adoptable_(std::move(adoptable)) {}

  std::vector<AdoptableMonitor>& adoptable() { return adoptable_; }

  Instant now() const override;
  Pending after(Duration d, std::function<void()> what) override;
  Result<std::unique_ptr<MonitorProcess>> start(const MonitorLinkConfig& config,
                                                std::function<void(const monitor::FromMonitor&)> heard,
                                                std::function<void()> hung_up) override;
  std::unique_ptr<MonitorProcess> adopt(const monitor::Handover& handover,
                                        std::function<void(const monitor::FromMonitor&)> heard,
                                        std::function<void()> hung_up) override;
  Pending reap(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
               std::function<void(const ReapResult&)> done) override;
  Pending clear(const MonitorLinkConfig& config,
                std::function<void(const Result<FailedStopsByDirectory>&)> done) override;
  Pending sweep(const std::vector<std::string>& directories, Duration time_limit,
                std::function<void(const Result<FailedStopsByDirectory>&)> done) override;
  void forget(const std::string& directory) override;

 private:
  asio::io_context& io_;
  const std::string program_;
  std::vector<AdoptableMonitor> adoptable_;
};

}  // namespace holdfast
