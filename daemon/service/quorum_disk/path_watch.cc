#include "service/quorum_disk/path_watch.h"

#include <pthread.h>

#include <mutex>
#include <thread>

#include "base/threads/steady_condition.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/transports/helper_process.h"

namespace holdfast {
namespace {

constexpr Duration glance_pace = Duration::seconds(1);
constexpr int glances_per_look = 10;
constexpr Duration look_limit = Duration::seconds(1);
// Nexuses of their own, which disturb none of the service's (ISIDs: docs/internals/protocols/reservations.md,
// SES1).
constexpr uint32_t watch_isid = 0x5000;

// Returns why the kernel cannot use the path, or an empty string.
std::string kernel_problem(const scsi::Attachment& path) {
  if (disk::is_nvme(path.device))
    return std::ranges::any_of(disk::nvme_controllers(path.device), &disk::NvmeController::works)
               ? ""
               : "no controller of the NVMe namespace works";
  const std::string device = disk::block_folder(path.device) + "/device/";
  if (const auto state = disk::attribute(device + "state"); state != "running")
    return state.empty() ? "the SCSI device no longer exists"
                         : fmt::format("the SCSI device is in state '{}'", state);
  const auto access = disk::attribute(device + "access_state");
  return access == "standby" || access == "unavailable"
             ? fmt::format("the path is in ALUA state '{}'", access)
             : "";
}

// Only the quorum owner reads the reservation regularly, so only the owner can compare paths.
bool can_compare(const scsi::PathBoard::Holder& holder) {
  return !holder.key.is_none() && uptime_now() - holder.seen_at < look_limit;
}

// Returns true if `lun` shows another holder, while the path in use shows the same holder before and after.
bool shows_other_holder(scsi::Lun& lun, const scsi::PathBoard& board) {
  const auto before = board.holder();
  if (!can_compare(before)) return false;
  const auto there = lun.read_reservation(look_limit);
  if (!there || there->key == before.key) return false;
  const Instant read_at = uptime_now();
  sleep_for(look_limit);
  const auto after = board.holder();
  return after.seen_at > read_at && after.key == before.key;
}

// Empty: it works.
std::string wrong_with(scsi::Attachment path, uint32_t number, const scsi::PathBoard& board) {
  const bool kernel = path.kind == scsi::Attachment::Kind::block_device;
  if (kernel)
    if (std::string problem = kernel_problem(path); !problem.empty() || !can_compare(board.holder()))
      return problem;
  path.isid_qualifier = watch_isid | number;
  const auto lun = kernel ? scsi::make_helper_lun(path) : scsi::make_lun(path);
  if (auto opened = lun->open(look_limit); !opened) return opened.error().message;
  if (shows_other_holder(*lun, board))
    return "the path does not share reservations with the path in use, so it cannot fence a node. Remove it "
           "on all nodes";
  return lun->stands_by() ? "the path is in standby" : "";
}

void look_at_the_idle(scsi::PathBoard& board) {
  uint32_t number = 0;
  for (const auto& path : board.look_around()) board.report(path.text(), wrong_with(path, ++number, board));
}

}  // namespace

struct PathWatch::State {
  std::mutex mutex;
  SteadyCondition wake;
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
