// What Prometheus gets, made anew from each status, so that nothing is told of what was deleted.
// docs/reference/metrics.md has the list.
#pragma once

#include <map>
#include <string>

#include "frontends/metrics/failover_count.h"
#include "proto/api.pb.h"

namespace holdfast::metrics {

std::string families(const api::Status& status, const std::map<std::string, FailoverCount::Cause>& failovers);
// When no service answers.
std::string silence();

}  // namespace holdfast::metrics
