// iSCSI by libiscsi, with its convenience switched off: no reconnect, no replay, no name look-up, own
// millisecond timers. Whatever breaks the session destroys the context, because a broken one still accepts
// commands. docs/internals/protocols/reservations.md, "Session rules".
#include <iscsi/iscsi.h>
#include <iscsi/scsi-lowlevel.h>
#undef static_assert  // libiscsi 1.20 defines a macro that breaks the C++ headers.
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "iscsi/scsi/sense.h"
#include "iscsi/scsi/transport.h"
#include "iscsi/transports/single_pdu_reader.h"

namespace holdfast::scsi {
namespace {

// A dead peer must not keep unacknowledged bytes in the kernel for longer than a takeover may last.
constexpr int tcp_user_timeout_ms = 500;
constexpr int tcp_user_timeout_of_several_ms = 250;
// An answer that is late for this long is asked for: only bytes that nobody acknowledges tell TCP that the
// way is gone.
constexpr Duration ping_after = Duration::milliseconds(100);
// From portal to portal, as arrays spread their load.
constexpr int redirects_max = 4;
// libiscsi may ask for no events at all; look again soon instead of spinning.
constexpr long idle_poll_ns = 1'000'000;
constexpr const char* reset_name = "LOGICAL UNIT RESET";

// libiscsi writes to its socket without MSG_NOSIGNAL. The guard swallows the SIGPIPE of this thread, so that
// using this library does not dictate the signal handling of a program.
class SigpipeGuard {
 public:
  SigpipeGuard() {
    sigemptyset(&pipe_);
    sigaddset(&pipe_, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe_, &before_);
  }
  ~SigpipeGuard() {
    if (sigismember(&before_, SIGPIPE)) return;
    timespec zero{};
    sigtimedwait(&pipe_, nullptr, &zero);
    pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }
  SigpipeGuard(const SigpipeGuard&) = delete;
  SigpipeGuard& operator=(const SigpipeGuard&) = delete;

 private:
  sigset_t pipe_{};
  sigset_t before_{};
};

// Where a callback of libiscsi leaves its result. Lives until the callback came or the context is destroyed.
struct Pending {
  bool done = false;
  int status = 0;
  uint32_t response = 0;  // of a task management function
};

void on_done(iscsi_context*, int status, void*, void* pending) {
  auto* p = static_cast<Pending*>(pending);
  // A connect callback comes a second time when the connection ends: the first one counts.
  if (p->done) return;
  p->status = status;
  p->done = true;
}

void on_task_management(iscsi_context*, int status, void* response, void* pending) {
  auto* p = static_cast<Pending*>(pending);
  p->status = status;
  if (status == SCSI_STATUS_GOOD && response != nullptr) p->response = *static_cast<uint32_t*>(response);
  p->done = true;
}

// libiscsi verifies a CHAP response of the target, but also accepts a target that skips authentication. Only
// its log shows whether a response arrived, and the log function has no context argument.
constexpr int log_level_of_login_replies = 6;
thread_local bool target_sent_chap_response = false;
// libiscsi has no other access to this value either.
thread_local unsigned target_portal_group = 1;

void on_login_log(int, const char* message) {
  if (std::string_view(message).starts_with("TargetLoginReply: CHAP_R=")) target_sent_chap_response = true;
  constexpr std::string_view group = "TargetLoginReply: TargetPortalGroupTag=";
  if (std::string_view(message).starts_with(group))
    target_portal_group = static_cast<unsigned>(std::strtoul(message + group.size(), nullptr, 10));
}

struct TaskDeleter {
  void operator()(scsi_task* task) const { scsi_free_scsi_task(task); }
};

class IscsiTransport : public Transport {
 public:
  explicit IscsiTransport(Attachment attachment)
      : attachment_(std::move(attachment)), name_(attachment_.text()) {}
  ~IscsiTransport() override { close(); }

  Status open(const Deadline& deadline) override;
  void close() override;
  bool is_open() const override { return context_ != nullptr && logged_in_; }
  Result<Completion> execute(const Command& command, const Deadline& deadline) override;
  Status lun_reset(const Deadline& deadline) override;
  // Returns true if the target pings the open session, and then ends it before the deadline.
  bool is_ended_for_silence(const Deadline& deadline);

