#include "journal/journal_exchange.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>

#include "base/threads/polling_worker.h"
#include "journal/journal_reader.h"

namespace holdfast {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int entries_max = 500;
constexpr size_t bytes_max =
    128 * 1024;  // the channel carries updates too: they wait no longer than for this
constexpr auto answer_after = std::chrono::seconds(5);  // also when there is nothing
constexpr auto ask_again_after = std::chrono::seconds(15);
constexpr int measures = 4;  // before the first entries: they come in a crowd
constexpr auto measure_anew_after = std::chrono::seconds(60);
constexpr auto read_again_after = std::chrono::seconds(10);
// So many entries a second reach another node at most; a burst may be longer. The rest waits in the journal.
constexpr double rate = 1000, burst = 20'000;

struct Peer {
  std::string name;
  std::optional<std::string> position;  // cursor in its journal up to which this node has its entries
  Clock::time_point ask_at;
  std::optional<journal::Ask> question;  // of the peer, not answered yet
  Clock::time_point asked_at;
  uint64_t asked_wall_us = 0;  // this node's clock then
  int measures_left = measures;
  int64_t ahead_us = 0;  // how far its clock is ahead of this node's, by an exchange that took way_us
  int64_t way_us = INT64_MAX;
  Clock::time_point measured_at;
  double allowance = burst;
  Clock::time_point allowed_at = Clock::now();
};

std::string sealed(const journal::Message& message) {
  return std::string(1, '\0') + message.SerializeAsString();
}

class Worker {
 public:
  Worker(std::function<void(NodeId, std::string)> send, std::function<void(const std::string&)> trouble)
      : send_(std::move(send)), trouble_(std::move(trouble)), reader_(trouble_) {}

  int descriptor() const { return reader_.descriptor(); }

  void select(JournalSelection selection) { selection_ = std::move(selection); }
  void connected(NodeId id, std::string name) {
    Peer& peer = peers_[id];
    peer.name = std::move(name);
    peer.question.reset();
    peer.ask_at = Clock::now();
    peer.measures_left = measures;
    peer.way_us = INT64_MAX;
    peer.position.reset();
  }
  void disconnected(NodeId id) { peers_.erase(id); }
  // `arrived_us`: this node's clock then; the thread may have been busy since.
  void received(NodeId from, const std::string& payload, uint64_t arrived_us) {
    auto peer = peers_.find(from);
    journal::Message message;
    if (peer == peers_.end() ||
        !message.ParseFromArray(payload.data() + 1, static_cast<int>(payload.size()) - 1))
      return;
    if (message.has_ask()) {
      peer->second.question = message.ask();
      peer->second.asked_at = Clock::now();
      peer->second.asked_wall_us = arrived_us;
    } else if (message.has_answer()) {
      measure(peer->second, message.answer(), arrived_us);
      take(peer->second, message.answer());
    }
  }

  std::chrono::milliseconds work() {
    reader_.changed();
    std::chrono::milliseconds pause = std::chrono::seconds(2);
    if (!selection_.enabled) return pause;
    const auto now = Clock::now();
    for (auto& [id, peer] : peers_) {
      if (peer.question && now >= read_at_) answer(id, peer, now);
      if (now >= peer.ask_at && find_position(peer)) ask(id, peer, now);
      if (peer.question && peer.allowance < 1) pause = std::chrono::milliseconds(200);
    }
    return pause;
  }

 private:
  // False: not now. Whoever asks without it gets again what is here.
  bool find_position(Peer& peer) {
    if (peer.position) return true;
    auto newest = reader_.newest_from(peer.name);
    if (newest) {
      peer.position = std::move(*newest);
    } else {
      complain(newest.error());
      peer.ask_at = Clock::now() + read_again_after;
    }
    return peer.position.has_value();
  }
  void complain(const Error& error) {
    if (error.text() != last_trouble_) trouble_(last_trouble_ = error.text());
  }

  void ask(NodeId id, Peer& peer, Clock::time_point now) {
    peer.ask_at = now + ask_again_after;  // the answer may have been lost with the other side
    journal::Message message;
    message.mutable_ask()->set_after(*peer.position);
    message.mutable_ask()->set_only_measure(peer.measures_left > 0);
    message.mutable_ask()->set_wall_us(wall_us());
    send_(id, sealed(message));
  }

