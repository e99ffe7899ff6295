// Chooses the network for a session to a witness.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/io/local_socket.h"
#include "base/time/time.h"

namespace holdfast::witness {

struct Endpoint {
  std::string address;  // numeric
  uint16_t port = 0;
};

// Remembers the order in which the sessions to addresses have failed. Thread-safe.
class FailedAddresses {
 public:
  void add(const std::string& address);
  // Returns 0 if no session has failed, and a higher number for a later failure.
  uint64_t rank_of(const std::string& address) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, uint64_t> ranks_;
  uint64_t failures_ = 0;
};

// Connects to all endpoints of a witness at once, so that a dead network costs little time. A network can
// accept connections and still lose data, so the endpoint whose last failure is the oldest comes first.
class Dialer {
 public:
  struct Connected {
    Descriptor socket;
    std::string address;
  };

  // `endpoints` is not empty.
  Dialer(const std::vector<Endpoint>& endpoints, const FailedAddresses& failed);

  // Returns each connected socket once. Fails if no further endpoint connects by the deadline.
  Result<Connected> next(Instant deadline);
  bool has_more() const { return !attempts_.empty(); }

 private:
  struct Attempt {
    Endpoint endpoint;
    Descriptor socket;
    uint64_t rank = 0;
  };
  std::optional<size_t> wait_for_attempt(Instant deadline) const;

  std::vector<Attempt> attempts_;  // by rank
  Instant head_start_ends_;
  Error error_;
};

}  // namespace holdfast::witness