 private:
  enum class Wait : uint8_t { done, timeout, broken };
  // Serves the socket until `pending` is done, the deadline passes or the session breaks. `write` is the
  // pending task if it sends data.
  Wait wait(const Pending& pending, const Deadline& deadline, const scsi_task* write = nullptr);
  Status await_reset(const Deadline& deadline);
  Status configure();
  Status connect(const std::string& portal, const Deadline& deadline);
  // Ok: the portal where the target wants to be asked instead; empty: logged in.
  Result<std::string> log_in(const std::string& portal, const Deadline& deadline);
  Result<std::string> redirected();
  Status learn_address(const Deadline& deadline);
  std::unexpected<Error> login_refused();
  std::unexpected<Error> target_not_authentic();
  // Closes, and says how the command ended.
  std::unexpected<Error> lost(Wait outcome, const std::string& what);

  const Attachment attachment_;
  const std::string name_;
  iscsi_context* context_ = nullptr;
  bool logged_in_ = false;
  int address_ = 0;  // how the target wants the LUN to be called
  // Outlives the context: the connect callback may come again when the connection ends.
  Pending connected_;
  SinglePduReader reader_;
  // The answer to a reset may arrive after its timeout, during a later call.
  std::optional<Pending> reset_;
  bool is_reset_outdated_ = false;  // a command that changes the LUN was sent after `reset_`
};

void IscsiTransport::close() {
  logged_in_ = false;
  if (context_ == nullptr) return;
  SigpipeGuard guard;
  iscsi_destroy_context(
      context_);  // calls back what is pending as cancelled, closes the socket, sends nothing
  context_ = nullptr;
  reset_.reset();
}

IscsiTransport::Wait IscsiTransport::wait(const Pending& pending, const Deadline& deadline,
                                          const scsi_task* write) {
  const Deadline time_limit(ping_after);
  bool pings = attachment_.is_one_of_several && logged_in_;
  while (!pending.done) {
    if (deadline.passed()) return Wait::timeout;
    if (pings && time_limit.passed()) {
      pings = false;
      iscsi_nop_out_async(
          context_, [](iscsi_context*, int, void*, void*) {}, nullptr, 0, nullptr);
    }
    pollfd p{iscsi_get_fd(context_), static_cast<short>(iscsi_which_events(context_)), 0};
    if (p.fd < 0) return Wait::broken;
    if (write != nullptr && (p.events & POLLOUT) != 0) p.events = POLLOUT;  // see single_pdu_reader.h
    timespec limit =
        pings && time_limit.left() < deadline.left() ? time_limit.left_timespec() : deadline.left_timespec();
    bool idle = p.events == 0;
    if (idle && (limit.tv_sec > 0 || limit.tv_nsec > idle_poll_ns)) limit = {0, idle_poll_ns};
    int ready = ppoll(&p, 1, &limit, nullptr);
    if (ready < 0 && errno != EINTR) return Wait::broken;
    if (ready <= 0) continue;
    // An answer that arrived before the hang-up still counts, and libiscsi would drop it on seeing POLLHUP.
    int events = (p.revents & POLLIN) != 0 ? p.revents & (POLLIN | POLLOUT) : p.revents;
    const auto serve = [&] { return iscsi_service(context_, events) >= 0; };
    const bool is_served =
        write != nullptr && events == POLLIN ? reader_.serve(p.fd, write->itt, serve) : serve();
    if (!is_served && !pending.done) return Wait::broken;
    if (idle && (p.revents & (POLLHUP | POLLERR)) != 0 && !pending.done) return Wait::broken;
  }
  return Wait::done;
}

std::unexpected<Error> IscsiTransport::lost(Wait outcome, const std::string& what) {
  close();
  if (outcome == Wait::timeout)
    return fail(ErrorCode::timeout,
                fmt::format("{} on LUN {} got no answer in time; it may have been executed", what, name_), 0,
                "Check the network path to the storage");
  return fail(ErrorCode::connection_lost,
              fmt::format("The connection to LUN {} broke during {}; it may have been executed", name_, what),
              0, "Check the network path to the storage");
}

Status IscsiTransport::configure() {
  context_ = iscsi_create_context(attachment_.initiator_name.c_str());
  if (context_ == nullptr)
    return fail(ErrorCode::internal, fmt::format("libiscsi cannot create a context for LUN {}", name_));
  iscsi_set_noautoreconnect(context_, 1);
  iscsi_set_reconnect_max_retries(context_, 0);
  iscsi_set_tcp_user_timeout(
      context_, attachment_.is_one_of_several ? tcp_user_timeout_of_several_ms : tcp_user_timeout_ms);
  iscsi_set_timeout(context_, 0);  // counts whole seconds; wait() has its own clock
  iscsi_set_session_type(context_, ISCSI_SESSION_NORMAL);
  // LIO's 3 s timer for missing data does not cover data inside the command's own PDU. A node that failed in
  // the middle of that PDU would block every reset of the LUN until the target's ping times out.
  iscsi_set_immediate_data(context_, ISCSI_IMMEDIATE_DATA_NO);
  iscsi_set_header_digest(context_, ISCSI_HEADER_DIGEST_NONE_CRC32C);
  iscsi_set_targetname(context_, attachment_.target.c_str());
  // The "random" ISID format, with a value that never changes: the registration belongs to it.
  iscsi_set_isid_random(context_, 0x480000 | (attachment_.isid_qualifier >> 16),
                        attachment_.isid_qualifier & 0xffff);
  if (!attachment_.user.empty())
    iscsi_set_initiator_username_pwd(context_, attachment_.user.c_str(), attachment_.password.c_str());
  if (!attachment_.target_user.empty())
    iscsi_set_target_username_pwd(context_, attachment_.target_user.c_str(),
                                  attachment_.target_password.c_str());
  target_sent_chap_response = false;
  iscsi_set_log_fn(context_, on_login_log);
  iscsi_set_log_level(context_, log_level_of_login_replies);
  return {};
}

std::unexpected<Error> IscsiTransport::target_not_authentic() {
  close();
  return fail(ErrorCode::permission,
              fmt::format("Cannot log in to LUN {}: the target failed mutual CHAP authentication", name_), 0,
              "Check target_user and target_password against the outgoing account of the target");
}

std::unexpected<Error> IscsiTransport::login_refused() {
  std::string why = iscsi_get_error(context_);
  while (!why.empty() && (why.back() == '\n' || why.back() == '.')) why.pop_back();
  close();
  std::string message = fmt::format("The iSCSI target of LUN {} refused the login: {}", name_,
                                    why.empty() ? "no reason was given" : why);
  if (!attachment_.target_user.empty() && why.find("CHAP") != std::string::npos)
    return target_not_authentic();
  // libiscsi prints the status class and detail of the login response in parentheses (RFC 7143, 11.13.5).
  if (why.find("(513)") != std::string::npos || why.find("(514)") != std::string::npos)
    return fail(ErrorCode::permission, message, 0,
                fmt::format("Check the CHAP user and password, and that the target allows the initiator {}",
                            attachment_.initiator_name));
  if (why.find("(515)") != std::string::npos)
    return fail(ErrorCode::not_found, message, 0, "Check the target name");
  return fail(ErrorCode::unreachable, message);
}

Status IscsiTransport::connect(const std::string& portal, const Deadline& deadline) {
  connected_ = {};
  if (iscsi_connect_async(context_, portal.c_str(), on_done, &connected_) == 0 &&
      wait(connected_, deadline) == Wait::done && connected_.status == SCSI_STATUS_GOOD)
    return {};
  close();
  return fail(ErrorCode::unreachable,
              fmt::format("The iSCSI portal {} of LUN {} does not answer", portal, name_));
}

// "ADDRESS:PORT,GROUP" (RFC 7143, 13.8). Only numbers: a name look-up would block.
Result<std::string> IscsiTransport::redirected() {
  std::string portal = iscsi_get_target_address(context_);
  close();
  portal = portal.substr(0, portal.find(','));
  const auto there = Attachment::parse("iscsi://" + portal + "/" + attachment_.target + "/0");
  if (there) return portal;
  return fail(ErrorCode::unreachable,
              fmt::format("The iSCSI target of LUN {} redirects to '{}', which is not a numeric address",
                          name_, portal),
              0, "Configure the array to announce numeric portal addresses");
}

Result<std::string> IscsiTransport::log_in(const std::string& portal, const Deadline& deadline) {
  RETURN_IF_ERROR(configure());
  RETURN_IF_ERROR(connect(portal, deadline));
  Pending login;
  Wait outcome = Wait::broken;
  if (iscsi_login_async(context_, on_done, &login) == 0) outcome = wait(login, deadline);
  if (outcome == Wait::done && login.status == SCSI_STATUS_GOOD) {
    iscsi_set_log_level(context_, 0);
    if (!attachment_.target_user.empty() && !target_sent_chap_response) return target_not_authentic();
    logged_in_ = true;
    return std::string();
  }
  if (outcome == Wait::done && login.status == SCSI_STATUS_REDIRECT) return redirected();
  if (outcome == Wait::timeout) {
    close();
    return fail(ErrorCode::unreachable,
                fmt::format("The iSCSI target of LUN {} does not answer the login in time", name_));
  }
  return login_refused();
}

// From LUN 256 on there are two ways to write a number down (SAM-5, 4.7), and targets insist on their own.
Status IscsiTransport::learn_address(const Deadline& deadline) {
  constexpr uint16_t one_byte_max = 255, flat = 0x4000;
  address_ = attachment_.lun;
  if (attachment_.lun <= one_byte_max) return {};
  address_ = flat | attachment_.lun;
  std::vector<uint8_t> list(16 * 1024);
  Command ask;
  ask.name = "REPORT LUNS";
  ask.cdb[0] = 0xa0;
  put_be(&ask.cdb[6], list.size(), 4);
  ask.cdb_size = 12;
  ask.direction = Direction::in;
  ask.data = list.data();
  ask.size = list.size();
  const int wanted = std::exchange(address_, 0);  // LUN 0 knows
  auto told = execute(ask, deadline);
  if (told && is_unit_attention(*told)) told = execute(ask, deadline);
  if (!told) return fail(told.error());
  address_ = wanted;
  for (size_t at = 8; at + 8 <= told->transferred; at += 8) {
    const auto entry = static_cast<uint16_t>(get_be(&list[at], 2));
    if ((entry & 0x3fff) == attachment_.lun) address_ = entry;
  }
  return {};
}

Status IscsiTransport::open(const Deadline& deadline) {
  close();
  // A default name would make two nodes one initiator, and their registrations one registration.
  if (attachment_.initiator_name.empty())
    return fail(ErrorCode::invalid_argument, fmt::format("No iSCSI initiator name is set for LUN {}", name_),
                0, "Set initiator_name in the [quorum] section of /etc/holdfast/holdfast.toml");
  SigpipeGuard guard;
  std::string portal = attachment_.portal();
  for (int redirects = 0; !portal.empty(); ++redirects) {
    if (redirects > redirects_max)
      return fail(ErrorCode::unreachable,
                  fmt::format("The iSCSI target of LUN {} redirects the login in a loop", name_), 0,
                  "Check the portal addresses on the array");
    HOLDFAST_TRY(portal, log_in(portal, deadline));
  }
  return learn_address(deadline);
}

Result<Completion> IscsiTransport::execute(const Command& command, const Deadline& deadline) {
  if (!is_open())
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to LUN {}", name_), 0,
                "Check the network path to the storage");
  int direction = command.direction == Direction::in    ? SCSI_XFER_READ
                  : command.direction == Direction::out ? SCSI_XFER_WRITE
                                                        : SCSI_XFER_NONE;
  if (command.direction != Direction::in && !command.changes_nothing) is_reset_outdated_ = true;
  auto cdb = command.cdb;
  SigpipeGuard guard;
  Pending pending;
  std::unique_ptr<scsi_task, TaskDeleter> task(scsi_create_task(
      static_cast<int>(command.cdb_size), cdb.data(), direction, static_cast<int>(command.size)));
  if (!task) return fail(ErrorCode::internal, fmt::format("libiscsi cannot create a task for LUN {}", name_));
  // The task reads and writes the caller's memory, no copy. lost() destroys the context before that memory
  // goes.
  auto* bytes = static_cast<uint8_t*>(command.data);
  int size = static_cast<int>(command.size);
  if (command.direction == Direction::in) scsi_task_add_data_in_buffer(task.get(), size, bytes);
  if (command.direction == Direction::out) scsi_task_add_data_out_buffer(task.get(), size, bytes);
  if (iscsi_scsi_command_async(context_, address_, task.get(), on_done, nullptr, &pending) != 0)
    return lost(Wait::broken, command.name);
  const scsi_task* write = command.direction == Direction::out ? task.get() : nullptr;
  if (Wait outcome = wait(pending, deadline, write); outcome != Wait::done)
    return lost(outcome, command.name);
  // Beyond the SAM byte are libiscsi's own: cancelled, error, timeout. All of them mean that there was no
  // answer.
  if (pending.status < 0 || pending.status > 0xff) return lost(Wait::broken, command.name);

