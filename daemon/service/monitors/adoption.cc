#include "service/monitors/adoption.h"

#include <cerrno>
#include <utility>

#include "base/io/frame.h"
#include "base/process/child.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "base/version.h"
#include "service/monitors/state_directories.h"

namespace holdfast {
namespace {

Result<AdoptableMonitor> receive_handover(Descriptor socket, const std::string& directory, Instant until) {
  AdoptableMonitor out;
  out.socket = std::move(socket);
  HOLDFAST_TRY(const std::string body,
               receive_frame(out.socket.get(), until, monitor_frame_bytes_max, &out.gates));
  if (!out.handover.ParseFromString(body) || out.handover.hello().state_dir() != directory)
    return fail(ErrorCode::corrupt, "the monitor sent an invalid response");
  const monitor::Hello& hello = out.handover.hello();
  if (common_version(hello.version_min(), hello.version_max()) == 0)
    return fail(ErrorCode::version, fmt::format("the monitor's version {} is incompatible with holdfastd {}",
                                                out.handover.software(), version_text()));
  if (hello.gate_token() != 0 && out.gates.get() < 0)
    return fail(ErrorCode::io, "the monitor did not pass the file descriptor of its write gates");
  out.process = open_pidfd(static_cast<pid_t>(out.handover.pid()));
  if (out.process.get() < 0) return fail(ErrorCode::not_found, "the monitor process has exited", errno);
  return out;
}

}  // namespace

std::set<std::string> AdoptableMonitors::directories() const {
  std::set<std::string> out;
  for (const auto& one : monitors) out.insert(one.handover.hello().state_dir());
  return out;
}

AdoptableMonitors find_adoptable_monitors(const std::string& state_dir,
                                          const std::function<bool(const monitor::Hello&)>& fits) {
  AdoptableMonitors out;
  const auto lose = [&](const std::string& directory, const Error& why) {
    out.lost.push_back(
        fmt::format("Cannot adopt the running resource monitor of {}: {}", directory, why.text()));
  };
  // Connect to all monitors first, so that a hung monitor does not delay the others.
  std::vector<std::pair<std::string, Descriptor>> called;
  for (const auto& directory : all_state_directories(state_dir)) {
    if (auto socket = connect_in(directory, handover_socket))
      called.emplace_back(directory, std::move(*socket));
    else if (socket.error().code != ErrorCode::not_found)
      lose(directory, socket.error());
  }
  const Instant until = uptime_now() + handover_max;
  for (auto& [directory, socket] : called) {
    auto found = receive_handover(std::move(socket), directory, until);
    if (found && fits && !fits(found->handover.hello()))
      found = fail(ErrorCode::conflict, "the monitor belongs to another cluster or node");
    if (found)
      out.monitors.push_back(std::move(*found));
    else
      lose(directory, found.error());
  }
  return out;
}

}  // namespace holdfast
