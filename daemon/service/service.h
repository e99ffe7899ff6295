// Service: the process around the lives: signals, systemd, priorities, and the back-off between two lives.
#pragma once

#include <memory>
#include <thread>

#include "base/threads/thread_pool.h"
#include "service/life.h"

namespace holdfast {

class Service {
 public:
  // `config_path`: where `config` was read; the service notes there when the quorum has moved to another LUN.
  Service(NodeConfig config, std::string config_path);
  // Runs until the service was asked to stop. Returns the exit status.
  int run();
  ~Service();

 private:
  void begin_life();
  void start_life(Result<LeftByFolder> left, Survivors survivors);
  void say_ready();
  bool awaits_reset(const LeftByFolder& left);
  void begin_later(const std::string& why);
  void begin_after(Duration pause, const std::string& why);
  void life_over(Life::Ended end);
  void wait_for_signal();
  void pet_watchdog();
  void notify_state();
  void notify(std::string state);
  void remember_quorum(const NodeConfig::Quorum& quorum);

  NodeConfig config_;
  const std::string config_path_;
  asio::io_context io_{1};
  asio::signal_set signals_;
  asio::steady_timer restart_, watchdog_;
  std::unique_ptr<Life> life_;
  std::thread sweeper_;
  WorkerThread notifier_{"notify", true};
  bool stopping_ = false, ready_ = false, sweeping_ = false;
  int lives_failed_ = 0;
  bool stood_still_ = false;  // the last life; see core::LifeEnded
  Instant reset_until_;       // the watchdog has reset this machine by then, if it works
  int exit_status_ = 0;
  uint64_t watchdog_us_ = 0;
  std::string last_status_;
  std::string trouble_ = "ends what an earlier life left";  // why there is no life now
};

}  // namespace holdfast
