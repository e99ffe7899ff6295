#include "service/host/host_sampler.h"
#include <utility>
#include "base/time/clock.h"
#include "check/node/preflight.h"
#include "check/node/reachability.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"

namespace holdfast {
namespace {

// The kernel does not announce every change, for example that of a routing rule.
constexpr Duration sample_reuse_max = Duration::seconds(30);

}  // namespace

// Walking the database costs an idle node far more than reading the kernel's state, so results are reused.
HostSampler::Sample HostSampler::sample(const core::Tree& tree, Sequence sequence, const NodeConfig& config) {
  const bool is_outdated = has_network_changed() || sequence != sequence_ || uptime_now() >= expires_;
  last_.load = load_.sample();
  if (is_outdated) {
    sequence_ = sequence;
    expires_ = uptime_now() + sample_reuse_max;
    has_disks_ =
        !core::failover::resources_with(tree, core::resource::Type, core::physical_disk::type_name).empty();
    last_.fingerprint = NodePreflight::fingerprint_of(tree);
  }
  if (is_outdated || has_disks_) last_.unreachable = out_of_reach(tree);
  Sample out = last_;
  if (is_outdated) out.probes = plan_probes(tree, config);
  return out;
}

// Without a watcher, every sample is complete.
bool HostSampler::has_network_changed() {
  if (network_) return network_->drain();
  if (auto opened = netaddr::Watcher::open(netaddr::Watcher::Of::network)) network_ = std::move(*opened);
  return true;
}

}  // namespace holdfast
