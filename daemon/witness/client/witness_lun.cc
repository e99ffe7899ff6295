#include "witness/client/witness_lun.h"

#include "base/time/clock.h"
#include "base/witness_name.h"
#include "witness/client/connection.h"

namespace holdfast::witness {
namespace {

using scsi::ReservationType;

class WitnessLun final : public scsi::Lun {
 public:
  WitnessLun(NodeConfig config, std::shared_ptr<const Peers> peers)
      : config_(std::move(config)), peers_(std::move(peers)) {}

  Status open(Duration limit) override {
    close();
    // A repeat with the same timeout would only add more handshakes to a busy witness.
    const Instant begun = uptime_now(),
                  deadline = begun + (is_slow_ ? std::max(limit, slow_login_timeout) : limit);
    auto connection = Connection::open(config_, *peers_, config_.quorum.device, deadline);
    const auto reply =
        connection.and_then([&](Connection& c) { return c.call(request_of(Request::OPEN), deadline); });
    is_slow_ = reply ? uptime_now() - begun > limit / 2 : reply.error().code == ErrorCode::timeout;
    if (!reply)
      return failure(reply.error().code == ErrorCode::not_found && reply.error().os_errno == 0
                         ? ErrorCode::not_found
                         : ErrorCode::unreachable,
                     reply.error());
    connection_ = std::move(*connection);
    size_bytes_ = reply->size_bytes();
    has_sparse_reads_ = reply->has_sparse_reads();
    return {};
  }
  void close() override { connection_.reset(); }
  bool is_open() const override { return connection_.has_value(); }
  uint64_t size_bytes() const override { return size_bytes_; }
  ReservationKey holder() const { return holder_; }
  uint64_t open_count() const { return open_count_; }

  Result<scsi::Capabilities> capabilities(Duration) override {
    if (!connection_) return closed();
    scsi::Capabilities can;
    can.block_size = block_bytes;
    can.block_count = size_bytes_ / can.block_size;
    can.vendor = "Holdfast";
    can.product = "file witness";
    can.identities = {"witness." + pin_of(connection_->fingerprint())};
    can.persistent_reservations = can.preempt_and_abort = true;
    can.types_mask = 1 << static_cast<int>(ReservationType::write_exclusive);
    return can;
  }
  Status test_unit_ready(Duration limit) override { return command(Request::READ_KEYS, {}, {}, limit); }
  Status register_key(ReservationKey existing, ReservationKey wanted, Duration limit) override {
    return command(Request::REGISTER, existing, wanted, limit);
  }
  Status register_ignore(ReservationKey wanted, Duration limit) override {
    return command(Request::REGISTER_IGNORE, {}, wanted, limit);
  }
  Status reserve(ReservationKey own, ReservationType, Duration limit) override {
    return command(Request::RESERVE, own, {}, limit);
  }
  Status release(ReservationKey own, ReservationType, Duration limit) override {
    return command(Request::RELEASE, own, {}, limit);
  }
  Status clear(ReservationKey own, Duration limit) override {
    return command(Request::CLEAR, own, {}, limit);
  }
  Status preempt(ReservationKey own, ReservationKey victim, ReservationType, bool, Duration limit) override {
    return command(Request::PREEMPT, own, victim, limit);
  }
  Result<scsi::RegisteredKeys> read_keys(Duration limit) override {
    HOLDFAST_TRY(const auto reply, call(request_of(Request::READ_KEYS), uptime_now() + limit));
    scsi::RegisteredKeys registered;
    for (const uint64_t key : reply.keys()) registered.keys.push_back({key});
    return registered;
  }
  Result<scsi::Reservation> read_reservation(Duration limit) override {
    RETURN_IF_ERROR(test_unit_ready(limit));
    return scsi::Reservation{holder_,
                             holder_.is_none() ? ReservationType::none : ReservationType::write_exclusive};
  }
  Result<std::vector<scsi::FullStatusEntry>> read_full_status(Duration) override {
    return fail(ErrorCode::unsupported, "a file witness does not support the SCSI command READ FULL STATUS");
  }
  // The witness checks the reservation when it executes a write, so no write of an earlier holder is left to
  // abort.
  Status lun_reset(Duration) override { return connection_ ? Status() : closed(); }

