// DiskExercise: this node's part when two nodes try the reservations of a disk (check/probes/fencing.h).
// One at a time: what else is asked waits, and its other node gives up.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <memory>

#include "base/error.h"
#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "config/node_config.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast {

class DiskExercise {
 public:
  DiskExercise(asio::io_context& io, NodeConfig config) : results_(io), config_(std::move(config)) {}
  ~DiskExercise() { results_.close(); }

  using Done = std::function<void(Result<api::Exercise>)>;
  void run(std::shared_ptr<const core::Tree> tree, const api::ExerciseRequest& wanted, const Done& done);

 private:
  LoopQueue results_;
  const NodeConfig config_;
  WorkerThread lane_{"exercise"};
};

}  // namespace holdfast
