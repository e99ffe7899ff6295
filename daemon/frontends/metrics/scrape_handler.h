// Answers GET /metrics.
#pragma once

#include <CivetServer.h>

#include <array>
#include <atomic>
#include <mutex>

#include "frontends/metrics/source.h"

namespace holdfast::metrics {

class ScrapeHandler final : public CivetHandler {
 public:
  explicit ScrapeHandler(const Source& source) : source_(source) {}
  bool handleGet(CivetServer* server, mg_connection* connection) override;

 private:
  const Source& source_;
  // The server has many threads, but holdfastd gets only this many queries at a time.
  std::array<std::mutex, 2> query_slots_;
  std::atomic<size_t> requests_ = 0;
};

}  // namespace holdfast::metrics
