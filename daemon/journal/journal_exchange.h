// JournalExchange: the Event Log Replication Manager. Entries of this node's journal reach the journals
// of all others.
//
// Each node asks every other one for what follows the newest entry that it has from there. So the journals
// themselves say where to go on, after a restart, a partition or a power cut: nothing is stored twice,
// nothing arrives twice, and the journal of the origin is the only spool.
// docs/internals/protocols/journal.md. Reading and writing happens on a thread of its own; a journal that
// hangs does not block the caller.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/ids.h"
#include "journal/journal_file.h"

namespace holdfast {

class JournalExchange {
 public:
  // Both are called on the exchange's thread. `send` hands a payload to the channel.
  JournalExchange(std::function<void(NodeId to, std::string payload)> send,
                  std::function<void(const std::string&)> trouble);
  ~JournalExchange();

  // Is it a message between exchanges? No other message begins with a zero byte.
  static bool is_for(const std::string& payload) { return !payload.empty() && payload[0] == '\0'; }

  void select(JournalSelection selection);
  void connected(NodeId peer, std::string name);
  void disconnected(NodeId peer);
  void received(NodeId from, std::string payload);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast
