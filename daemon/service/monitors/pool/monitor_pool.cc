#include "service/monitors/pool/monitor_pool.h"

#include <utility>

namespace holdfast {
namespace {

// Names of resources and types may have any character but a slash, and 64 bytes.
std::string folder_name(const std::string& monitor) {
  std::string out;
  for (const char c : monitor)
    out += is_alphanumeric({&c, 1}, "-_") ? std::string(1, c)
           : c == '/'                     ? "."
                                          : fmt::format("%{:02x}", static_cast<uint8_t>(c));
  return out;
}

MonitorLinkConfig complete(MonitorLinkConfig config, const FailedStopsByDirectory& left) {
  config.left_root = separate_monitors_dir(config.state_dir);
  config.watchdog_later = !left.empty();
  return config;
}

}  // namespace

MonitorPool::MonitorPool(MonitorHost& host, MonitorLinkConfig config, FailedStopsByDirectory left,
                         Handlers handlers)
    : host_(host),
      config_(complete(std::move(config), left)),
      handlers_(std::move(handlers)),
      leftovers_(host, std::move(left),
                 [this] {
                   handlers_.tell(core::LeftSwept{leftovers_.all(), std::nullopt});
                 }),
      shared_(host, config_, handlers_for("")) {}

MonitorLink::Handlers MonitorPool::handlers_for(const std::string& name) {
  return {handlers_.tell,
          [this](const std::string& folder, const std::vector<core::Left>& left) {
            leftovers_.add(folder, left);
          },
          [this, name] {
            handlers_.tell(core::LeftSwept{leftovers_.all(), name});
          },
          [name, trace = handlers_.trace](const std::string& text) {
            trace(name.empty() ? text : fmt::format("Resource monitor '{}': {}", name, text));
          },
          handlers_.unwatched};
}

void MonitorPool::start(const std::vector<monitor::Handover>& adopted) {
  bool shared_runs = false;
  for (const auto& handover : adopted) {
    const std::string& name = handover.hello().name();
    (name.empty() ? shared_ : add(name)).adopt(handover);
    shared_runs = shared_runs || name.empty();
  }
  if (!shared_runs) shared_.start();
}

void MonitorPool::run(const std::set<std::string>& names) {
  if (stopping_) return;
  for (auto& [name, member] : others_) {
    const bool wanted = names.count(name) > 0;
    if (member.ending)
      member.wanted_again = wanted;
    else if (!wanted)
      retire(name);
  }
  for (const auto& name : names)
    if (!others_.count(name)) add(name).start();
}

MonitorLink& MonitorPool::add(const std::string& name) {
  MonitorLinkConfig config = config_;
  config.name = name;
  config.watchdog.clear();
  config.state_dir = config_.left_root + "/" + folder_name(name);
  config.hello.set_name(name);
  config.hello.set_state_dir(config.state_dir);
  config.hello.clear_expected_types();  // it runs one
  Member& member = others_[name];
  member.link = std::make_unique<MonitorLink>(host_, std::move(config), handlers_for(name));
  return *member.link;
}

void MonitorPool::retire(const std::string& name) {
  Member& member = others_.at(name);
  member.ending = true;
  member.link->shutdown([this, name](const std::vector<core::Left>& left) {
    // Out of the link's own call stack.
    others_.at(name).retired = host_.after({}, [this, name, left] { retired(name, left); });
  });
}

void MonitorPool::retired(const std::string& name, const std::vector<core::Left>& left) {
  const bool again = others_.at(name).wanted_again && !stopping_;
  others_.erase(name);
  if (stopping_) return finish_shutdown();
  handlers_.tell(core::MonitorDied{"", name, "", true, left, false});
  if (again && !others_.count(name)) add(name).start();
}

void MonitorPool::send(const monitor::ToMonitor& message) {
  const std::string& name = message.order().monitor();
  if (message.has_grant() || name.empty()) shared_.send(message);
  for (auto& [other, member] : others_)
    if (message.has_grant() || other == name) member.link->send(message);
}

void MonitorPool::shutdown(std::function<void()> done) {
  stopping_ = true;
  shutdown_done_ = std::move(done);
  for (auto& [name, member] : others_)
    if (!member.ending) retire(name);
  finish_shutdown();
}

void MonitorPool::finish_shutdown() {
  if (!others_.empty() || !shutdown_done_) return;
  shared_.shutdown(
      [done = std::exchange(shutdown_done_, nullptr)](const std::vector<core::Left>&) { done(); });
}

}  // namespace holdfast
