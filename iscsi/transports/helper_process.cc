#include "iscsi/transports/helper_process.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/io/frame.h"
#include "iscsi/scsi/deadline.h"
#include "iscsi/transports/helper_messages.h"
#include "iscsi/transports/helper_spawner.h"

namespace holdfast::scsi {
namespace {

// The helper keeps the deadline itself; waiting a little longer gets its report instead of ours.
constexpr Duration grace = Duration::milliseconds(20);
// A reset also waits for its turn, and the helper needs time to interrupt it.
constexpr Duration reset_grace = Duration::seconds(1);

struct Arguments {
  uint64_t n[4] = {};
  std::string_view data;  // of a write
};

class HelperLun : public Lun {
 public:
  explicit HelperLun(Attachment attachment) : attachment_(std::move(attachment)), name_(attachment_.text()) {}
  ~HelperLun() override { close(); }

  Status open(Duration limit) override;
  void close() override;
  bool is_open() const override { return open_; }
  uint64_t size_bytes() const override { return size_bytes_; }
  uint64_t unit_attention_count() const override { return unit_attentions_; }
  uint64_t reset_attention_count() const override { return reset_attentions_; }
  ResetRoute reset_route() const override { return reset_route_; }
  bool stands_by() const override { return stands_by_; }
  Result<uint64_t> measure(Duration limit) override {
    RETURN_IF_ERROR(order(HelperCall::measure, {}, limit));
    return size_bytes_;
  }

  Result<Capabilities> capabilities(Duration limit) override {
    HOLDFAST_TRY(std::string got, call(HelperCall::capabilities, {}, limit));
    FrameReader in(got);
    return get_capabilities(in);
  }
  Status test_unit_ready(Duration limit) override { return order(HelperCall::test_unit_ready, {}, limit); }
  Status register_key(ReservationKey existing, ReservationKey wanted, Duration limit) override {
    return order(HelperCall::register_key, {{existing.value, wanted.value}, {}}, limit);
  }
  Status register_ignore(ReservationKey wanted, Duration limit) override {
    return order(HelperCall::register_ignore, {{0, wanted.value}, {}}, limit);
  }
  Status reserve(ReservationKey own, ReservationType type, Duration limit) override {
    return order(HelperCall::reserve, {{own.value, 0, static_cast<uint64_t>(type)}, {}}, limit);
  }
  Status release(ReservationKey own, ReservationType type, Duration limit) override {
    return order(HelperCall::release, {{own.value, 0, static_cast<uint64_t>(type)}, {}}, limit);
  }
  Status clear(ReservationKey own, Duration limit) override {
    return order(HelperCall::clear, {{own.value}, {}}, limit);
  }
  Status preempt(ReservationKey own, ReservationKey victim, ReservationType type, bool abort,
                 Duration limit) override {
    return order(HelperCall::preempt, {{own.value, victim.value, static_cast<uint64_t>(type), abort}, {}},
                 limit);
  }
  Result<RegisteredKeys> read_keys(Duration limit) override;
  Result<Reservation> read_reservation(Duration limit) override;
  Result<std::vector<FullStatusEntry>> read_full_status(Duration limit) override;
  Status lun_reset(Duration limit) override { return order(HelperCall::lun_reset, {}, limit); }
  Status read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) override;
  Status write(uint64_t offset_bytes, const void* buffer, size_t size, Duration limit) override {
    return order(HelperCall::write, {{offset_bytes, size}, {static_cast<const char*>(buffer), size}}, limit);
  }

 private:
  Result<Deadline> start(Duration limit);
  Result<std::string> call(HelperCall what, const Arguments& arguments, Duration limit);
  Status order(HelperCall what, const Arguments& arguments, Duration limit) {
    HOLDFAST_TRY([[maybe_unused]] std::string nothing, call(what, arguments, limit));
    return {};
  }
  Result<std::string> exchange(const std::string& request, Instant deadline) {
    RETURN_IF_ERROR(send_frame(fd_, request, deadline));
    return receive_frame(fd_, deadline);
  }

