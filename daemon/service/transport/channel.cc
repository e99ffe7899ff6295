#include "service/transport/channel.h"

#include <algorithm>
#include <utility>

#include "service/transport/transport.h"

namespace holdfast::transport {
namespace {

// One MiB unacknowledged fills a 10 Gbit/s network at 0.8 ms round trip, and delays a ping by less than 100
// ms on a 100 Mbit/s one, so that a busy session is not taken for a stalled one.
constexpr uint64_t window_bytes = 1 << 20;
constexpr size_t window_frames = 4096;
// Bookkeeping of a message, so that millions of empty ones are bounded too.
constexpr size_t message_overhead = 64;

}  // namespace

bool Channel::push(uint64_t epoch, std::string payload) {
  if (payload.size() > message_payload_max || is_old(epoch) || queued_bytes_ >= queue_bytes_max_)
    return false;
  queued_bytes_ += payload.size() + message_overhead;
  waiting_.push_back({epoch, std::make_shared<const std::string>(std::move(payload))});
  return true;
}

void Channel::set_epoch(uint64_t epoch) {
  if (epoch <= epoch_) return;
  epoch_ = epoch;
  for (Fragment& fragment : sent_) {
    if (!fragment.payload || !is_old(fragment.epoch)) continue;
    if (fragment.flags & frame_last) ++dropped_old_;
    sent_bytes_ -= fragment.cost;
    queued_bytes_ -= fragment.cost;
    fragment = Fragment{nullptr, 0, 0, fragment.sequence, fragment.epoch, 0, 0};
  }
  if (front_offset_ > 0 && is_old(waiting_.front().epoch)) {
    // The peer may hold the beginning, even acknowledged: one more skip frame tells it that no end will come.
    sent_.push_back(Fragment{nullptr, 0, 0, next_sequence_++, waiting_.front().epoch, 0, 0});
    queued_bytes_ -= waiting_.front().payload->size() - front_offset_ + message_overhead;
    front_offset_ = 0;
    waiting_.pop_front();
    ++dropped_old_;
  }
  auto stale = [&](const Message& message) {
    if (!is_old(message.epoch)) return false;
    queued_bytes_ -= message.payload->size() + message_overhead;
    ++dropped_old_;
    return true;
  };
  // A message that is already partly cut is at the front and of a current epoch: it stays there.
  waiting_.erase(std::remove_if(waiting_.begin(), waiting_.end(), stale), waiting_.end());
}

bool Channel::window_open() const {
  return sent_.empty() || (sent_bytes_ < window_bytes && sent_.size() < window_frames);
}

void Channel::cut_fragment() {
  Message& message = waiting_.front();
  Fragment fragment;
  fragment.payload = message.payload;
  fragment.offset = front_offset_;
  fragment.length = std::min(fragment_max, message.payload->size() - front_offset_);
  fragment.sequence = next_sequence_++;
  fragment.epoch = message.epoch;
  fragment.cost = fragment.length;
  if (front_offset_ == 0) fragment.flags |= frame_first;
  front_offset_ += fragment.length;
  if (front_offset_ == message.payload->size()) {
    fragment.flags |= frame_last;
    fragment.cost += message_overhead;
    waiting_.pop_front();
    front_offset_ = 0;
  }
  sent_bytes_ += fragment.cost;
  sent_.push_back(std::move(fragment));
}

bool Channel::next(FrameHeader& header, std::string_view& body) {
  if (cursor_ == sent_.size()) {
    if (waiting_.empty() || !window_open()) return false;
    cut_fragment();
  }
  const Fragment& fragment = sent_[cursor_++];
  header = {};
  header.type = fragment.payload ? FrameType::data : FrameType::skip;
  header.flags = fragment.flags;
  header.sequence = fragment.sequence;
  header.epoch = fragment.epoch;
  body = fragment.payload ? std::string_view(*fragment.payload).substr(fragment.offset, fragment.length)
                          : std::string_view();
  return true;
}

bool Channel::acknowledge(uint64_t sequence) {
  if (sequence >= next_sequence_) return false;
  acknowledged_ = std::max(acknowledged_, sequence);
  while (!sent_.empty() && sent_.front().sequence <= sequence) {
    sent_bytes_ -= sent_.front().cost;
    queued_bytes_ -= sent_.front().cost;
    sent_.pop_front();
    if (cursor_ > 0) --cursor_;
  }
  return true;
}

bool Channel::restart(uint64_t received) {
  if (!acknowledge(received)) return false;
  cursor_ = 0;
  return true;
}

Channel::Receipt Channel::receive(const FrameHeader& header, std::string_view body, std::string& out) {
  if (header.sequence <= received_) return Receipt::duplicate;  // C2
  if (header.sequence != received_ + 1) return Receipt::bad_order;
  if (header.type == FrameType::skip) {
    ++received_;
    in_message_ = false;
    partial_ = {};
    return Receipt::consumed;
  }
  bool first = header.flags & frame_first;
  if (first == in_message_ || (in_message_ && header.epoch != partial_epoch_)) return Receipt::bad_order;
  if (partial_.size() + body.size() > message_payload_max) return Receipt::too_long;
  ++received_;
  in_message_ = true;
  partial_epoch_ = header.epoch;
  partial_.append(body);
  if (!(header.flags & frame_last)) return Receipt::consumed;
  in_message_ = false;
  out = std::exchange(partial_, {});
  return is_old(header.epoch) ? Receipt::old_epoch : Receipt::message;
}

}  // namespace holdfast::transport