  Status read(uint64_t offset, void* buffer, size_t size, Duration limit) override {
    const Instant deadline = uptime_now() + limit;
    Request request = request_of(has_sparse_reads_ ? Request::READ_SPARSE : Request::READ);
    for (size_t at = 0; at < size; at += transfer_bytes_max) {
      request.set_offset_bytes(offset + at);
      request.set_size_bytes(std::min(transfer_bytes_max, size - at));
      HOLDFAST_TRY(const auto reply, call(request, deadline));
      std::ranges::copy(reply.data(), static_cast<char*>(buffer) + at);
    }
    return {};
  }
  Status write(uint64_t offset, const void* buffer, size_t size, Duration limit) override {
    const Instant deadline = uptime_now() + limit;
    Request request = request_of(Request::WRITE);
    for (size_t at = 0; at < size; at += transfer_bytes_max) {
      request.set_offset_bytes(offset + at);
      request.set_data(static_cast<const char*>(buffer) + at, std::min(transfer_bytes_max, size - at));
      RETURN_IF_ERROR(call(request, deadline));
    }
    return {};
  }

 private:
  std::unexpected<Error> failure(ErrorCode code, Error cause) const {
    cause.code = code;
    return fail(fmt::format("Cannot use witness {}", config_.quorum.device), std::move(cause));
  }
  std::unexpected<Error> closed() const {
    return failure(ErrorCode::unreachable, {.message = "the session is closed"});
  }

  Result<Reply> call(const Request& request, Instant deadline) {
    if (connection_ && peers_->is_revoked(connection_->endorser())) close();
    if (!connection_) return closed();
    auto reply = connection_->call(request, deadline);
    if (reply && request.kind() == Request::READ_SPARSE)
      if (const Status restored = restore_zeros(&*reply); !restored) reply = fail(restored.error());
    if (reply && reply->data().size() != request.size_bytes())
      reply = fail(ErrorCode::corrupt, "the reply has the wrong size");
    if (reply) {
      holder_ = {reply->holder()};
      open_count_ = reply->open_count();
      return reply;
    }
    const ErrorCode code = reply.error().code;
    if (code == ErrorCode::conflict) return failure(code, reply.error());
    // A new session cures most errors, including a certificate from a replaced CA.
    close();
    return failure(code == ErrorCode::timeout ? code : ErrorCode::connection_lost, reply.error());
  }

  Status command(Request::Kind kind, ReservationKey key, ReservationKey other, Duration limit) {
    Request request = request_of(kind);
    request.set_key(key.value);
    request.set_other_key(other.value);
    RETURN_IF_ERROR(call(request, uptime_now() + limit));
    return {};
  }

  const NodeConfig config_;
  const std::shared_ptr<const Peers> peers_;
  uint64_t open_count_ = 0;
  std::optional<Connection> connection_;
  uint64_t size_bytes_ = 0;
  bool has_sparse_reads_ = false;
  ReservationKey holder_;
  bool is_slow_ = false;  // The last open was slow, or had connected and then timed out.
};

}  // namespace

Result<std::unique_ptr<scsi::Lun>> make_witness_lun(const NodeConfig& config,
                                                    std::shared_ptr<const Peers> peers) {
  if (node_of_witness(config.quorum.device).empty())
    RETURN_IF_ERROR(OutsideName::parse(config.quorum.device));
  return std::make_unique<WitnessLun>(config, std::move(peers));
}

uint64_t file_witness_bytes() {
  return data_bytes;
}

bool is_witness_lun(const scsi::Lun& lun) {
  return last_holder(lun).has_value();
}

std::optional<ReservationKey> last_holder(const scsi::Lun& lun) {
  const auto* witness = dynamic_cast<const WitnessLun*>(&lun);
  return witness != nullptr ? std::optional(witness->holder()) : std::nullopt;
}

uint64_t open_count(const scsi::Lun& lun) {
  const auto* witness = dynamic_cast<const WitnessLun*>(&lun);
  return witness != nullptr ? witness->open_count() : 0;
}

}  // namespace holdfast::witness
