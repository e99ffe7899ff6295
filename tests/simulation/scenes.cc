#include "simulation/scenes.h"

#include "model/properties/bounds.h"

namespace holdfast::sim {
namespace {

class Scenes {
 public:
  Scenes(Random& random, int nodes, int disks, bool& damages, const AddStep& add)
      : random_(random), n_(nodes), disks_(disks), damages_(damages), add_(add) {}

  void play() {
    const int who = any(), other = who % n_ + 1;
    switch (random_.below(26)) {
      case 25:
        return returns_with_queued_writes(who, other);
      case 24:
        return maintenance_called_off(who, other);
      case 23:
      case 22:
        return maintenance(who, other);
      case 21:
        return told_late(who, other);
      case 20:
        return passed_on(who, other);
      case 19:
        return swept_in_vain(who, other);
      case 18:
        return late_expiry(who, other);
      case 17:
        return odd_takeover(who);
      case 16:
        return wakes_after_amnesia(who);
      case 15:
        return cut_off_while_it_stops(who, other);
      case 14:
        return hasty_end(who, other);
      case 13:
        return patient_cluster(who);
      case 12:
        return deaf_and_blind(who);
      case 11:
        return long_lease_untold(who);
      case 10:
        return sleeps_in_its_contest(who);
      case 8:
        return returns_alone(who, other);
      case 9:
        return shortened(who, other);
      case 0:
        return old_echoes(who);
      case 1:
        return latecomer(who, other);
      case 2:
        return sleeper(who);
      case 3:
        return cold_partition();
      case 4:
        return slow_mover(who);
      case 5:
        return lost_record();
      case 6:
        return amnesia(who);
      default:
        return orphans(who);
    }
  }

 private:
  std::string below(uint64_t n) { return std::to_string(random_.below(n)); }
  static std::string node(int id) { return std::to_string(id); }
  int any() { return 1 + static_cast<int>(random_.below(static_cast<uint64_t>(n_))); }
  void add(std::string what, int64_t later_ms = 0) { add_(std::move(what), later_ms); }
  std::string group() { return "g" + std::to_string(1 + random_.below(static_cast<uint64_t>(disks_))); }
  int64_t within(uint64_t ms) { return static_cast<int64_t>(random_.below(ms)); }
  void cut_off(int who, int64_t later_ms) {
    for (int id = 1; id <= n_; ++id) {
      if (id == who) continue;
      add("cut " + node(who) + " " + node(id) + " all", later_ms);
      add("cut " + node(id) + " " + node(who) + " all", later_ms);
    }
  }
  std::string quorum_or_disk() { return random_.chance(50) ? "quorum" : "1"; }

  // A node is no longer heard, and what the others said before arrives late: how old is its lease?
  void old_echoes(int who) {
    const int64_t late = 100 + within(1400);
    for (int id = 1; id <= n_; ++id) {
      if (id == who) continue;
      add("clog " + node(id) + " " + node(who) + " " + std::to_string(late));
      add("cut " + node(who) + " " + node(id) + " all", within(200));
      add("cut " + node(id) + " " + node(who) + " all", late);
    }
    add("heal-network", late + 3000 + within(4000));
  }

  // A group leaves a node and returns while a write of the first ownership is still queued there.
  void returns_with_queued_writes(int who, int other) {
    const std::string move = "command " + node(other) + " GROUP_MOVE g1 n";
    add(move + node(who));
    add("stall-writes 1 " + node(who) + " " + std::to_string(4000 + within(14000)), 1000);
    add(move + node(other), 2000);
    if (random_.chance(30)) {
      add("kill " + node(who), 2000 + within(100));
      add("start " + node(who), 2500);
    }
    add(move + node(who), 3000 + within(3000));
  }

  // A node joins just after another was removed, and gets what that one may still run.
  void latecomer(int who, int removed) {
    add("kill-all " + node(who));
    add("command " + node(removed % n_ + 1) + " GROUP_SET " + group() +
            " - AutoFailbackType=1 PreferredOwners=n" + node(who),
        100);
    cut_off(removed, 1500 + within(1000));
    add("start " + node(who), 1500 + within(2500));
    add("heal-network", 8000);
  }

