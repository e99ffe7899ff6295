#include "service/quorum_disk/path_watch.h"

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "iscsi/block/disk_name.h"

namespace holdfast {
namespace {

constexpr auto glance_pace = std::chrono::seconds(1);
constexpr int glances_per_look = 10;
constexpr Duration look_limit = Duration::seconds(1);
// Nexuses of their own, which disturb none of the service's (ISIDs: docs/internals/protocols/reservations.md,
// S1).
constexpr uint32_t watch_isid = 0x5000;

// Empty: it works.
std::string wrong_with(scsi::Attachment path, uint32_t number) {
  if (path.kind == scsi::Attachment::Kind::block_device) {
    const std::string device = disk::block_folder(path.device) + "/device/";
    if (const auto state = disk::attribute(device + "state"); state != "running")
      return state.empty() ? "the SCSI device no longer exists"
                           : fmt::format("the SCSI device is in state '{}'", state);
    const auto access = disk::attribute(device + "access_state");
    return access == "standby" || access == "unavailable"
               ? fmt::format("the path is in ALUA state '{}'", access)
               : "";
  }
  path.isid_qualifier = watch_isid | number;
  const auto lun = scsi::make_lun(path);
  if (auto opened = lun->open(look_limit); !opened) return opened.error().message;
  return lun->stands_by() ? "the path is in standby" : "";
}

void look_at_the_idle(scsi::PathBoard& board) {
  uint32_t number = 0;
  for (const auto& path : board.look_around()) board.report(path.text(), wrong_with(path, ++number));
}

}  // namespace

struct PathWatch::State {
  std::mutex mutex;
  std::condition_variable wake;
  bool ending = false;
};

PathWatch::PathWatch(std::shared_ptr<scsi::PathBoard> board,
                     std::function<void(const std::vector<scsi::PathState>&)> changed)
    : state_(std::make_shared<State>()) {
  std::thread([state = state_, board = std::move(board), changed = std::move(changed)] {
    pthread_setname_np(pthread_self(), "quorum-paths");
    std::vector<scsi::PathState> told;
    for (int glance = 0;; ++glance) {
      if (glance % glances_per_look == glances_per_look - 1) look_at_the_idle(*board);
      auto now = board->read();
      std::unique_lock lock(state->mutex);
      if (state->ending) return;
      if (!(now == told)) changed(told = std::move(now));
      if (state->wake.wait_for(lock, glance_pace, [&] { return state->ending; })) return;
    }
  }).detach();
}

PathWatch::~PathWatch() {
  std::lock_guard lock(state_->mutex);
  state_->ending = true;
  state_->wake.notify_all();
}

}  // namespace holdfast
