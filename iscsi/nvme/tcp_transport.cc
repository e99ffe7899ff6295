// A controller of this process's own, over TCP. Unlike the kernel's controllers, it can choose its host id,
// and it never reconnects or repeats a command.
#include <pthread.h>

#include <atomic>
#include <mutex>
#include <optional>
#include <random>
#include <thread>

#include "base/bytes.h"
#include "base/threads/steady_condition.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/decode.h"
#include "iscsi/nvme/tcp_queue.h"

namespace holdfast::nvme {
namespace {

constexpr Duration keep_alive_time = Duration::seconds(2), keep_alive_interval = Duration::milliseconds(400);
constexpr uint32_t fabrics_property_set = 0, fabrics_connect = 1, fabrics_property_get = 4;

std::string new_host_id() {
  std::random_device random;
  std::array<uint8_t, 16> bytes{};
  for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(random());
  bytes[6] = (bytes[6] & 0x0f) | 0x40;  // a UUID of version 4
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return uuid_text(bytes.data());
}

class TcpTransport : public Transport {
 public:
  TcpTransport(scsi::Attachment attachment, std::function<void()> before_write_data)
      : attachment_(std::move(attachment)), before_write_data_(std::move(before_write_data)) {}
  ~TcpTransport() override { close(); }

  Result<Connection> open(const Deadline& deadline) override {
    close();
    const std::string& given = attachment_.nvme.host_id;
    host_id_ = given.empty() ? new_host_id() : given;
    if (Status connected = connect(deadline); !connected) {
      close();
      return fail("Cannot connect to " + attachment_.text(), std::move(connected.error()));
    }
    open_ = true;
    keep_alive_thread_ = std::thread([this] { send_keep_alives(); });
    return Connection{attachment_.nvme.namespace_id, host_id_, given.empty(), "tcp", ""};
  }

  void close() override {
    if (keep_alive_thread_.joinable()) {
      admin_->interrupt();
      std::unique_lock lock(admin_mutex_);
      open_ = false;
      lock.unlock();
      closing_.notify_all();
      keep_alive_thread_.join();
    }
    io_.reset();
    admin_.reset();
  }
  bool is_open() const override { return open_; }

  Result<Completion> execute(const Command& command, const Deadline& deadline) override {
    auto done = run_on_its_queue(command, deadline);
    if (done) return done;
    close();
    return fail(fmt::format("Cannot send {} to {}", command.name, attachment_.text()),
                std::move(done.error()));
  }

 private:
  Result<Completion> run_on_its_queue(const Command& command, const Deadline& deadline) {
    if (!open_) return fail(ErrorCode::unreachable, "the connection is closed");
    if (command.admin) {
      const std::lock_guard lock(admin_mutex_);
      return admin_->execute(command, true, deadline);
    }
    if (command.opcode == opcode::write && before_write_data_)
      return io_->execute(command, false, deadline, before_write_data_);
    return io_->execute(command, command.size <= capsule_data_bytes_, deadline);
  }

  Result<uint64_t> run(TcpQueue& queue, const Command& command, const Deadline& deadline) {
    HOLDFAST_TRY(const Completion done, queue.execute(command, true, deadline));
    RETURN_IF_ERROR(check_status(done.status, command.name, "the target"));
    return done.result;
  }

  // Returns the controller id.
  Result<uint16_t> connect_queue(std::optional<TcpQueue>& queue, Descriptor socket, uint16_t queue_id,
                                 uint16_t controller, const Deadline& deadline) {
    constexpr uint32_t entries = 31;  // zero-based; the smallest admin queue
    constexpr size_t name_bytes_max = 223;
    RETURN_IF_ERROR(queue.emplace(std::move(socket)).start(deadline));
    std::string data(1024, '\0');
    HOLDFAST_TRY(const std::string host_id, uuid_bytes(host_id_));
    host_id.copy(data.data(), host_id.size());
    put_le(as_u8(data) + 16, controller, 2);
    attachment_.target.copy(data.data() + 256, name_bytes_max);
    attachment_.nvme.host_nqn.copy(data.data() + 512, name_bytes_max);
    const auto keep_alive_ms = static_cast<uint32_t>(queue_id == 0 ? keep_alive_time.ms() : 0);
    const Command connect{"Connect",
                          true,
                          opcode::fabrics,
                          fabrics_connect,
                          {uint32_t{queue_id} << 16, queue_id == 0 ? entries : 1, keep_alive_ms},
                          data.data(),
                          static_cast<uint32_t>(data.size())};
    HOLDFAST_TRY(const Completion done, queue->execute(connect, true, deadline));
    // Targets give this status for a host id that does not belong to the host NQN.
    constexpr uint16_t invalid_parameters = 0x182;
    RETURN_IF_ERROR(check_status(done.status == invalid_parameters ? status_invalid_host : done.status,
                                 connect.name, "the target"));
    const uint64_t result = done.result;
    if ((result >> 16 & 0xffff) != 0)
      return fail(ErrorCode::unsupported,
                  "the target requires authentication, which only the kernel provides");
    return static_cast<uint16_t>(result);
  }