  // The owner of the quorum restarts and hears nobody, who are still there: their leases are long.
  void returns_alone(int who, int other) {
    add("command " + node(other) + " CLUSTER_SET - - HeartbeatTimeoutMs=3000");
    add("command " + node(other) + " QUORUM_MOVE - n" + node(who));
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(other), 300);
    const int64_t at = 2500 + within(1000);
    cut_off(who, at);
    add("kill-all " + node(who), at);
    add("start " + node(who), at + 10 + within(300));
    add("heal-network", at + 6000);
  }

  // The timing becomes shorter just before a node is cut off, whose lease is of before; who joins then gets
  // its group, and never knew of that timing.
  void shortened(int joiner, int removed) {
    const std::string third = node(removed % n_ + 1);
    add("command " + third + " CLUSTER_SET - - HeartbeatTimeoutMs=3000");
    add("command " + third + " GROUP_MOVE g1 n" + node(removed), 300);
    add("kill-all " + node(joiner), 2500);
    const int64_t at = 5700 + within(300);
    add("command " + third + " CLUSTER_SET - - HeartbeatTimeoutMs=300", at);
    cut_off(removed, at + 5 + within(100));
    add("start " + node(joiner), at + 100 + within(400));
    for (int64_t later = 600; later < 1500; later += 300)
      add("command " + third + " GROUP_MOVE g1 n" + node(joiner), at + later);
    add("heal-network", at + 6000);
  }