  Completion out;
  out.status = static_cast<uint8_t>(pending.status);
  out.sense_key = static_cast<uint8_t>(task->sense.key);
  out.sense_code = static_cast<uint16_t>(task->sense.ascq);
  out.transferred = command.size;
  if (task->residual_status == SCSI_RESIDUAL_UNDERFLOW)
    out.transferred -= task->residual < command.size ? task->residual : command.size;
  return out;
}

// Never sends a reset beside a pending reset. A target may refuse the second, or answer it while the first
// still waits for a write.
Status IscsiTransport::lun_reset(const Deadline& deadline) {
  if (!is_open())
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to LUN {}", name_), 0,
                "Check the network path to the storage");
  SigpipeGuard guard;
  if (reset_) {
    Status earlier = await_reset(deadline);
    if (!earlier || !is_reset_outdated_) return earlier;
  }
  if (deadline.passed())
    return fail(ErrorCode::timeout, fmt::format("No time is left to reset LUN {}", name_));
  is_reset_outdated_ = false;
  if (iscsi_task_mgmt_lun_reset_async(context_, static_cast<uint32_t>(address_), on_task_management,
                                      &reset_.emplace()) != 0)
    return lost(Wait::broken, reset_name);
  return await_reset(deadline);
}

Status IscsiTransport::await_reset(const Deadline& deadline) {
  const Wait outcome = wait(*reset_, deadline);
  if (outcome == Wait::timeout)
    return fail(ErrorCode::timeout, fmt::format("The reset of LUN {} has not finished", name_));
  if (outcome != Wait::done || reset_->status != SCSI_STATUS_GOOD) return lost(Wait::broken, reset_name);
  const uint32_t response = std::exchange(reset_, std::nullopt)->response;
  if (response == ISCSI_TMR_FUNC_COMPLETE) return {};
  return fail(ErrorCode::unsupported,
              fmt::format("{} on LUN {} was refused with response {}", reset_name, name_, response), 0,
              "Test the storage with: holdfast disk probe DEVICE");
}

bool IscsiTransport::is_ended_for_silence(const Deadline& deadline) {
  pollfd hangup{iscsi_get_fd(context_), POLLRDHUP, 0};
  while (!deadline.passed()) {
    const timespec limit = deadline.left_timespec();
    if (ppoll(&hangup, 1, &limit, nullptr) <= 0) continue;
    char ping = 0;
    return recv(hangup.fd, &ping, 1, MSG_PEEK | MSG_DONTWAIT) == 1;
  }
  return false;
}

}  // namespace

Result<SilentSession> stay_silent(const Attachment& attachment, Duration login_limit, Duration limit) {
  Attachment without_lun = attachment;
  without_lun.lun = 0;  // open() asks for the address of a high LUN
  IscsiTransport transport(without_lun);
  RETURN_IF_ERROR(transport.open(Deadline(login_limit)));
  return SilentSession{transport.is_ended_for_silence(Deadline(limit)), target_portal_group};
}

std::unique_ptr<Transport> make_iscsi_transport(const Attachment& attachment) {
  return std::make_unique<IscsiTransport>(attachment);
}

}  // namespace holdfast::scsi
