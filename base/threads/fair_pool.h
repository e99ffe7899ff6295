// FairPool: a few threads that work for many, one piece at a time for each of them and all in turn, so that
// nobody's long work keeps the others waiting.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace holdfast {

class FairPool {
 public:
  FairPool(const std::string& name, int threads);
  // What has not begun is dropped. Work that hangs is left to itself: it has to own all that it uses.
  ~FairPool();
  FairPool(const FairPool&) = delete;
  FairPool& operator=(const FairPool&) = delete;

  void post(const std::string& whom, std::function<void()> work);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace holdfast