  // The cluster lets a view without its quorum LUN live for longer than those know who form meanwhile.
  void patient_cluster(int who) {
    add("command " + node(who % n_ + 1) + " CLUSTER_SET - - QuorumStallMaxMs=30000");
    add("command " + node(who % n_ + 1) + " GROUP_MOVE g1 n" + node(who), 100);
    const int64_t cut = 3000 + within(2000);
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("kill-all " + node(id), 1500);
    cut_off(who, cut);
    add("lun-cut quorum " + node(who), cut);
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("start " + node(id), cut + within(100));
    add("heal-network", cut + 30'000);
  }

  // The last member ends in an orderly way just after it removed a node that still serves; who comes next
  // forms at once.
  void hasty_end(int who, int last) {
    const int next = last % n_ + 1;
    add("command " + node(last) + " CLUSTER_SET - - LeaseMarginMs=4000");
    add("command " + node(last) + " GROUP_MOVE g1 n" + node(who), 100);
    for (int id = 1; id <= n_; ++id)
      if (id != who && id != last) add("kill-all " + node(id), 1500);
    const int64_t cut = 7000 + within(500);
    cut_off(who, cut);
    cut_off(last, cut);
    add("lun-cut quorum " + node(who), cut);
    add("shutdown " + node(last), cut + 500 + within(1500));
    if (next != who) add("start " + node(next), cut + within(1500));
    add("heal-network", cut + 8000);
  }

  // A lease becomes long and short again while no heartbeat arrives, which would tell how long it is; then
  // its node is cut off.
  void long_lease_untold(int who) {
    const std::string third = node(who % n_ + 1);
    add("command " + third + " GROUP_MOVE g1 n" + node(who));
    const int64_t at = 1500 + within(100);
    add("loss 100 0 0", at);
    add("command " + third + " CLUSTER_SET - - LeaseMarginMs=5000", at + 50 + within(100));
    if (random_.chance(50))
      add("command " + third + " CLUSTER_SET - - LeaseMarginMs=300", at + 250 + within(100));
    const int64_t cut = at + 650 + within(200);
    cut_off(who, cut);
    add("loss 0 0 0", cut);
    add("lun-cut quorum " + node(who), cut);
    add("lun-mend quorum " + node(who), cut + 8000);
    add("heal-network", cut + 8000);
  }

  // The last member reaches neither the others nor the quorum LUN, until they have formed without it.
  void deaf_and_blind(int who) {
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("kill-all " + node(id), 300 + within(500));
    cut_off(who, 3000);
    add("lun-cut quorum " + node(who), 3000);
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("start " + node(id), 3100 + within(400));
    add("lun-mend quorum " + node(who), 30'000);
    add("heal-network", 30'000);
  }

  // The last member sleeps until the others have formed without it, and wakes up where it does not hear them.
  void sleeper(int who) {
    const int64_t asleep = 23'500 + within(6000);  // its beacon has to stand still for 21.3 s
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("kill-all " + node(id), 300 + within(500));
    cut_off(who, 3000);
    add("pause " + node(who) + " " + std::to_string(asleep), 3500 + within(300));
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("start " + node(id), 3600 + within(400));
    add("heal-network", 3500 + asleep + 6000);
  }

  // The same, but it falls asleep while it removes them, and gets on with that when the first one is about to
  // form.
  void sleeps_in_its_contest(int who) {
    const int64_t killed = 300, contest = killed + 900, start = contest + 300 + within(300);
    const int64_t forms = start + 21'400;
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("kill-all " + node(id), killed);
    const auto length = std::to_string(forms - contest - 3500 + within(1500));
    add("pause-after " + node(who) + " " + below(15 + 15 * static_cast<uint64_t>(n_)) + " " + length,
        contest);
    add("lun-cut quorum " + node(who), start);
    add("lun-mend quorum " + node(who), forms - 600 + within(700));
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("start " + node(id), start);
    cut_off(who, start);
    add("heal-network", forms + 3000);
  }

  // Everybody starts, and is on its own when one is about to form; the others come a little later, and reach
  // the LUN only then, while the first one loses it. What they last heard of that one is no news any more.
  void cold_partition() {
    const int64_t forms = 300 + core::forming_grace(core::Timing{}).ms(), at = forms - within(100);
    const int first = random_.chance(70) ? n_ : any();
    for (int id = 1; id <= n_; ++id) {
      add("kill-all " + node(id));
      if (id != first) {
        add("lun-cut quorum " + node(id));
        add("lun-mend quorum " + node(id), forms + within(400));
      }
      add("start " + node(id), id == first ? 300 : 900 + within(300));
    }
    for (int id = 1; id <= n_; ++id) cut_off(id, at);
    add("lun-cut quorum " + node(first), forms + 450);
    add("lun-mend quorum " + node(first), at + 5000);
    add("heal-network", at + 5000);
  }

  // A node that is to take a disk stands still between two of its commands, while another one takes it, and
  // goes on where nobody tells it.
  void slow_mover(int who) {
    add("lun-faults 1 0 900");
    add("command " + node(any()) + " GROUP_MOVE g1 n" + node(who));
    const int64_t at = 200 + within(3000);
    const int64_t asleep = 3000 + within(5000);
    add("pause " + node(who) + " " + std::to_string(asleep), at);
    add("lun-faults 1 0 0", at);
    cut_off(who, at);
    add("heal-network", at + asleep + 2500);
  }

  // A record of the log was never written, the one behind it was; everybody dies, twice.
  void lost_record() {
    damages_ = false;
    for (int64_t i = 0; i < 60; ++i) add("update " + node(any()), i * 5);
    add("damage quorum lose", within(60));
    for (int64_t at : {310, 4800})
      for (int id = 1; id <= n_; ++id) {
        add("kill-all " + node(id), at + within(40));
        add("start " + node(id), at + 300);
      }
  }

  // The target forgets who may write, and puts down what was under way, while its owner is cut off.
  void amnesia(int who) {
    const std::string which = quorum_or_disk();
    add("lun-faults " + which + " 0 0 " + std::to_string(300 + random_.below(700)));
    for (int64_t i = 0; i < 8; ++i) add("update " + node(who), 100 + i * 150);
    cut_off(who, within(1000));
    const auto later = 200 + within(2500);
    add("restart-target " + which + (random_.chance(70) ? " forgotten" : " kept") + " writes", later);
    add("lun-faults " + which + " 0 0 0", 3000);
    add("heal-network", 6000 + within(3000));
  }

  // An update is with some of the members when its owner dies.
  void orphans(int who) {
    add("clog " + node(who) + " " + node(who % n_ + 1) + " 1500");
    if (random_.chance(50)) add("lun-faults quorum 0 800");
    for (int64_t i = 0; i < 6; ++i) add("update " + node(any()), i * 20);
    const auto later = 40 + within(150);
    add((random_.chance(50) ? "kill-all " : "power-off ") + node(who), later);
    add("lun-faults quorum 0 0", 600);
    add("power-on " + node(who), 4000);
    add("start " + node(who), 4100);
  }

  // What is being stopped for a move takes long, and its node is cut off meanwhile.
  void cut_off_while_it_stops(int who, int other) {
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(who));
    add("resources 0 1000 0 0", 3000);
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(other), 3000 + within(1000));
    const int64_t cut = 4000 + within(1500);
    cut_off(who, cut);
    add("lun-cut quorum " + node(who), cut);
    add("reload " + node(who), cut + 3000);
    add("resources 0 0 0 0", cut + 100);
    add("lun-mend quorum " + node(who), cut + 12'000);
    add("heal-network", cut + 12'000);
  }

  // A group is taken from a removed node, and moved on while the lease of that one still counts.
  void passed_on(int who, int other) {
    add("command " + node(other) + " CLUSTER_SET - - LeaseMarginMs=4000");
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(who), 100);
    const int64_t cut = 5000 + within(1000);
    cut_off(who, cut);
    add("lun-cut quorum " + node(who), cut);
    for (int64_t later = 800; later < 3500; later += 200 + within(200))
      add("command " + node(other) + " GROUP_MOVE g1 -", cut + later);
    add("lun-mend quorum " + node(who), cut + 9000);
    add("heal-network", cut + 9000);
  }

  // A monitor dies, what it ran cannot be ended, and somebody moves the group just then.
  void swept_in_vain(int who, int other) {
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(who));
    const int64_t dies = 3000 + within(2000);
    add("resources 500 0 0 0", dies);
    add("kill-monitor " + node(who), dies);
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(other), dies + within(400));
    add("resources 0 0 0 0", dies + 3000 + within(5000));
  }

