// Answers GET /metrics.
#pragma once

#include <CivetServer.h>

#include "frontends/metrics/source.h"

namespace holdfast::metrics {

class ScrapeHandler final : public CivetHandler {
 public:
  explicit ScrapeHandler(const Source& source) : source_(source) {}
  bool handleGet(CivetServer* server, mg_connection* connection) override;

 private:
  const Source& source_;
};

}  // namespace holdfast::metrics
