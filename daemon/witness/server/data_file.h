// The file of one cluster, with the reservation rules of a LUN. Registrations belong to sessions. The key of
// the reservation is stored after the data, and outlives its session until another session preempts it.
#pragma once

#include <map>
#include <string>

#include "base/io/local_socket.h"
#include "witness/protocol/protocol.h"

namespace holdfast::witness {

// Not thread-safe. Commands run one at a time, so no write is in flight during a preempt.
class DataFile {
 public:
  explicit DataFile(std::string path) : path_(std::move(path)) {}

  // `session` is never 0, and starts with OPEN. A write is durable on return, and a new key is durable with the next write. An I/O error closes all sessions, and has the code connection_lost.
  Status execute(uint64_t session, const Request& request, Reply* reply);
  void close_session(uint64_t session) { keys_.erase(session); }
  void close();

 private:
  Status open();
  bool is_intact() const;
  Status run(uint64_t session, const Request& request, Reply* reply);
  Status change_reservation(uint64_t session, const Request& request);
  Status set_holder(uint64_t session, uint64_t key);
  Status read(uint64_t offset, std::string* bytes);
  Status write(uint64_t offset, const std::string& bytes);
  Status sync();
  Status close_after(Error error);

  const std::string path_;
  Descriptor file_;
  std::map<uint64_t, uint64_t> keys_;  // of all open sessions; 0 means not registered
  uint64_t holder_key_ = 0, holder_session_ = 0;
  uint64_t open_count_ = 0;
};

}  // namespace holdfast::witness
