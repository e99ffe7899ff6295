#include "iscsi/transports/kernel_reset.h"

#include <fcntl.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <future>
#include <thread>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/strings.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/iscsi_session.h"
#include "iscsi/scsi/deadline.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {
namespace {

// From the kernel's scsi/sg.h; the header of the C library is older.
constexpr int reset_no_escalate = 0x100;
constexpr Duration turn_poll = Duration::milliseconds(5);
// A target answers an abandoned reset within this time, or never. LIO needs at most 120 s.
constexpr Duration late_answer_max = Duration::seconds(300);
// A refusal counts as a missing reset only if it repeats.
constexpr int refusals_max = 4;
constexpr Duration refusal_pause = Duration::milliseconds(100);

// The turn file of a SCSI host. Its locks end with the process. Its size is the number of abandoned resets,
// so it needs no free space.
class Turn {
 public:
  static Result<Turn> take(const KernelReset::Options& options, Duration limit) {
    std::error_code ignored;  // open() reports it
    std::filesystem::create_directories(std::filesystem::path(options.turn_file).parent_path(), ignored);
    Turn turn(Descriptor(::open(options.turn_file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)));
    if (turn.file_.get() < 0 || (options.goes_first && !turn.lock(priority_byte, F_RDLCK))) {
      const int error = errno;
      return fail(error == EACCES ? ErrorCode::permission : ErrorCode::io,
                  fmt::format("Cannot reset device {}: cannot lock {}", options.device, options.turn_file),
                  error, "Run the command as root, and check the directory with: df -i /run");
    }
    for (const Deadline deadline(limit); !deadline.passed(); sleep_for(turn_poll))
      if ((options.goes_first || !turn.is_locked(priority_byte)) && turn.lock(turn_byte, F_WRLCK))
        return turn;
    return fail(
        ErrorCode::busy,
        fmt::format("Cannot reset device {}: another disk of its adapter is being reset", options.device), 0,
        "Try again in a few seconds");
  }

  struct Abandoned {
    int64_t count = 0;
    time_t last_at = 0;
  };

  Result<Abandoned> read() const {
    struct stat about {};
    if (fstat(file_.get(), &about) != 0) return fail(ErrorCode::io, "Cannot count the LUN resets", errno);
    const bool is_expired = Duration::seconds(time(nullptr) - about.st_mtime) > late_answer_max;
    return Abandoned{is_expired ? 0 : about.st_size, about.st_mtime};
  }

  Status write(const Abandoned& abandoned) const {
    const timespec times[] = {{abandoned.last_at, 0}, {abandoned.last_at, 0}};
    if (ftruncate(file_.get(), abandoned.count) != 0 || futimens(file_.get(), times) != 0)
      return fail(ErrorCode::io, "Cannot count the LUN resets", errno);
    return {};
  }

 private:
  static constexpr off_t turn_byte = 0, priority_byte = 1;

  explicit Turn(Descriptor file) : file_(std::move(file)) {}

  bool lock(off_t byte, short type) const {
    struct flock range {};
    range.l_type = type;
    range.l_start = byte;
    range.l_len = 1;
    return fcntl(file_.get(), F_OFD_SETLK, &range) == 0;
  }

