// Resource type physical-disk: owns a disk by a persistent reservation. A loss is reported and never repaired
// from here: reserving again is an order of the core, after it has proven the quorum anew. Nor is a
// reservation ever given back from here: see acquire.h.
#include <algorithm>
#include <cstdio>
#include <mutex>
#include <set>
#include <utility>

#include "acquire.h"
#include "base/disk_identity.h"
#include "base/published_names.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "fs-hooks/mounts/fstab.h"
#include "iscsi/block/client_volumes.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/block/drain.h"
#include "iscsi/block/md_array.h"
#include "iscsi/block/multipath.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/block/partitions.h"
#include "iscsi/scsi/join.h"
#include "iscsi/transports/reset_route.h"
#include "kmod/user/gate.h"
#include "left_mounts.h"
#include "nvme_disk.h"
#include "reset_wait.h"
#include "retry.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::disk {
namespace {

constexpr Duration gate_limit = Duration::seconds(2);
// In a terminate: whoever looked at the device just now lets go of it at once, and nobody else does.
constexpr Duration gate_again = Duration::milliseconds(300);

// holdfastd adds these parameters. They are not properties.
bool is_mirror_half(const sdk::Context& context) {
  return context.text("MirrorHalf") == "1";
}
bool is_served_whole(const sdk::Context& context) {
  return context.text("ServedWhole") == "1";
}

// holdfastd of an earlier release names no directory. An attempt can outlive the resource, so it logs without
// the host.
nvme::Records nvme_records(const sdk::Context& context) {
  const std::string directory = context.text("StateDirectory");
  if (directory.empty()) return {};
  return nvme::records_in(
      directory, [](const std::string& text) { fprintf(stderr, "holdfast-monitor: %s\n", text.c_str()); });
}

std::string initiator_of(const sdk::Context& context) {
  return context.text("InitiatorName", default_disk_initiator(context.node_name()));
}

Result<std::shared_ptr<LunWorker>> worker_for(const std::vector<std::string>& paths,
                                              const std::string& initiator, int64_t isid_qualifier) {
  std::vector<scsi::Attachment> attachments;
  for (const auto& path : paths) {
    HOLDFAST_TRY(auto attachment, scsi::Attachment::parse(path));
    attachment.initiator_name = initiator;
    attachment.isid_qualifier = static_cast<uint32_t>(isid_qualifier);
    attachments.push_back(std::move(attachment));
  }
  return std::make_shared<LunWorker>(std::move(attachments));
}

// The working paths, or else one path whose error explains the failure.
std::vector<std::string> paths_to_open(const Device& device) {
  return {device.paths.begin(),
          device.paths.begin() + static_cast<long>(std::max<size_t>(1, device.working))};
}

// In a session of its own: a login with the number of another one would end that.
Status answers(const Device& device, const std::string& initiator) {
  constexpr int64_t own_session = 904;
  static constexpr Duration login_limit = Duration::seconds(2);
  HOLDFAST_TRY(const auto worker, worker_for(device.paths, initiator, own_session));
  const auto log_in = [](Luns& luns) {
    Status opened;
    for (const auto& lun : luns)
      if ((opened = lun->open(login_limit)) || opened.error().code == ErrorCode::busy) return Status{};
    return opened;
  };
  // One preflight checks all disks in turn, and has no time to wait for a silent target again and again.
  static std::set<std::string> silent_targets;
  const std::string& path = device.paths.front();
  const std::string target = device.kernel() ? path : path.substr(0, path.rfind('/'));
  if (!silent_targets.contains(target)) {
    const Status answer = worker->run(log_in, login_limit * static_cast<int64_t>(device.paths.size() + 1));
    if (answer) return {};
    if (answer.error().code == ErrorCode::timeout) silent_targets.insert(target);
  }
  return fail(ErrorCode::unreachable, fmt::format("Cannot log in to {}", device.identity), 0,
              fmt::format("Find the cause with: holdfast disk probe {}", shell_word(device.identity)));
}

// A disk that starts before multipathd has seen its paths would run on a single path, and without a queue.
Result<Device> find_paths_with_map(const std::string& identity, const sdk::Host& host) {
  HOLDFAST_TRY(Device device, find_paths(identity));
  if (!awaits_multipath(device)) return device;
  const KeepWaiting keep_waiting =
      host.pending(fmt::format("Waiting for the multipath map of disk {}.", identity));
  for (const Instant until = uptime_now() + multipath_map_within;
       awaits_multipath(device) && uptime_now() < until;) {
    if (!keep_waiting()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    sleep_for(Duration::milliseconds(100));
    HOLDFAST_TRY(device, find_paths(identity));
  }
  return device;
}

class PhysicalDisk : public sdk::Instance {
 public:
  static Result<std::unique_ptr<PhysicalDisk>> open(sdk::Host host, const sdk::Context& context) {
    std::unique_ptr<PhysicalDisk> made(new PhysicalDisk(host));
    RETURN_IF_ERROR(made->configure(context));
    return made;  // its disk need not be attached yet
  }
  ~PhysicalDisk() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    RETURN_IF_ERROR(configure(context));
    ReservationKey own{context.reservation_key()}, victim{context.victim_key()};
    if (own.is_none())
      return fail(ErrorCode::invalid_argument,
                  "Cannot reserve the disk: the start order has no reservation key", 0,
                  "Start the disk through the cluster with: holdfast resource online NAME");
    // A service of an earlier release, whose plug-ins have been replaced while it runs, gives what people
    // typed.
    HOLDFAST_TRY(const std::string identity, identify(text_));
    HOLDFAST_TRY(Device device, find_paths_with_map(identity, host_));
    served_whole_ = is_served_whole(context);
    if (served_whole_) RETURN_IF_ERROR(deactivate_client_volumes(device, gate_limit));
    mirror_half_ = is_mirror_half(context);
    // The initramfs or an earlier start may have left an array, whose state is outdated.
    if (mirror_half_) RETURN_IF_ERROR(stop_arrays_on(device, gate_limit));
    HOLDFAST_TRY(device, find_device(identity));
    RETURN_IF_ERROR(end_left_mounts(device, host_, gate_limit));
    const auto drain = [&]() -> Status {
      HOLDFAST_TRY(device, find_device(identity));  // paths can fail or return during the wait
      return drain_writes(device, gate_limit);
    };
    RETURN_IF_ERROR(
        wait_for_earlier_writes(std::string(device.identity), drain, [this] { return !host_.cancelled(); }));
    initiator_ = initiator_of(context);
    HOLDFAST_TRY(isid_qualifier_, context.number("IsidQualifier", 1, 0, 65535));
    const std::vector<std::string> working = paths_to_open(device);
    HOLDFAST_TRY(auto worker, make_worker(working));
    worker_paths_ = working;
    {
      std::lock_guard lock(mutex_);
      device_ = device;
      worker_ = worker;
      own_ = own;
      leaving_ = false;
    }
    RETURN_IF_ERROR(host_.record("device", device.identity));
    Claim claim{own, victim, device.identity, command_limit_, std::make_shared<std::atomic<bool>>(false)};
    claim.is_first_use = context.text("FirstStart") == "1";  // holdfastd adds this parameter
    HOLDFAST_TRY(
        const std::shared_ptr<NvmeDisk> nvme,
        NvmeDisk::prepare(device, nvme_records(context), &claim, [host = host_] { host.request_check(); }));
    HOLDFAST_TRY(const Taken taken, take(*worker, claim, nvme.get()));
    note_unshared_paths(taken, working);
    may_abort_ = taken.may_abort;
    publish_warning(device);
    type_ = taken.type;
    joined_.clear();
    for (size_t i = 0; i < working.size(); ++i)
      if (taken.registered[i]) joined_.insert(working[i]);
    // What is used when nobody made one device of them.
    std::swap(device.paths.front(), device.paths[taken.serving]);
    {
      std::lock_guard lock(mutex_);
      device_ = device;
    }
    keep_to_registered_paths(device);
    // A write gate also works on a read-only map.
    RETURN_IF_ERROR(make_writable(device, context.gate_token() == 0 ? multipath_map_within : Duration()));
    // It may have grown while another node had it; a file system that is larger than its disk is not mounted.
    if (auto grown = grow(*worker, device, ""); !grown) host_.warn(grown.error().text());
    token_ = context.gate_token();
    generation_ = context.generation();
    HOLDFAST_TRY(std::string node, make_gate(device, context));
    RETURN_IF_ERROR(publish_partitions(device, node));
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    std::lock_guard lock(mutex_);
    good_at_ = uptime_now();
    nvme_ = nvme;
    host_.publish_if_set("Unreachable", "");
    host_.publish("Device", node);
    host_.publish("Identity", device.identity);
    return fmt::format("Disk {} is reserved for this node.", device.identity);
  }

  // Of a disk that the kernel attaches the service knows by itself whether a path leads to it.
  static Result<std::string> preflight(const sdk::Context& context) {
    const auto device =
        identify(context.text("Device")).and_then([](const auto& identity) { return find_paths(identity); });
    if (!device && device.error().code == ErrorCode::not_found) return std::string();
    RETURN_IF_ERROR(device);
    if (!device->kernel())
      return answers(*device, initiator_of(context)).transform([] { return std::string(); });
    // An array can stop answering while its sessions stay up. The owner has noticed that.
    if (context.text("IsSilent") == "1") RETURN_IF_ERROR(answers(*device, initiator_of(context)));
    if (is_served_whole(context)) {
      RETURN_IF_ERROR(find_client_volumes(*device));
    } else if (!is_mirror_half(context)) {
      RETURN_IF_ERROR(find_device(device->identity));
    }
    auto names = device->paths;
    names.push_back(device->multipath);
    for (const auto& name : names)
      if (const int line = fs::fstab_line_of_device(name); line != 0)
        return fail(ErrorCode::busy,
                    fmt::format("line {} of /etc/fstab mounts disk {} at boot", line, device->identity), 0,
                    fs::how_to_take_out(line));
    // A readiness problem would keep the disk from failing over to this node.
    const Status safe = scsi::check_can_stop_writes(device->paths, false);
    return safe ? std::string() : note_mark + safe.error().text();
  }

  // A target that is added to the online disk cannot open it while its partitions are mapped.
  Status review(const sdk::Context& context) {
    const Current now = current();
    mirror_half_ = is_mirror_half(context);
    if (served_whole_ || !is_served_whole(context) || !now.device.kernel()) return {};
    RETURN_IF_ERROR(gates::remove_parts(now.gate.empty() ? plain_name(now.device) : now.gate, gate_limit));
    served_whole_ = true;
    return publish_partitions(now.device, "");
  }

  Result<sdk::Ended> offline() override {
    auto [worker, device, own, gate] = leave();
    if (!worker) return sdk::Ended{};
    if (gate.empty()) RETURN_IF_ERROR(gates::remove_parts(plain_name(device), gate_limit));
    if (!gate.empty()) {
      RETURN_IF_ERROR(gates::drain_gate(gate, gate_limit));
      RETURN_IF_ERROR(gates::remove_gate(gate, gate_limit));
    }
    if (in_use(device)) return fail(ErrorCode::busy, fmt::format("disk {} is still in use", device.node()));
    protect(device);
    if (const auto nvme = forget())
      if (auto recorded = nvme->record_stop(*worker, device); !recorded)
        host_.warn(fmt::format("Cannot record the stop on the disk: {}, ignoring", recorded.error().text()));
    return sdk::Ended{};
  }

  Result<sdk::Ended> terminate() override {
    auto [worker, device, own, gate] = leave();
    if (!worker) return sdk::Ended{};
    if (gate.empty()) gates::remove_parts_later(plain_name(device), gate_limit);
    // Closed first: nothing of what still uses it reaches the disk any more.
    std::string left;
    if (!gate.empty()) {
      if (auto closed = gates::close_gate(gate, gate_limit); !closed) left = closed.error().text();
      if (left.empty() && !gates::remove_gate(gate, gate_again))
        left = fmt::format("The write gate {} is closed, but still in use.", gate);
    }
    // Writes in the multipath queue would block their processes until a path returns.
    if (!device.multipath.empty())
      if (auto drained = drain_writes(device, gate_again); !drained) host_.warn(drained.error().text());
    protect(device);
    forget();
    if (!left.empty()) return sdk::Ended{left, true};
    if (in_use(device))
      return sdk::Ended{
          fmt::format("Disk {} is still in use. The next owner will fence this node.", device.node()), true};
    return sdk::Ended{};
  }

  Status is_alive() override {
    auto [worker, device, own, gate] = current();
    if (!worker) return fail(ErrorCode::not_found, "The disk is not reserved.");
    const auto verify_any_path = [own = own, type = type_, limit = command_limit_](Luns& luns) {
      Status answer;
      for (const auto& lun : luns)  // one path that works is enough
        if ((answer = verify(*lun, own, type, limit)) || answer.error().code == ErrorCode::conflict) break;
      return answer;
    };
    Status checked = follow_paths(device, &worker);
    if (checked)
      checked = worker->run(verify_any_path, command_limit_ * static_cast<int64_t>(worker_paths_.size() + 1));
    if (checked) {
      join_paths(device, own);
      if (auto grown = grow(*worker, device, gate); !grown) host_.warn(grown.error().text());
    }
    if (!checked && checked.error().code == ErrorCode::conflict && !gate.empty())
      if (auto closed = gates::close_gate(gate, gate_limit); !closed) host_.warn(closed.error().text());
    // The disk may return without its reservation, so a mirror must not add it before the next good check.
    host_.publish_if_set("Unreachable", checked ? "" : "1");
    std::lock_guard lock(mutex_);
    is_silent_ = !checked && checked.error().code != ErrorCode::conflict;
    if (checked) {
      good_at_ = uptime_now();
      return {};
    }
    // Somebody else has it: certain. No answer: wait a while, paths come back.
    if (checked.error().code == ErrorCode::conflict) return checked;
    if (uptime_now() - good_at_ < tolerance_) {
      host_.warn(checked.error().text() + "; trying again");
      return {};
    }
    // holdfastd may tolerate this failure of a whole disk, so its writes stay queued until it is stopped.
    if (mirror_half_) stop_queueing(device);
    return fail(checked.error().code, fmt::format("The disk has not answered for {} ms: {}",
                                                  (uptime_now() - good_at_).ms(), checked.error().text()));
  }

  Result<std::string> control(const std::string& verb) override {
    if (verb != "read-status") return Instance::control(verb);
    auto [worker, device, own, gate] = current();
    if (!worker) return std::string("The disk is not reserved by this node.");
    auto text = std::make_shared<std::string>();
    RETURN_IF_ERROR(worker->run(
        [own = own, text, limit = command_limit_](Luns& luns) -> Status {
          scsi::Lun& lun = *luns.front();
          RETURN_IF_ERROR(lun.ensure_open(limit));
          HOLDFAST_TRY(auto now, lun.read_reservation(limit));
          HOLDFAST_TRY(auto registered, lun.read_keys(limit));
          *text = now.held() ? fmt::format("reserved by {}, {}", describe_key(now.key, own.tag()),
                                           std::string(scsi::to_string(now.type)))
                             : "not reserved";
          *text += "; registered:";
          for (auto key : registered.keys) *text += " " + to_string(key);
          return {};
        },
        command_limit_ + command_limit_));
    return device.identity + ": " + *text;
  }

 private:
  explicit PhysicalDisk(sdk::Host host) : host_(host) {}

  Result<Taken> take(LunWorker& worker, Claim claim, const NvmeDisk* nvme) {
    ResetWait reset_wait(host_);
    claim.keep_waiting_for_reset = reset_wait.callback();
    auto paths = std::make_shared<Taken>();
    const auto attempt = [&](Duration limit, bool* answered) -> Status {
      // The initiators of a served disk may keep a quorum on it.
      if (nvme != nullptr && !served_whole_) RETURN_IF_ERROR(nvme->check_not_a_quorum(worker));
      paths = std::make_shared<Taken>();  // an attempt that was given up may still write its own
      const Status taken =
          worker.run([claim, paths](Luns& luns) { return acquire(luns, claim, paths.get()); }, limit,
                     [&] { reset_wait.poll(); });
      *answered = *claim.answered;
      if (!taken && *answered)
        host_.progress(fmt::format("Reserving disk {}: {}", claim.identity, taken.error().text()));
      return taken;
    };
    const Status taken = take_patiently(attempt, acquire_limit_, [this] { return !host_.cancelled(); });
    if (!taken && taken.error().code == ErrorCode::timeout && reset_wait.is_pending())
      return fail(ErrorCode::timeout,
                  fmt::format("Cannot take over the disk within AcquireTimeout ({} ms). {}",
                              acquire_limit_.ms(), scsi::pending_reset_text));
    RETURN_IF_ERROR(taken);
    return *paths;
  }

  void note_unshared_paths(const Taken& taken, const std::vector<std::string>& paths) {
    unshared_.clear();
    std::string names;
    for (const size_t index : taken.unshared) {
      unshared_.insert(paths[index]);
      append_item(names, ", ", shown_device(paths[index]));
    }
    fencing_warning_ = names.empty() ? taken.warning
                                     : fmt::format(
                                           "The disk cannot be fenced, because these paths do not share "
                                           "its reservation: {}. Use the same single gateway on all nodes",
                                           names);
  }

  void publish_warning(const Device& device) {
    std::string warning = fencing_warning_.empty() ? missing_map_warning(device) : fencing_warning_;
    if (const Status routes = may_abort_ ? Status{} : scsi::check_reset_routes(device.paths); !routes)
      append_item(warning, ". ", "The disk cannot fail over safely: " + routes.error().text());
    host_.publish_if_set("Warning", warning);
  }

  // A path that is away now may not write when it comes back, until it is registered. dm-multipath would use
  // it at once, and the file system would get the error.
  void keep_to_registered_paths(const Device& device) {
    map_is_behind_ = false;
    if (device.multipath.empty()) return;
    for (const auto& path : device.paths) {
      const bool may_write = joined_.contains(path);
      if (may_write == is_path_of(device.multipath, path)) continue;
      const Status done = may_write ? take_in_path(path, gate_limit) : leave_out_path(path, gate_limit);
      if (done) continue;
      host_.warn(done.error().text() + "; trying again");
      map_is_behind_ = true;
    }
  }

  // Repeats for `retry_for` while udev or multipathd is busy. A map that stays read-only does not fail the
  // disk, because join_paths() tries again.
  Status make_writable(const Device& device, Duration retry_for = {}) {
    const KeepWaiting keep_waiting =
        host_.pending(fmt::format("Waiting for a writable multipath map of disk {}.", device.identity));
    for (const Instant until = uptime_now() + retry_for;;) {
      RETURN_IF_ERROR(set_read_only(device, false, gate_limit));
      const Status reloaded = make_map_writable(device, gate_limit);
      if (reloaded) return {};
      if (reloaded.error().code != ErrorCode::timeout || uptime_now() >= until || !keep_waiting()) {
        host_.warn(reloaded.error().text() + "; trying again");
        return {};
      }
    }
  }

  // Follows a LUN that was enlarged: its paths, their map and the write gate.
  Status grow(LunWorker& worker, const Device& device, const std::string& gate) {
    if (!device.kernel()) return {};
    auto size = std::make_shared<uint64_t>(0);
    RETURN_IF_ERROR(worker.run(
        [size, limit = command_limit_](Luns& luns) -> Status {
          Status asked = fail(ErrorCode::unreachable, "no path to the disk is open", 0,
                              "Check the paths with: multipath -ll");
          for (const auto& lun : luns) {
            if (!lun->is_open() || lun->stands_by()) continue;
            const auto told = lun->measure(limit);
            if (told) *size = *told;
            asked = told.transform([](uint64_t) {});
            if (told) break;
          }
          return asked;
        },
        command_limit_ * 2));
    const std::string used = gate.empty() ? device.node() : gate_device_;
    const uint64_t before = bytes_of(used);
    if (*size <= before) return {};
    for (const auto& path : joined_)
      if (bytes_of(path) < *size) RETURN_IF_ERROR(rescan_size(path, gate_limit));
    if (!device.multipath.empty() && bytes_of(device.multipath) < *size)
      RETURN_IF_ERROR(enlarge_multipath(device.multipath, gate_limit));
    if (!gate.empty()) {
      RETURN_IF_ERROR(gates::grow_gate(gate, device.node(), token_, generation_, gate_limit));
      // The new table knows nothing of a terminate that closed the old one meanwhile.
      std::lock_guard lock(mutex_);
      if (leaving_) return gates::close_gate(gate, gate_limit);
    }
    host_.info(
        fmt::format("Disk {} has grown from {} to {} MiB. Grow its contents with: holdfast disk grow {}",
                    device.identity, before >> 20, bytes_of(used) >> 20, shell_word(resource_)));
    return {};
  }

  static std::string plain_name(const Device& device) { return gates::gate_name(device.identity, 0, 0); }

  // A disk that is used as it is has the kernel's own.
  Status publish_partitions(const Device& device, const std::string& node) {
    if (!device.kernel() || served_whole_) {
      host_.publish("Partitions", "");
      return {};
    }
    const bool as_it_is = gate_.empty() && device.multipath.empty();
    HOLDFAST_TRY(const auto partitions, open_partitions(node,
                                                        as_it_is        ? ""
                                                        : gate_.empty() ? plain_name(device)
                                                                        : gate_,
                                                        gate_limit));
    host_.publish("Partitions", to_text(partitions));
    return {};
  }

  Status configure(const sdk::Context& context) {
    resource_ = context.resource();
    HOLDFAST_TRY(text_, context.required("Device"));
    HOLDFAST_TRY(command_limit_, context.milliseconds("CommandTimeout", 2000, 50, 60000));
    HOLDFAST_TRY(acquire_limit_, context.milliseconds("AcquireTimeout", 90000, 100, 600000));
    HOLDFAST_TRY(tolerance_, context.milliseconds("UnreachableTolerance", 45000, 0, 600000));
    return {};
  }

  Result<std::shared_ptr<LunWorker>> make_worker(const std::vector<std::string>& paths) const {
    return worker_for(paths, initiator_, isid_qualifier_);
  }

  // Replaces `worker` if the working paths have changed. A multipath map outlives its paths: they can return
  // under other names, and another LUN can get an old name. A disk without a map depends on its first paths.
  Status follow_paths(const Device& device, std::shared_ptr<LunWorker>* worker) {
    if (device.multipath.empty()) return {};
    const auto now = find_paths(device.identity);
    // The monitor would take not_found as final, and not wait for SharedOutageTolerance.
    if (!now)
      return fail(ErrorCode::unreachable, "The kernel has removed all paths to the disk", 0,
                  "Check the paths with: multipath -ll");
    std::vector<std::string> paths = paths_to_open(*now);
    // An unshared path shows no reservation, so ask the registered paths first.
    std::ranges::stable_partition(paths, [this](const std::string& path) { return joined_.contains(path); });
    if (paths == worker_paths_) return {};
    HOLDFAST_TRY(*worker, make_worker(paths));
    worker_paths_ = std::move(paths);
    std::lock_guard lock(mutex_);
    if (worker_) worker_ = *worker;  // null after a concurrent terminate
    device_.paths = now->paths;
    device_.working = now->working;
    return {};
  }

  // A path that is not registered may not write. One that appears is registered by the service (disk_guard.h)
  // before anybody uses it; this is for one that came back as what it was, and for what the service could not
  // do then.
  void join_paths(const Device& device, ReservationKey own) {
    if (!device.kernel()) return;
    auto now = find_paths(device.identity);
    if (!now) return;
    publish_warning(*now);
    // The map is found through its paths, and the only path left may be outside of it.
    if (now->multipath.empty()) now->multipath = device.multipath;
    const std::set<std::string> working(now->paths.begin(),
                                        now->paths.begin() + static_cast<long>(now->working));
    std::erase_if(joined_, [&](const auto& path) { return !working.contains(path); });
    bool one_more = false;
    for (const auto& path : working) {
      if (joined_.contains(path) || unshared_.contains(path)) continue;
      auto worker = make_worker({path});
      auto ours = std::make_shared<bool>(false);
      Status done = worker ? (*worker)->run(
                                 [own, ours, limit = command_limit_](Luns& luns) {
                                   auto joined = scsi::join_own(*luns.front(), own.tag(), own.node(), limit);
                                   *ours = joined.value_or(false);
                                   return joined.transform([](bool) {});
                                 },
                                 command_limit_ * 3)
                           : std::unexpected(worker.error());
      if (!done)
        host_.warn(fmt::format("Cannot register path {}: {}; trying again", path, done.error().text()));
      if (!done || !*ours) continue;
      joined_.insert(path);
      one_more = true;
      host_.info(fmt::format("Path {} to the disk works again.", path));
    }
    if (one_more || map_is_behind_) keep_to_registered_paths(*now);
    // The udev rule protects a new path unless the disk is mounted or has a write gate.
    if (has_read_only_map(*now) && !host_.cancelled())
      if (const Status done = make_writable(*now); !done) host_.warn(done.error().text());
  }

  // What dependents use: the write gate where the kernel has one, else the disk itself.
  Result<std::string> make_gate(const Device& device, const sdk::Context& context) {
    // Of a URL only what may be seen: it can carry a password.
    if (!device.kernel()) return device.identity;
    if (const auto advice = nvme_advice(nvme_controllers(device.paths.front())); !advice.empty())
      host_.warn(fmt::format("Disk {}: {}", device.identity, advice));
    if (context.gate_token() == 0) return device.node();
    const std::string name = gates::gate_name(device.identity, context.generation(), context.gate_token());
    // Of an attempt that ended half way.
    RETURN_IF_ERROR(gates::remove_gate(name, gate_limit));
    RETURN_IF_ERROR(host_.record("gate", name));
    {
      std::lock_guard lock(mutex_);
      gate_ = name;
    }
    HOLDFAST_TRY(auto gate, gates::make_gate(name, device.node(), context.gate_token(), context.generation(),
                                             gate_limit));
    gate_device_ = gate.device;
    return gate.device;
  }

  // Whoever writes to it now would do so behind its next owner's back. The reservation stops that too, once
  // another node has it.
  void protect(const Device& device) {
    if (auto done = set_read_only(device, true, gate_limit); !done) host_.warn(done.error().text());
  }

  struct Current {
    std::shared_ptr<LunWorker> worker;
    Device device;
    ReservationKey own;
    std::string gate;
  };
  Current current() {
    std::lock_guard lock(mutex_);
    return {worker_, device_, own_, gate_};
  }
  // From now on nothing may open the gate again.
  Current leave() {
    std::lock_guard lock(mutex_);
    leaving_ = true;
    if (std::exchange(is_silent_, false)) stop_queueing(device_);
    return {worker_, device_, own_, gate_};
  }
  std::shared_ptr<NvmeDisk> forget() {
    std::lock_guard lock(mutex_);
    if (worker_) host_.forget("device", device_.identity);
    if (!gate_.empty()) host_.forget("gate", gate_);
    gate_.clear();
    worker_.reset();
    return std::exchange(nvme_, nullptr);
  }

  sdk::Host host_;
  std::string text_;
  Duration command_limit_, acquire_limit_, tolerance_;
  // Touched by serialised calls only.
  std::string initiator_;
  int64_t isid_qualifier_ = 1;
  bool served_whole_ = false, mirror_half_ = false, may_abort_ = false;
  scsi::ReservationType type_{};
  std::vector<std::string> worker_paths_;  // in the order of the worker's Luns
  std::set<std::string> joined_;           // paths that are registered
  std::set<std::string> unshared_;  // paths that have reservations of their own, and are never registered
  bool map_is_behind_ = false;      // multipathd has not done what it was told about one
  std::string resource_, gate_device_, fencing_warning_;
  uint64_t token_ = 0, generation_ = 0;  // of the write gate

  std::mutex mutex_;  // guards what follows
  Device device_;
  std::shared_ptr<LunWorker> worker_;
  std::shared_ptr<NvmeDisk> nvme_;  // null for a SCSI disk
  ReservationKey own_;
  std::string gate_;  // its name; empty: there is none
  bool leaving_ = false;
  bool is_silent_ = false;  // the last check got no answer
  Instant good_at_;
};

}  // namespace
}  // namespace holdfast::disk

HOLDFAST_PLUGIN(holdfast::disk::PhysicalDisk, "physical-disk", "Reserves a shared disk", 0)
