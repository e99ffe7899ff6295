#include "service/monitors/survivors.h"

#include <cerrno>
#include <utility>

#include "base/io/frame.h"
#include "base/process/child.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "base/version.h"
#include "service/monitors/state_folders.h"

namespace holdfast {
namespace {

Result<Survivor> hear(Descriptor socket, const std::string& folder, Instant until) {
  Survivor out;
  out.socket = std::move(socket);
  HOLDFAST_TRY(const std::string body,
               receive_frame(out.socket.get(), until, monitor_frame_bytes_max, &out.gates));
  if (!out.handover.ParseFromString(body) || out.handover.hello().state_dir() != folder)
    return fail(ErrorCode::corrupt, "its answer makes no sense");
  const monitor::Hello& hello = out.handover.hello();
  if (common_version(hello.version_min(), hello.version_max()) == 0)
    return fail(ErrorCode::version,
                fmt::format("it is {}, this service {}", out.handover.software(), version_text()));
  if (hello.gate_token() != 0 && out.gates.get() < 0)
    return fail(ErrorCode::io, "the grant of its write gates has not come along");
  out.process = open_pidfd(static_cast<pid_t>(out.handover.pid()));
  if (out.process.get() < 0) return fail(ErrorCode::not_found, "its process is gone", errno);
  return out;
}

}  // namespace

std::set<std::string> Survivors::folders() const {
  std::set<std::string> out;
  for (const auto& one : monitors) out.insert(one.handover.hello().state_dir());
  return out;
}

Survivors find_survivors(const std::string& state_dir,
                         const std::function<bool(const monitor::Hello&)>& fits) {
  Survivors out;
  const auto lose = [&](const std::string& folder, const Error& why) {
    out.lost.push_back(
        fmt::format("the resource monitor of {} cannot be taken over: {}", folder, why.text()));
  };
  // All are called first, so that one that hangs costs the others no time.
  std::vector<std::pair<std::string, Descriptor>> called;
  for (const auto& folder : all_folders(state_dir)) {
    if (auto socket = connect_in(folder, handover_socket))
      called.emplace_back(folder, std::move(*socket));
    else if (socket.error().code != ErrorCode::not_found)
      lose(folder, socket.error());
  }
  const Instant until = boottime_now() + handover_max;
  for (auto& [folder, socket] : called) {
    auto found = hear(std::move(socket), folder, until);
    if (found && fits && !fits(found->handover.hello()))
      found = fail(ErrorCode::conflict, "it belongs to another cluster or node");
    if (found)
      out.monitors.push_back(std::move(*found));
    else
      lose(folder, found.error());
  }
  return out;
}

}  // namespace holdfast
