#include "service/host/host_sampler.h"
#include <utility>
#include "base/disk_identity.h"
#include "base/packages/packages.h"
#include "base/time/clock.h"
#include "base/witness_name.h"
#include "check/node/checkpoint_key.h"
#include "check/node/reachability.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "model/properties/fields.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "storage/replica/replica.h"

namespace holdfast {
namespace {

// The kernel does not announce every change, for example that of a routing rule.
constexpr Duration sample_reuse_max = Duration::seconds(30);
// The kernel knows nothing of a disk with an iscsi:// URL, so only the preflight notices its loss.
constexpr Duration url_check_interval = Duration::seconds(20);

}  // namespace

// Walking the database costs an idle node far more than reading the kernel's state, so results are reused.
HostSampler::Sample HostSampler::sample(const core::Tree& tree, Sequence sequence, const NodeConfig& config) {
  const bool is_outdated = has_network_changed() || sequence != sequence_ || uptime_now() >= expires_;
  last_.load = load_.sample();
  if (is_outdated) {
    sequence_ = sequence;
    expires_ = uptime_now() + sample_reuse_max;
    const auto disks =
        core::failover::resources_with(tree, core::resource::Type, core::physical_disk::type_name);
    has_disks_ = !disks.empty();
    has_url_disks_ = std::ranges::any_of(disks, [&](const std::string& name) {
      return is_lun_url(tree.get(core::parameters_path(name), core::physical_disk::Device));
    });
    has_units_ =
        !core::failover::resources_with(tree, core::resource::Type, core::systemd_unit::type_name).empty();
    last_.versions = core::group_versions(tree);
    last_.groups = last_.versions.size();
    last_.fingerprint = tree.get("cluster", core::cluster::Structure);
    for (const auto& version : last_.versions) last_.fingerprint += version.settings;
    last_.unchecked_nodes = core::unchecked_nodes(tree, last_.versions);
    if (!last_.unchecked_nodes.contains(config.node)) last_.versions = {};
    stored_files_ = count_stored_files(tree);
  }
  if (is_outdated || has_disks_) last_.unreachable = out_of_reach(tree);
  Sample out = last_;
  if (has_url_disks_) out.fingerprint += static_cast<uint64_t>(uptime_now().ns / url_check_interval.ns);
  // A package can start a unit, or add and remove the files that it needs.
  if (has_units_) out.fingerprint += static_cast<uint64_t>(packages::last_change().ns);
  if (stored_files_ != 0) out.fingerprint += stored_files_ + checkpoint_key_fingerprint(config.tls_dir);
  if (is_outdated) out.probes = plan_probes(tree, config);
  if (config.repeat_logins && is_started_by_boot_) find_absent_disk(tree, config, &out);
  return out;
}

void HostSampler::find_absent_disk(const core::Tree& tree, const NodeConfig& config, Sample* sample) {
  // Without a usable replica, the node knows only its quorum disk. Node::Node() reports a damaged file.
  if (tree.exists("nodes"))
    replica_.reset();
  else if (!replica_)
    replica_ = Replica::load_tree(config.replica_path()).value_or(core::Tree());
  const core::Tree& known = replica_ ? *replica_ : tree;
  // Only a cluster with a quorum can record the end of a maintenance, so compare the time.
  sample->may_log_in =
      known.get(core::node_path(config.node), core::node::MaintenanceUntil) <= wall_clock_ms();
  if (!sample->may_log_in) return;
  auto witnesses = config.quorum.witnesses;
  if (config.quorum.kind == "lun") witnesses.push_back(config.quorum.device);
  for (const auto& witness : witnesses) {
    if (is_lun_url(witness) || is_file_witness(witness)) continue;
    const auto identity = disk::identify(witness);
    const auto device = identity.and_then([](const auto& name) { return disk::find_paths(name); });
    if (device ? device->working == 0 : device.error().code == ErrorCode::not_found) {
      sample->absent_disk = "the quorum LUN";
      return;
    }
  }
  for (const auto& [resource, why] : replica_ ? out_of_reach(known) : sample->unreachable)
    if (!core::disk_of(known, resource).empty() && core::may_own(known, resource, config.node_name)) {
      sample->absent_disk = fmt::format("the disk of '{}'", resource);
      return;
    }
}

// Without a watcher, every sample is complete.
bool HostSampler::has_network_changed() {
  if (network_) return network_->drain();
  if (auto opened = netaddr::Watcher::open(netaddr::Watcher::Of::network)) network_ = std::move(*opened);
  return true;
}

}  // namespace holdfast