  void answer(NodeId id, Peer& peer, Clock::time_point now) {
    peer.allowance =
        std::min(burst, peer.allowance + rate * std::chrono::duration<double>(now - peer.allowed_at).count());
    peer.allowed_at = now;
    const int allowed = std::min(entries_max, static_cast<int>(peer.allowance));
    if (allowed < 1) return;
    const bool measure = peer.question->only_measure();
    auto found = measure ? Result<journal::Answer>(journal::Answer())
                         : reader_.read(selection_, peer.question->after(), allowed, bytes_max);
    if (!found) {
      complain(found.error());
      read_at_ = Clock::now() + read_again_after;
      return;
    }
    if (!measure && found->entries().empty() && !found->gap() && now < peer.asked_at + answer_after) return;
    peer.allowance -= found->entries_size();
    found->set_asked_wall_us(peer.question->wall_us());
    found->set_wall_us(peer.asked_wall_us);
    found->set_held_us(wall_us() - peer.asked_wall_us);
    peer.question.reset();
    journal::Message message;
    *message.mutable_answer() = std::move(*found);
    send_(id, sealed(message));
  }

  // The question arrived there after half of the way there and back. The shorter the way, the better that is
  // known.
  static void measure(Peer& peer, const journal::Answer& answer, uint64_t arrived_us) {
    const auto asked = static_cast<int64_t>(answer.asked_wall_us());
    const int64_t way = static_cast<int64_t>(arrived_us) - asked - static_cast<int64_t>(answer.held_us());
    const auto now = Clock::now();
    if (way > peer.way_us && now < peer.measured_at + measure_anew_after) return;
    peer.way_us = way;
    peer.measured_at = now;
    peer.ahead_us = static_cast<int64_t>(answer.wall_us()) - (asked + way / 2);
  }

  void take(Peer& peer, const journal::Answer& answer) {
    if (peer.measures_left > 0) {
      --peer.measures_left;
      peer.ask_at = Clock::now();
      return;
    }
    if (answer.after() != peer.position) return;  // to a question that was asked twice
    Status written;
    if (answer.gap()) written = write_gap(peer.name, answer.reached());
    for (const auto& entry : answer.entries()) {
      if (written) written = write_foreign(peer.name, entry, peer.ahead_us);
      if (written) peer.position = entry.cursor();
    }
    if (written && !answer.reached().empty()) peer.position = answer.reached();
    if (!written) complain(written.error());
    peer.ask_at = written ? Clock::now() : Clock::now() + read_again_after;
  }

  std::function<void(NodeId, std::string)> send_;
  std::function<void(const std::string&)> trouble_;
  std::string last_trouble_;
  JournalSelection selection_;
  JournalReader reader_;
  Clock::time_point read_at_;  // not before, since it failed
  std::map<NodeId, Peer> peers_;
};

}  // namespace

struct JournalExchange::State : PollingWorker<Worker> {
  using PollingWorker::PollingWorker;
};

JournalExchange::JournalExchange(std::function<void(NodeId, std::string)> send,
                                 std::function<void(const std::string&)> trouble)
    : state_(std::make_unique<State>("journal",
                                     [send, trouble] { return std::make_unique<Worker>(send, trouble); })) {}
JournalExchange::~JournalExchange() = default;

void JournalExchange::select(JournalSelection selection) {
  state_->push([selection = std::move(selection)](Worker& worker) { worker.select(selection); });
}
void JournalExchange::connected(NodeId peer, std::string name) {
  state_->push([peer, name = std::move(name)](Worker& worker) { worker.connected(peer, name); });
}
void JournalExchange::disconnected(NodeId peer) {
  state_->push([peer](Worker& worker) { worker.disconnected(peer); });
}
void JournalExchange::received(NodeId from, std::string payload) {
  state_->push([from, payload = std::move(payload), arrived_us = wall_us()](Worker& worker) {
    worker.received(from, payload, arrived_us);
  });
}

}  // namespace holdfast
