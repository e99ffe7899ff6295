#include "simulation/transport.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace holdfast::sim {
namespace {

class Transport final : public scsi::Transport {
 public:
  Transport(Process& process, std::shared_ptr<Session> session, std::string signature, bool kernel_disk)
      : process_(process),
        session_(std::move(session)),
        signature_(std::move(signature)),
        kernel_disk_(kernel_disk) {}
  ~Transport() override { close(); }

  Status open(const scsi::Deadline& deadline) override {
    close();
    if (!(kernel_disk_ && session_->is_open()) && !login(deadline))
      return fail(ErrorCode::unreachable, "the target does not answer");
    open_ = true;
    return {};
  }
  void close() override {
    if (std::exchange(open_, false) && !kernel_disk_) session_->close();
  }
  // A kernel disk stays open whatever becomes of its session.
  bool is_open() const override { return open_ && (kernel_disk_ || session_->is_open()); }

  Result<scsi::Completion> execute(const scsi::Command& command, const scsi::Deadline& deadline) override {
    if (!is_open()) return fail(ErrorCode::unreachable, command.name + ": there is no session");
    if (deadline.passed()) return lost(command.name, ErrorCode::unreachable);
    if (!kernel_is_back(deadline)) return lost(command.name, ErrorCode::connection_lost);
    Request request;
    request.cdb = command.cdb;
    const auto* bytes = static_cast<const char*>(command.data);
    if (command.direction == scsi::Direction::in)
      request.room_bytes = command.size;
    else if (command.direction == scsi::Direction::out)
      request.data = std::make_shared<const std::string>(bytes, command.size);
    request.by = signature_;
    const Duration limit = deadline.left();
    const Reply reply =
        wait([&](Session::Done done) { session_->send(std::move(request), limit, std::move(done)); });
    if (!reply.answered)
      return lost(command.name, deadline.passed() ? ErrorCode::timeout : ErrorCode::connection_lost);
    scsi::Completion out{reply.answer.status, reply.answer.sense_key, reply.answer.sense_code, 0};
    if (command.direction == scsi::Direction::in) {
      out.transferred = reply.answer.copy_to(command.data, command.size);
    } else if (out.status == 0) {
      out.transferred = command.size;
    }
    return out;
  }
  Status lun_reset(const scsi::Deadline& deadline) override {
    if (!session_->target().lun.kind().has_reset)
      return fail(ErrorCode::unsupported, "the host adapter has no LUN reset");
    if (deadline.passed()) return fail(ErrorCode::timeout, "LOGICAL UNIT RESET: not sent");
    if (!kernel_is_back(deadline)) return lost("LOGICAL UNIT RESET", ErrorCode::connection_lost);
    const Reply reply = wait([&](Session::Done done) { session_->reset(deadline.left(), std::move(done)); });
    if (reply.answered) return {};
    if (session_->is_open()) return fail(ErrorCode::timeout, "LOGICAL UNIT RESET: not finished");
    return lost("LOGICAL UNIT RESET", ErrorCode::connection_lost);
  }

 private:
  // The kernel logs in again by itself. Commands wait for that, and then they are sent.
  bool kernel_is_back(const scsi::Deadline& deadline) {
    return !kernel_disk_ || (session_->is_open() && !session_->is_reset()) || login(deadline);
  }
  bool login(const scsi::Deadline& deadline) {
    return wait([&](Session::Done done) { session_->login(deadline.left(), std::move(done)); }).answered;
  }
  Reply wait(const std::function<void(Session::Done)>& begin) {
    auto reply = std::make_shared<Reply>();
    process_.wait_for([&](const Process::Wake& wake) {
      begin([reply, wake](Reply answer) {
        *reply = std::move(answer);
        wake();
      });
    });
    return std::move(*reply);
  }
  std::unexpected<Error> lost(const std::string& command, ErrorCode code) {
    close();
    return fail(code, command + ": no answer");
  }

  Process& process_;
  const std::shared_ptr<Session> session_;
  const std::string signature_;
  const bool kernel_disk_;
  bool open_ = false;
};

}  // namespace

std::unique_ptr<scsi::Transport> make_transport(Process& process, std::shared_ptr<Session> session,
                                                std::string signature, bool kernel_disk) {
  return std::make_unique<Transport>(process, std::move(session), std::move(signature), kernel_disk);
}

}  // namespace holdfast::sim