  bool is_locked(off_t byte) const {
    struct flock range {};
    range.l_type = F_WRLCK;
    range.l_start = byte;
    range.l_len = 1;
    return fcntl(file_.get(), F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
  }

  Descriptor file_;
};

}  // namespace

// Any signal makes Linux' iSCSI initiator report a failed reset, and io_uring interrupts each thread that has
// used a ring. So a new thread sends the reset, and accepts only the signal that ends the wait.
int send_kernel_reset(int fd, Duration limit) {
  struct sigaction ignore {};
  ignore.sa_handler = [](int) {};
  ignore.sa_flags = SA_RESTART;
  if (sigaction(SIGURG, &ignore, nullptr) != 0) return errno;
  std::packaged_task<int()> reset([fd] {
    sigset_t blocked;
    sigfillset(&blocked);
    sigdelset(&blocked, SIGURG);
    pthread_sigmask(SIG_SETMASK, &blocked, nullptr);
    // A reset of the target or of the bus would hit other LUNs.
    int what = SG_SCSI_RESET_DEVICE | reset_no_escalate;
    return ioctl(fd, SG_SCSI_RESET, &what) == 0 ? 0 : errno;
  });
  auto result = reset.get_future();
  std::thread sender(std::move(reset));
  bool interrupted = false;
  for (Duration wait = limit; result.wait_for(std::chrono::nanoseconds(wait.ns)) != std::future_status::ready;
       wait = turn_poll) {
    interrupted = true;
    pthread_kill(sender.native_handle(), SIGURG);
  }
  sender.join();
  const int error = result.get();
  return interrupted && error != 0 ? ETIMEDOUT : error;
}

bool is_on_linux_target(const std::string& device) {
  Capabilities known;
  known.vendor = disk::attribute(disk::block_folder(device) + "/device/vendor");
  known.identities = {disk::identity_of("/sys", base_name(device))};
  return known.is_named_linux_target();
}

bool is_on_linux_iscsi_target(const std::string& device) {
  return is_on_linux_target(device) && disk::iscsi_session(device).has_value();
}

bool is_driver_without_reset(const std::string& driver) {
  return driver.starts_with("storvsc") || driver == "megaraid_sas";
}

KernelReset::Support KernelReset::support() const {
  return access(options_.success_file.c_str(), F_OK) == 0 ? Support::certain : options_.support;
}

// Linux' iSCSI initiator takes any answer for the answer to the current reset, including the late answer to
// an abandoned reset of another disk. A reset has therefore finished only when this disk has more answers
// than such resets could explain.
Status KernelReset::run(Duration limit) {
  if (limit.ns == 0) return explain(ETIMEDOUT);
  HOLDFAST_TRY(const Turn turn, Turn::take(options_, limit));
  HOLDFAST_TRY(const Turn::Abandoned abandoned, turn.read());
  const Deadline deadline(limit);
  for (int refusals = 0;;) {
    RETURN_IF_ERROR(turn.write({abandoned.count + 1, time(nullptr)}));  // in case this process is killed
    const int error = options_.send(deadline.left());
    if (error == 0 || error == ETIMEDOUT) ++credit_;
    if (error == ETIMEDOUT) return explain(error);
    RETURN_IF_ERROR(turn.write(abandoned));
    if (error == 0 && credit_ > abandoned.count) {
      credit_ = 0;
      const Descriptor created(::open(options_.success_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
      return created.get() < 0 ? Status(file_error("create", options_.success_file)) : Status{};
    }
    const bool may_collide = error == EIO && support() == Support::unknown;
    if (may_collide && abandoned.count > 0) return explain(EAGAIN);
    if (may_collide && ++refusals < refusals_max)
      sleep_for(refusal_pause);
    else if (error != 0)
      return explain(error);
    // An abandoned reset would cancel the progress of this turn.
    if (deadline.left() < limit / 2 && error == 0) return explain(EAGAIN);
  }
}

Status KernelReset::explain(int error) const {
  const std::string& device = options_.device;
  if (error == ETIMEDOUT)
    return fail(ErrorCode::timeout, fmt::format("The reset of device {} has not finished", device));
  if (error == EACCES || error == EPERM)
    return fail(ErrorCode::permission, fmt::format("Device {} may not be reset by this process", device),
                error, "Run the command as root");
  if (error == EAGAIN || error == EBUSY || support() == Support::certain)
    return fail(ErrorCode::busy, fmt::format("Cannot reset device {}: its adapter is busy", device), error,
                "Try again in a few seconds");
  return fail(ErrorCode::unsupported, fmt::format("Device {} cannot be reset", device), error);
}

}  // namespace holdfast::scsi