  // A service stands still, and its monitor too before the lease ends: the address that it served only
  // expires, and the next owner comes just then. (The monitor of one that dies takes it away at once.)
  void late_expiry(int who, int other) {
    add("command " + node(other) + " CLUSTER_SET - - HeartbeatTimeoutMs=300");
    add("command " + node(other) + " CLUSTER_SET - - LeaseMarginMs=100", 50);
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(who), 100);
    const int64_t stops = 4000 + within(1000);
    add("stop " + node(who) + " 8000", stops);
    add("stop-monitor " + node(who) + " 8000", stops + within(400));
  }

  // Writes of the last owner of the quorum are still to land, and the target is moody when it is taken over.
  void odd_takeover(int who) {
    add("command " + node(any()) + " QUORUM_MOVE - n" + node(who));
    const int64_t dies = 2500 + within(1000);
    add("lun-faults quorum 0 0 " + std::to_string(300 + random_.below(600)), dies - 500);
    for (int64_t i = 0; i < 20; ++i) add("update " + node(any()), dies - 400 + i * 20);
    add("lun-faults quorum 0 0 500 " + std::to_string(50 + random_.below(250)), dies);
    add((random_.chance(50) ? "kill-all " : "power-off ") + node(who), dies);
    add("lun-faults quorum 0 0 0 0", dies + 4000);
    add("power-on " + node(who), dies + 6000);
    add("start " + node(who), dies + 6100);
  }

