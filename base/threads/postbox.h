// Postbox: how other threads hand results to an event loop. A thread that hung for long may come back when
// there is no loop any more.
#pragma once

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <functional>
#include <memory>
#include <mutex>

#include "base/threads/priority.h"

namespace holdfast {

class Postbox {
 public:
  explicit Postbox(asio::io_context& io) : state_(std::make_shared<State>()) {
    inherit_priority(state_->mutex);
    state_->io = &io;
  }
  // From here on nothing is taken, and what is under way is not run.
  void close() {
    std::lock_guard lock(state_->mutex);
    state_->io = nullptr;
  }
  void post(std::function<void()> work) const {
    std::lock_guard lock(state_->mutex);
    if (state_->io != nullptr)
      asio::post(*state_->io, [state = state_, work = std::move(work)] {
        if (state->io != nullptr) work();  // only the loop's own thread closes
      });
  }

 private:
  struct State {
    std::mutex mutex;
    asio::io_context* io = nullptr;
  };
  std::shared_ptr<State> state_;
};

}  // namespace holdfast