  const Attachment attachment_;
  const std::string name_;
  int fd_ = -1;
  Descriptor helper_;  // its pidfd
  bool open_ = false;
  uint64_t size_bytes_ = 0;
  uint64_t unit_attentions_ = 0, reset_attentions_ = 0;
  ResetRoute reset_route_ = ResetRoute::unknown;
  bool stands_by_ = false;
};

// The limit counts from the order on: a first one may take longer than that to fork, and would each time.
Result<Deadline> HelperLun::start(Duration limit) {
  const auto not_started = [this](const Error& why) {
    return fail(ErrorCode::unreachable,
                fmt::format("Cannot start the helper process for LUN {}: {}", name_, why.text()));
  };
  HOLDFAST_TRY(auto ends, socket_pair());
  fd_ = ends.first.release();
  const Status ordered = order_helper(Descriptor(ends.second.release()).get());
  if (!ordered) return not_started(ordered.error());
  const Deadline deadline(limit);
  if (const auto came = receive_exactly(fd_, 1, now() + limit, &helper_); !came) {
    replace_helper_spawner();
    return not_started(came.error());
  }
  FrameWriter which;
  put(which, attachment_);
  if (!exchange(which.take(), now() + deadline.left()))
    return not_started({ErrorCode::timeout, 0, "the process does not answer", ""});
  return deadline;
}

void HelperLun::close() {
  open_ = false;
  if (fd_ >= 0) ::close(fd_);
  fd_ = -1;
  if (helper_.get() >= 0) kill_helper(std::exchange(helper_, Descriptor()));
}

Result<std::string> HelperLun::call(HelperCall what, const Arguments& arguments, Duration limit) {
  if (fd_ < 0 || (!open_ && what != HelperCall::open))
    return fail(ErrorCode::unreachable, fmt::format("This node is not connected to LUN {}", name_), 0,
                "Check the network path to the storage");
  FrameWriter request;
  request.number(static_cast<uint64_t>(what)).number(static_cast<uint64_t>(limit.ns));
  for (uint64_t value : arguments.n) request.number(value);
  request.text(arguments.data);
  const Duration wait = what == HelperCall::lun_reset ? limit * 2 + reset_grace : limit + grace;
  const auto reply = exchange(request.take(), now() + wait);
  if (!reply) {
    close();
    if (reply.error().code == ErrorCode::timeout)
      return fail(
          ErrorCode::timeout,
          fmt::format("A command to LUN {} hangs in the kernel, so its helper process was abandoned", name_),
          0, "Read the kernel log with: journalctl -k");
    return fail(ErrorCode::connection_lost, fmt::format("The helper process of LUN {} exited", name_), 0,
                "Holdfast starts a new helper. If this repeats, read: journalctl -k");
  }
  FrameReader in(*reply);
  bool ok = in.number() != 0;
  open_ = in.number() != 0;
  size_bytes_ = in.number();
  unit_attentions_ = in.number();
  stands_by_ = in.number() != 0;
  reset_attentions_ = in.number();
  reset_route_ = static_cast<ResetRoute>(in.number());
  if (!ok) return fail(get_error(in));
  return std::string(in.text());
}

Status HelperLun::open(Duration limit) {
  close();
  const Status done = start(limit).and_then(
      [this](const Deadline& deadline) { return order(HelperCall::open, {}, deadline.left()); });
  if (done) return {};
  Error error = done.error();
  close();
  if (error.uncertain()) error.code = ErrorCode::unreachable;  // opening changes nothing
  return fail(std::move(error));
}

Result<RegisteredKeys> HelperLun::read_keys(Duration limit) {
  HOLDFAST_TRY(std::string got, call(HelperCall::read_keys, {}, limit));
  FrameReader in(got);
  RegisteredKeys out;
  out.generation = static_cast<uint32_t>(in.number());
  for (uint64_t left = in.number(); left > 0 && in.good(); --left) out.keys.push_back({in.number()});
  return out;
}

Result<Reservation> HelperLun::read_reservation(Duration limit) {
  HOLDFAST_TRY(std::string got, call(HelperCall::read_reservation, {}, limit));
  FrameReader in(got);
  Reservation out;
  out.key = {in.number()};
  out.type = static_cast<ReservationType>(in.number());
  out.generation = static_cast<uint32_t>(in.number());
  return out;
}

Result<std::vector<FullStatusEntry>> HelperLun::read_full_status(Duration limit) {
  HOLDFAST_TRY(std::string got, call(HelperCall::read_full_status, {}, limit));
  FrameReader in(got);
  std::vector<FullStatusEntry> out;
  for (uint64_t left = in.number(); left > 0 && in.good(); --left) {
    FullStatusEntry& e = out.emplace_back();
    e.key = {in.number()};
    e.holder = in.number() != 0;
    e.type = static_cast<ReservationType>(in.number());
    e.relative_port = static_cast<uint16_t>(in.number());
    e.transport_id = in.text();
  }
  return out;
}

Status HelperLun::read(uint64_t offset_bytes, void* buffer, size_t size, Duration limit) {
  HOLDFAST_TRY(std::string got, call(HelperCall::read, {{offset_bytes, size}, {}}, limit));
  FrameReader in(got);
  std::string_view data = in.text();
  if (data.size() != size)
    return fail(ErrorCode::internal, fmt::format("The helper process of LUN {} lost data", name_), 0,
                "Holdfast starts a new helper. If this repeats, read: journalctl -k");
  memcpy(buffer, data.data(), size);
  return {};
}

}  // namespace

std::unique_ptr<Lun> make_helper_lun(const Attachment& attachment) {
  return std::make_unique<HelperLun>(attachment);
}

}  // namespace holdfast::scsi
