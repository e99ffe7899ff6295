// Readers: answer questions, tell subscribers and write the replica, from a copy of the database that follows
// the core's, on threads of their own.
#pragma once

#include <memory>
#include <string>

#include <asio/io_context.hpp>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "core/cluster/read_model.h"
#include "storage/replica/replica.h"

namespace holdfast {

class Readers {
 public:
  // A response, written out, for the client; called from the io_context.
  using Send = std::function<void(uint64_t client, std::string response, bool is_event)>;
  Readers(asio::io_context& io, const std::string& node, std::shared_ptr<Replica> replica, Send send);
  // Waits a moment for the replica to get what it was told.
  ~Readers();

  // Saves `replica` as a backup file in `directory`, before a later call can overwrite the replica.
  void set_aside(std::shared_ptr<const disk::Checkpoint> replica, disk::Backup header, std::string directory);
  void replace(core::Tree tree, Sequence sequence, uint64_t epoch, uint64_t wall_ms);
  void apply(core::Output::ReplicaWrite write);
  void publish(api::Event event);
  void ask(core::Output::Question question);
  void plan(core::Output::Planning planning, std::function<void(core::Planned)> done);
  void subscribe(core::Output::Subscription subscription);
  void closed(uint64_t client);
  // The replica fell behind, and takes the whole tree again.
  void write_all(uint64_t wall_ms);
  // Hands over the database as it is after all that was told; `look` has to return soon.
  void look(std::function<void(std::shared_ptr<const core::Tree>)> look);

 private:
  struct Model;

  LoopQueue results_;
  Send send_;
  std::shared_ptr<Model> model_;  // of the lane's thread
  WorkerThread lane_{"readers"};
  // An administrator's question waits for no one else's.
  std::shared_ptr<ThreadPool> administrators_, others_;
};

}  // namespace holdfast