  Status enable_controller(const Deadline& deadline) {
    constexpr uint32_t configuration = 0x14, status = 0x1c;
    constexpr uint32_t enable = 0x460001;  // with queue entries of 64 and 16 bytes
    RETURN_IF_ERROR(run(
        *admin_, {"Property Set", true, opcode::fabrics, fabrics_property_set, {0, configuration, enable}},
        deadline));
    while (true) {
      HOLDFAST_TRY(
          const uint64_t state,
          run(*admin_, {"Property Get", true, opcode::fabrics, fabrics_property_get, {0, status}}, deadline));
      if ((state & 1) != 0) return {};
      sleep_for(Duration::milliseconds(1));
    }
  }

  Status connect(const Deadline& dial_deadline) {
    constexpr uint16_t any_controller = 0xffff;
    constexpr uint32_t feature_queues = 0x07, feature_keep_alive = 0x0f;
    HOLDFAST_TRY(Descriptor socket, dial(attachment_, dial_deadline));
    const Deadline deadline(std::max(dial_deadline.left(), controller_start_max));
    HOLDFAST_TRY(const uint16_t controller,
                 connect_queue(admin_, std::move(socket), 0, any_controller, deadline));
    RETURN_IF_ERROR(enable_controller(deadline));
    // The target may round the keep-alive time up.
    HOLDFAST_TRY(
        const uint64_t granted_ms,
        run(*admin_, {"Get Features", true, opcode::get_features, 0, {feature_keep_alive}}, deadline));
    if (auto bounded = disk::check_keep_alive(Duration::milliseconds(granted_ms & UINT32_MAX), "the target");
        !bounded)
      return fail(ErrorCode::unsupported, std::move(bounded.error().message));
    std::string page(identify_bytes, '\0');
    RETURN_IF_ERROR(run(*admin_, identify_command(Identify::controller, 0, page), deadline));
    capsule_data_bytes_ = decode_capsule_data_bytes(page);
    RETURN_IF_ERROR(
        run(*admin_, {"Set Features", true, opcode::set_features, 0, {feature_queues}}, deadline));
    HOLDFAST_TRY(socket, dial(attachment_, deadline));
    return connect_queue(io_, std::move(socket), 1, controller, deadline).transform([](uint16_t) {});
  }

  // An unanswered keep-alive is also how a silent path is detected while a command waits.
  void send_keep_alives() {
    pthread_setname_np(pthread_self(), "nvme-keep-alive");
    std::unique_lock lock(admin_mutex_);
    while (!closing_.wait_for(lock, keep_alive_interval, [this] { return !open_; })) {
      if (run(*admin_, {"Keep Alive", true, opcode::keep_alive}, Deadline(keep_alive_time))) continue;
      open_ = false;
      io_->interrupt();
    }
  }

  const scsi::Attachment attachment_;
  const std::function<void()> before_write_data_;
  std::string host_id_;
  size_t capsule_data_bytes_ = 0;
  std::optional<TcpQueue> admin_, io_;  // created and destroyed while the thread does not run
  std::atomic<bool> open_ = false;
  std::mutex admin_mutex_;  // one command at a time on admin_
  SteadyCondition closing_;
  std::thread keep_alive_thread_;
};

}  // namespace

std::unique_ptr<Transport> make_tcp_transport(scsi::Attachment attachment,
                                              std::function<void()> before_write_data) {
  return std::make_unique<TcpTransport>(std::move(attachment), std::move(before_write_data));
}

}  // namespace holdfast::nvme
