#include "simulation/mirror_history.h"

#include "base/mirror_record.h"
#include "model/state/disks.h"
#include "proto/published.h"

#include <utility>

namespace holdfast::sim {
namespace {

// Mirror m runs on the disk resources a and b. A third LUN replaces either half.
class MirrorHistory final : public Driver {
 public:
  explicit MirrorHistory(const WorldConfig& config)
      : Driver(config, "mirror", 0x3177ULL), has_gates_(config.gates), disks_(world_.mirror_disks()) {}
  ~MirrorHistory() override {
    disks_.on_violation = nullptr;
    disks_.on_acknowledged = nullptr;
  }

 private:
  void play_events() override {
    set_up();
    if (is_sound() && record().current.size() == 2 && random_.chance(40)) lose_a_room();
    for (int step = 0; step < 7 && is_sound(); ++step) {
      if (random_.chance(65))
        inject_fault();
      else
        give_command();
      pass(random_.chance(50) ? 1500 : 15'000);
      if (random_.chance(35)) repair();
      if (const int member = world_.any_member(); member != 0 && (!backup_ || random_.chance(20)))
        backup_ = world_.service(member).stored_replica();
    }
    world_.on_trace = nullptr;
    if (is_sound()) recover();
  }

  void pass(uint64_t ms_max) { world_.run(Duration::milliseconds(below(ms_max))); }
  void act(const std::string& line) { (void)world_.act(line); }
  void command(const std::string& words) {
    act_on(world_.any_member(), "command", words);
    world_.run(Duration::milliseconds(50));
  }
  // Returns true if the command succeeds.
  bool await_command(const std::string& words) {
    world_.run(Duration::milliseconds(500));  // for the answers to earlier commands
    answer_.reset();
    command(words + " wait");
    return world_.run_until([&] { return answer_.has_value(); }, Duration::seconds(60)) &&
           answer_->error() == 0;
  }
  const core::Tree& tree() {
    static const core::Tree empty;
    const int member = world_.any_member();
    return member == 0 ? empty : world_.service(member).core()->tree();
  }
  MirrorRecord record() { return MirrorRecord::parse(tree().get("resources/m", core::resource::Chosen)); }
  int owner() {
    const uint64_t id = tree().get("groups/g1", core::group::Owner);
    return id == 0 ? any_node() : static_cast<int>(id);
  }
  std::string any_half() { return random_.chance(50) ? "a" : "b"; }
  // Returns the name of the LUN in the world: "1" to "3".
  std::string lun_of(const std::string& half) {
    const std::string disk = core::disk_of(tree(), half);
    return disk.empty() ? "1" : disk.substr(disk.size() - 1);
  }
  HalfImage& image_of(const std::string& lun) { return disks_.images[world_.target(lun)]; }
  void cut_from_all(const std::string& lun) {
    for (int node = 1; node <= world_.nodes(); ++node) act_on(node, "lun-cut " + lun);
  }
  bool is_mirrored() {
    return world_.is_online("g1") &&
           published_value(tree().get("resources/m", core::resource::Published), published_name::only_copy)
               .empty();
  }

  void set_up() {
    disks_.on_violation = [this](const std::string& what) { world_.fail("mirror: " + what); };
    disks_.on_acknowledged = [this](int node) { check_current_halves(node); };
    for (int node = 1; node <= world_.nodes(); ++node) {
      world_.machine(node).has_old_module = random_.chance(10);
      act_on(node, "start");
    }
    await("the start of the cluster", Duration::seconds(60), [&] { return world_.together(); });
    command("CLUSTER_SET - - HeartbeatIntervalMs=300 LeaseMarginMs=500");
    command("CLUSTER_UPGRADE - -");
    command("GROUP_CREATE g1 - PersistentState=0");
    command("RESOURCE_CREATE a - Group=g1 Type=physical-disk Device=naa.6001");
    command("RESOURCE_CREATE b - Group=g1 Type=physical-disk Device=naa.6002");
    command("RESOURCE_CREATE m - Group=g1 Type=md-mirror ArrayName=m Dependencies=a|b");
    command("RESOURCE_CREATE fs - Group=g1 Type=filesystem MountPoint=/m Dependencies=m");
    command("GROUP_ONLINE g1 -");
    await("the first start", Duration::seconds(60), [&] { return is_mirrored(); });
    pass(2000);
    const bool may_guarantee = has_gates_ && !world_.machine(owner()).has_old_module;
    expect(record().current.size() == (may_guarantee ? 2U : 0U),
           "the guarantee is wrong: " + record().text());
  }

  // While holdfastd is away on the writing node, no member may know the newest record.
  void check_current_halves(int writer) {
    if (world_.service(writer).core() == nullptr) return;
    for (const auto& identity : record().current) {
      const HalfImage& half = image_of(identity.substr(identity.size() - 1));
      for (size_t block = 0; block < half.blocks.size(); ++block)
        expect(half.blocks.at(block) >= disks_.acknowledged.at(block) || half.bad_blocks.contains(block),
               fmt::format("the current half {} lacks an acknowledged write", identity));
    }
  }

  void lose_a_room() {
    const int old_owner = owner(), lost = random_.chance(70) ? old_owner : any_node();
    const std::string lost_lun = random_.chance(50) ? "1" : "2";
    if (random_.chance(60)) {
      act_on(lost, "power-off");
      cut_from_all(lost_lun);
    } else {
      act(fmt::format("partition 0|{}", lost));
      for (int node = 1; node <= world_.nodes(); ++node)
        act_on(node, "lun-cut " + std::string((node == lost) == (lost_lun == "1") ? "2" : "1"));
    }
    world_.run(Duration::seconds(5));
    const Blocks before = disks_.acknowledged;
    await("the recovery from the loss of a room", Duration::seconds(120),
          [&] { return disks_.acknowledged != before && world_.is_online("g1"); });
  }

  void inject_fault() {
    const int node = random_.chance(75) ? owner() : any_node();
    const std::string lun = lun_of(any_half());
    switch (below(14)) {
      case 0:
      case 1:
        return cut_from_all(lun);
      case 2:
        return act_on(node, "lun-cut " + lun);
      case 3:
        if (random_.chance(50)) cut_from_all(lun);
        pass(random_.chance(50) ? 1 : 5000);
        world_.machine(node).has_old_module = random_.chance(15);
        return act_on(node, "power-off");
      case 4:
        act(fmt::format("partition 0|{}", node));
        for (int other = 1; other <= world_.nodes(); ++other)
          if (other != node) act_on(other, "lun-cut " + lun);
        return;
      case 5:
        act_on(node, "pause", std::to_string(below(8000)));
        return random_.chance(50) ? act_on(any_node(), "lun-cut " + lun) : void();
      case 6:
        return act_on(node, random_.chance(50) ? "kill-monitor" : "kill");
      case 7:
        cut_from_all("quorum");
        return cut_from_all(lun);
      case 8:
        image_of(lun).fails_read = true;
        return;
      case 9:
        image_of(lun).fails_flush = true;
        return;
      case 10:
        image_of(lun).fails_write = has_bad_blocks_ = true;
        return;
      case 11:
        return disturb_next_start(lun);
      default:
        act_on(node, "power-off");
        if (random_.chance(60)) disturb_next_start(lun);
    }
  }

  // A fault comes shortly after the next commit of the record.
  void disturb_next_start(const std::string& lun) {
    world_.on_trace = [this, lun, is_armed = true](const std::string& line) mutable {
      if (line.find("UPDATE (state of") == std::string::npos || line.find(" m ") == std::string::npos ||
          !std::exchange(is_armed, false))
        return;
      world_.time().after(Duration::milliseconds(below(random_.chance(50) ? 200 : 2000)), [this, lun] {
        if (is_recovering_) return;
        if (random_.chance(50)) act_on(owner(), "power-off");
        if (random_.chance(80)) cut_from_all(lun);
      });
    };
  }

  void give_command() {
    const std::string half = any_half();
    switch (below(8)) {
      case 0:
      case 1:
        return command(fmt::format("GROUP_MOVE g1 n{}", any_node()));
      case 2:
        return command(fmt::format("RESOURCE_OFFLINE {} -", half));
      case 3:
        return command("GROUP_ONLINE g1 -");
      case 4:
        replace(half);
        if (random_.chance(50)) return;
        world_.run(Duration::seconds(35));  // The copy to the new LUN clears the bitmap.
        return replace(half);
      case 5:
        return force(half);
      case 6:
        return rebuild_from_old_state();
      default:
        command("GROUP_OFFLINE g1 -");
        pass(3000);
        if (random_.chance(50)) cut_from_all(lun_of(half));
        command("GROUP_ONLINE g1 -");
    }
  }

  // The unused LUN may be an earlier half.
  void replace(const std::string& half) {
    if (!await_command(fmt::format("RESOURCE_OFFLINE {} -", half))) return;
    // Only the guarantee tells which disk an offline mirror needs.
    if (!world_.is_online("g1") && record().current.empty() && record().survivor.empty()) return;
    const int unused = 6 - (lun_of("a")[0] - '0') - (lun_of("b")[0] - '0');
    has_replaced_ = true;
    command(fmt::format("RESOURCE_SET {} - Device=naa.600{}", half, unused));
    command(fmt::format("RESOURCE_ONLINE {} -", half));
  }

  // Writes may be lost only if the request is granted.
  void force(const std::string& half) {
    world_.on_trace = nullptr;
    world_.run(Duration::seconds(2));
    if (!await_command("GROUP_OFFLINE g1 -")) return;
    const std::string identity = core::disk_of(tree(), half);
    if (identity.empty()) return command("GROUP_ONLINE g1 -");  // during a regroup
    const bool may_lose = std::exchange(disks_.may_lose, true);
    const bool has_succeeded = await_command("RESOURCE_ONLINE m - Survivor=" + half);
    expect(!has_succeeded || world_.any_member() == 0 || record().forced == identity,
           "--survivor succeeds on the other half");
    if (!has_succeeded && await_command("GROUP_OFFLINE g1 -") && record().forced != identity)
      disks_.may_lose = disks_.may_lose && may_lose;
    command("GROUP_ONLINE g1 -");
  }

  // The record in the backup is outdated, and the half that is ahead is away at the next start.
  void rebuild_from_old_state() {
    core::Tree old;
    if (!backup_ || !old.load(backup_->tree()) || !old.exists("resources/fs") || has_replaced_ ||
        !world_.together())
      return;
    has_lost_record_ = true;
    const std::string half = any_half(), behind = lun_of(half), ahead = lun_of(half == "a" ? "b" : "a");
    cut_from_all(behind);
    world_.run(Duration::seconds(8));
    for (int node = 1; node <= world_.nodes(); ++node) act_on(node, "power-off");
    world_.run(Duration::seconds(10));
    world_.rebuild_quorum(backup_.get(), "/dev/first");
    repair();
    if (random_.chance(70)) cut_from_all(ahead);
    pass(60'000);
  }

  void repair() {
    act("heal-network");
    for (int node = 1; node <= world_.nodes(); ++node) {
      for (const char* lun : {"quorum", "1", "2", "3"}) act_on(node, fmt::format("lun-mend {}", lun));
      act_on(node, "power-on");
      act_on(node, "start");
    }
    if (random_.chance(50)) pass(20'000);
  }

  // With both halves, only a replaced half, a lost record or bad blocks may leave a choice to the
  // administrator.
  void recover() {
    is_recovering_ = true;
    world_.heal();
    for (auto& [target, half] : disks_.images) half.fails_read = half.fails_write = half.fails_flush = false;
    await("the return of the nodes", Duration::seconds(120), [&] { return world_.together(); });
    world_.run(Duration::seconds(15));  // Commands that have waited for the quorum end.
    bool is_online = false;
    for (int attempt = 0; attempt < 3 && is_sound() && !is_online; ++attempt)
      is_online = await_command("GROUP_ONLINE g1 -");
    if (!is_online)
      return expect(has_bad_blocks_ || has_replaced_ || has_lost_record_,
                    "the group does not start with both halves");
    if (has_bad_blocks_) return;
    await("the copy", Duration::seconds(180), [&] {
      const MirrorRecord now = record();
      return is_mirrored() && now.survivor.empty() && now.forced.empty();
    });
    world_.run(Duration::seconds(5));
    if (!is_sound() || !is_mirrored() || !await_command("GROUP_OFFLINE g1 -")) return;
    const HalfImage &a = image_of(lun_of("a")), &b = image_of(lun_of("b"));
    for (size_t block = 0; block < a.blocks.size(); ++block)
      expect(a.blocks.at(block) == b.blocks.at(block) || (!a.superblock->clean && a.bitmap.contains(block)),
             "the halves differ after the copy");
  }

  const bool has_gates_;
  MirrorDisks& disks_;
  std::shared_ptr<const disk::Checkpoint> backup_;
  bool has_bad_blocks_ = false, has_replaced_ = false, has_lost_record_ = false, is_recovering_ = false;
};

}  // namespace

Outcome play_mirror_history(uint64_t seed, bool keep_log) {
  Random random(seed);
  WorldConfig config;
  config.seed = seed;
  config.nodes = random.chance(70) ? 2 : 3;
  config.networks = 1;
  config.disks = 3;
  config.gates = random.chance(90);
  config.keep_log = keep_log;
  return MirrorHistory(config).play();
}

}  // namespace holdfast::sim