  // The owner of the quorum sleeps until another one has it. The target forgets who may write, or comes back
  // with what it knew long ago, just before it is awake and writes its next beacon.
  void wakes_after_amnesia(int who) {
    add("command " + node(any()) + " QUORUM_MOVE - n" + node(who));
    const int64_t sleeps = 2500 + within(500), asleep = 3000 + within(1000);
    add("pause " + node(who) + " " + std::to_string(asleep), sleeps);
    cut_off(who, sleeps);
    if (random_.chance(50)) {
      add("remember quorum", sleeps);
      const int64_t restarts = sleeps + asleep - within(200);
      add("restart-target quorum stale", restarts);
      // Else the new owner has set that right before the sleeper's second beacon.
      for (int id = 1; id <= n_; ++id) {
        if (id == who) continue;
        add("lun-cut quorum " + node(id), restarts);
        add("lun-mend quorum " + node(id), restarts + 1000);
      }
    } else {
      add("restart-target quorum forgotten", sleeps + asleep + within(200));
    }
    add("heal-network", sleeps + asleep + 3000);
  }

  // The quorum moves, and its old holder hears of it late. The target forgets who may write meanwhile: it
  // would take whatever that one writes.
  void told_late(int who, int other) {
    add("command " + node(other) + " QUORUM_MOVE - n" + node(who));
    const int64_t moves = 2500 + within(500), told = 1000 + within(1000);
    add("command " + node(who) + " QUORUM_MOVE - n" + node(other), moves);
    // The contest waits for the target: so its news, and not the nomination, is what comes late.
    const int64_t late = moves + 40 + within(40);
    add("freeze quorum 100", moves + 5);
    for (int id = 1; id <= n_; ++id)
      if (id != who) add("clog " + node(id) + " " + node(who) + " " + std::to_string(told), late);
    add("restart-target quorum forgotten", late + within(300));
    add("heal-network", late + told + 2000);
  }

  // Returns when it ends at the earliest.
  int64_t begin_maintenance(int who, int other) {
    const int64_t seconds = 10 + within(6);
    add("command " + node(other) + " GROUP_MOVE g1 n" + node(who));
    add("command " + node(any()) + " NODE_MAINTENANCE n" + node(who) +
            " - Seconds=" + std::to_string(seconds),
        500);
    return 500 + seconds * 1000;
  }

  // The service goes and comes back: early, at the last moment, or too late.
  void maintenance(int who, int other) {
    const int64_t over = begin_maintenance(who, other);
    for (int64_t at = 490 + within(random_.chance(30) ? 40 : 6000); at < over; at += within(5000)) {
      if (random_.chance(25)) add("command " + node(other) + " GROUP_MOVE g1 -", at - within(60));
      if (random_.chance(15)) {
        const auto when = at - 100 + within(400);
        add("break " + node(who) + " " + below(8), when);
      }
      add((random_.chance(50) ? "kill " : "restart ") + node(who), at);
      at = random_.chance(70) ? at + 10 + within(2500) : std::max(at + 10, over - 1500 + within(6000));
      add("start " + node(who), at);
    }
  }

  // It is ended, or made shorter, and the service dies before its monitors have heard of that.
  void maintenance_called_off(int who, int other) {
    const int64_t over = begin_maintenance(who, other), at = 1500 + within(1000);
    add("command " + node(who) + " NODE_MAINTENANCE n" + node(who) + " - Seconds=60", 1000);
    if (random_.chance(60)) {
      add("stop-monitor " + node(who) + " " + std::to_string(500 + within(500)), at - 1);
      add("kill " + node(who), at + within(400));
    } else {
      add("die-after " + node(who) + " " + below(30), at);
    }
    add("command " + node(other) + " NODE_MAINTENANCE n" + node(who) +
            " - Seconds=" + (random_.chance(70) ? "0" : "10"),
        at);
    add("start " + node(who), over + 3000);
  }

  Random& random_;
  const int n_, disks_;
  bool& damages_;
  const AddStep& add_;
};

}  // namespace

void add_scene(Random& random, int nodes, int disks, bool& damages, const AddStep& add) {
  Scenes(random, nodes, disks, damages, add).play();
}

}  // namespace holdfast::sim
