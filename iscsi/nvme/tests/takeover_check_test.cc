// The takeover check must refuse targets that misbehave. No real target at hand does, so this one is a fake.
#include "iscsi/nvme/takeover_check.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "base/bytes.h"
#include "iscsi/nvme/decode.h"
#include "iscsi/nvme/tcp_queue.h"

namespace holdfast::nvme {
namespace {

enum class Flaw { none, abort_does_not_wait, checks_late, any_host_writes };

class FakeTarget {
 public:
  explicit FakeTarget(Flaw flaw) : flaw_(flaw), listener_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    EXPECT_TRUE(bind(listener_.get(), generic, size) == 0 && listen(listener_.get(), 8) == 0 &&
                getsockname(listener_.get(), generic, &size) == 0);
    path.kind = scsi::Attachment::Kind::nvme_tcp;
    path.host = "127.0.0.1";
    path.port = ntohs(address.sin_port);
    acceptor_ = std::jthread([this] {
      std::vector<std::jthread> connections;
      for (int fd = -1; (fd = accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)) >= 0;)
        connections.emplace_back([this, fd] { (void)serve(Descriptor(fd)); });  // ends when the host closes
    });
  }
  ~FakeTarget() { shutdown(listener_.get(), SHUT_RDWR); }

  scsi::Attachment path;

 private:
  struct Peer {
    int fd = -1;
    std::string host, command;
    bool admin = true;

    Result<std::string> receive(size_t size) const {
      return receive_exactly(fd, size, Instant::infinite(), nullptr);
    }
    // `at_8` is the result of a response, and `at_16` the length of other PDUs.
    void send_pdu(uint8_t type, uint64_t at_8, uint64_t at_16, const std::string& data = {}) const {
      std::string pdu = std::string(24, '\0') + data;
      put_le(as_u8(pdu), type | 24 << 16 | uint64_t{pdu.size()} << 32, 8);
      put_le(as_u8(pdu) + 8, at_8, 8);
      put_le(as_u8(pdu) + 16, at_16, 8);
      send(fd, pdu.data(), pdu.size(), MSG_NOSIGNAL);
    }
    uint64_t field(size_t at, int size) const { return get_le(as_u8(command) + 8 + at, size); }
    void send_data(const std::string& data) const { send_pdu(7, field(2, 2), data.size(), data); }
  };

  Status serve(const Descriptor& socket) {
    Peer peer{socket.get()};
    HOLDFAST_TRY(std::string hello, peer.receive(128));
    hello[0] = 1;
    send(peer.fd, hello.data(), hello.size(), MSG_NOSIGNAL);
    while (true) {
      HOLDFAST_TRY(peer.command, peer.receive(72));
      HOLDFAST_TRY(const std::string data, peer.receive(get_le(as_u8(peer.command) + 4, 4) - 72));
      if (data.size() == 1024) {  // Connect
        peer.host = data.substr(0, 16);
        peer.admin = peer.field(42, 2) == 0;
      } else if (peer.admin && peer.field(0, 1) == opcode::identify) {
        peer.send_data(identify_page());
      }
      const uint64_t status = peer.admin ? 0 : execute(peer, data);
      constexpr uint64_t ready_and_keep_alive_ms = 2001;
      peer.send_pdu(5, ready_and_keep_alive_ms, peer.field(2, 2) << 32 | status << 49);
    }
  }

  // One page serves for the controller and the namespace.
  static std::string identify_page() {
    std::string page(identify_bytes, '\0');
    page[2] = 1;        // 65,536 blocks
    page[31] = 0x02;    // Write Exclusive
    page[130] = 9;      // blocks of 512 bytes
    page[520] = 0x20;   // reservations
    page[1792] = 0x08;  // commands carry 64 bytes
    return page;
  }

  uint16_t execute(const Peer& peer, const std::string& data) {
    std::unique_lock lock(mutex_);
    const uint64_t code = peer.field(0, 1), action = peer.field(40, 1) & 7;
    if (code == opcode::read) peer.send_data(std::string(peer.field(32, 4), '\0'));
    if (code == opcode::reservation_report) peer.send_data(report());
    if (code == opcode::reservation_register) keys_[peer.host] = get_le(as_u8(data) + 8, 8);
    if (code == opcode::reservation_release) keys_.clear(), holder_.clear();
    if (code == opcode::reservation_acquire) {
      const std::string victim = std::exchange(holder_, peer.host);
      if (action != 0) keys_.erase(victim);
      write_ended_.wait(lock, [&] {
        return writer_.empty() || flaw_ == Flaw::abort_does_not_wait || flaw_ == Flaw::checks_late;
      });
    }
    if (code != opcode::write) return 0;
    if (peer.host != holder_ && flaw_ != Flaw::any_host_writes) return status_conflict;
    writer_ = peer.host;
    lock.unlock();
    peer.send_pdu(9, peer.field(2, 2), peer.field(32, 4));
    EXPECT_TRUE(peer.receive(24 + peer.field(32, 4)));
    lock.lock();
    writer_.clear();
    write_ended_.notify_all();
    return flaw_ == Flaw::checks_late && peer.host != holder_ ? status_conflict : 0;
  }

  std::string report() const {
    std::string page(64, '\0');
    page[4] = holder_.empty() ? 0 : 1;
    page[5] = static_cast<char>(keys_.size());
    for (const auto& [host, key] : keys_) {
      std::string entry = std::string(16, '\0') + host + std::string(32, '\0');
      entry[2] = host == holder_ ? 1 : 0;
      put_le(as_u8(entry) + 8, key, 8);
      page += entry;
    }
    return page;
  }

  const Flaw flaw_;
  const Descriptor listener_;
  std::mutex mutex_;
  std::condition_variable write_ended_;
  std::map<std::string, uint64_t> keys_;
  std::string holder_, writer_;
  std::jthread acceptor_;
};

std::string result_with(Flaw flaw) {
  const FakeTarget target(flaw);
  const auto tested = check_takeover({target.path}, 0, Duration::seconds(30));
  return !tested ? tested.error().message : *tested ? "passed" : "not tested";
}

TEST(NvmeTakeoverCheck, PassesATargetThatWaitsForWrites) {
  EXPECT_EQ(result_with(Flaw::none), "passed");
}

TEST(NvmeTakeoverCheck, NamesEachFlaw) {
  for (const auto& [flaw, text] : {std::pair(Flaw::abort_does_not_wait, "completes after the takeover"),
                                   std::pair(Flaw::checks_late, "not tested"),
                                   std::pair(Flaw::any_host_writes, "a host without the reservation")}) {
    const std::string result = result_with(flaw);
    EXPECT_NE(result.find(text), std::string::npos) << result;
  }
}

}  // namespace
}  // namespace holdfast::nvme
