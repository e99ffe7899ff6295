// World: a whole cluster in virtual time: machines, networks, targets, services, and what an administrator or
// fate does to them, said in words. The same seed and the same words give the same history, byte for byte.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "simulation/agent_watch.h"
#include "simulation/checker.h"
#include "simulation/conformance.h"
#include "simulation/machine.h"
#include "simulation/md_kernel.h"
#include "simulation/network.h"
#include "simulation/node_host.h"
#include "simulation/power_switch.h"
#include "simulation/quorum_watch.h"
#include "simulation/scheduler.h"
#include "simulation/target.h"
#include "simulation/uplinks.h"

namespace holdfast::sim {

inline constexpr int spare_witnesses = 5;

struct WorldConfig {
  uint64_t seed = 1;
  int nodes = 3;   // machines
  int spares = 0;  // the last of them: not in the cluster before somebody adds them
  int networks = 2;
  int client_network = -1;  // see uplinks.h; -1: the nodes do not check their connectivity
  int disks = 1;            // data LUNs
  int watchdogs = -1;       // the first so many nodes have a watchdog device; -1 also omits the power switch
  TargetKind kind;
  std::optional<TargetKind> disk_kind;        // if the data LUNs differ from the quorum LUN
  bool full_log = false;                      // on the quorum LUN, in the beginning
  uint32_t level = 3;                         // the functional level at the start
  int bulk_items = core::bulk_items_default;  // of a transaction that takes a step for each stage
  bool gates = false;                         // the kernels have write gates
  bool reserves_by_itself = true;  // the administrator runs 'holdfast disk reserve' without a scripted step
  bool kernel_quorum = false;      // the quorum LUN is a disk of the kernels, not one of libiscsi
  int quorum_paths = 1;
  bool has_witnesses = false;  // the blank devices /dev/w1… and node:n1… exist
  bool administrator = false;  // see administrator.h
  bool keep_log = false;
  bool live = false;                   // and print it as it grows, for a history that does not end
  std::map<int, std::set<int>> known;  // whom the files of a node name; others know everybody
  ConformanceConfig conformance;
};

// Reads "VERB OBJECT TARGET NAME=VALUE… [force] [wait]", in which "-" stands for an empty word.
std::optional<api::Command> parse_command(std::istream& words);

class World final : private Witness, private Dependencies, private ServiceObserver {
 public:
  explicit World(const WorldConfig& config);
  ~World() override;

  // One line of the language in docs/internals/protocols/… : "power-off 2", "partition 1,2|3", "update 1".
  // False: no such verb, or it makes no sense now; then nothing was done.
  bool act(const std::string& line);
  void run(Duration d);
  // Runs until it holds, at most for `limit`; false when it does not.
  bool run_until(const std::function<bool()>& condition, Duration limit);

  // As an administrator's program on that node does. `on_answer` gets the number back.
  uint64_t request(int node, api::Request request);
  std::function<void(uint64_t client, const api::Response& response)> on_answer;
  uint64_t next_client() const { return next_client_; }  // The number that the next request will get.

  // Sees every line of the trace.
  std::function<void(const std::string& line)> on_trace;
  // Called after a program or address has started, stopped, or was suspended or resumed.
  std::function<void()> on_activity;

  // world_disasters.cc. The last two need all machines to be off.
  void snapshot_quorum();
  void roll_back_quorum();
  // As `quorum rebuild` on the node with the newest replica, onto a blank LUN. `backup` may be null.
  void rebuild_quorum(const disk::Checkpoint* backup, const std::string& device);
  // From now on, only I1 and I3 are promised.
  void accept_data_loss() {
    damaged_ = true;
    checker_.history_may_end();
  }

  // The witnesses in the newest superblock on any device.
  std::vector<std::string> witness_devices() const;
  // The cluster starts from reverted witnesses, so updates are lost, and epochs repeat.
  void restart_history();
  // Returns the mark and everything after the disk heartbeat on a witness.
  std::pair<uint64_t, std::map<uint64_t, std::string>> data_of_witness(const std::string& device);
  // "" = each witness has all checkpointed files. A member must exist.
  std::string missing_files();

  // Everything is repaired and started.
  void heal();
  // Who is in the cluster: by the database of the member that knows most, or as it was in the beginning.
  std::set<int> population() const;
  int any_member() const;  // 0 = there is none
  // The medium of the quorum LUN lost something: updates may be lost by it, or the whole cluster.
  bool damaged() const { return damaged_; }
  // All nodes are one recovered view, and every group that is wanted is online.
  bool together() const;
  bool groups_online() const;
  bool is_online(const std::string& group) const;
  // True if clients reach a node that answers for the address.
  bool serves(const std::string& address) const;
  std::set<std::string> groups() const;  // that have something to run
  // "" = every acknowledged update is there, on every node (`members_only`: that is a member now).
  std::string missing_updates(bool members_only = false) const;

  const std::string& failure() const { return checker_.failure(); }
  void fail(const std::string& what) { checker_.broken(what); }
  Scheduler& time() { return time_; }
  NodeHost& service(int node) { return *services_[static_cast<size_t>(node)]; }
  const NodeHost& service(int node) const { return *services_[static_cast<size_t>(node)]; }
  Machine& machine(int node) { return *machines_[static_cast<size_t>(node)]; }
  MirrorDisks& mirror_disks() { return mirror_disks_; }
  int nodes() const { return config_.nodes; }
  bool power_switch_works() const { return !power_switch_ || power_switch_->works(); }
  bool has_administrator() const { return config_.administrator; }
  Target* target(const std::string& name);  // "quorum", "1"…: a disk; null: there is none
  std::string describe() const;
  const std::vector<std::string>& log() const { return log_; }
  uint64_t digest() const { return digest_; }  // of the trace, the updates and the answers, in order
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  struct Asked {
    std::string key;
    bool update = false;
    int node = 0;
    uint64_t told = 0;  // the newest update that this node had acknowledged by then
  };
  // The second is blank: the quorum may move there.
  struct Quorum {
    std::unique_ptr<Target> target;
    QuorumWatch watch;
    std::map<uint64_t, std::string> snapshot;  // by offset
  };
  // world_disasters.cc
  static std::map<uint64_t, std::string> written_parts(const LogicalUnit& lun);
  static void restore_snapshot(Quorum& quorum);
  // world_witnesses.cc
  void make_witnesses();
  void excuse_checked_writes(const Target& restarted);
  Quorum* quorum_named(const std::string& device);
  bool is_quorum(const Target& target) const;
  bool act_on_witnesses(const std::string& line);
  void check_vote(const Quorum& quorum);
  void check_win(int node, const core::Core& core);
  // Witness
  void active_changed(int node, const std::string& what, bool active) override;
  using TakenFrom = std::map<int, std::set<int>>;  // who still answers, and who took it meanwhile
  void judge_taking(int node, const std::string& address, TakenFrom& unheard);
  bool slept(int node, Duration lately) const;  // it does, or woke up so lately
  bool unaware(int node) const;
  bool overdue(int node) const;
  void excuse_ends(int node, const std::string& what, Instant resumed_at);
  void write_passed(int node) override;
  // Surroundings
  Target* find_disk(const std::string& device, int node) override;
  std::string identity_of(const std::string& device, int node) const;
  bool hears_answer(const std::string& address, int asking, int other) const;
  bool somebody_answers_for(const std::string& address, int asking) override;
  void disk_acquired(Target& target, int node, const std::string& resource, uint64_t generation) override;
  MdKernel& md_kernel(int node) override;
  // ServiceObserver
  void after_step(int node) override;
  void before_step(int node, const core::Event& event) override;
  void stepped(int node, const core::Event& event, const core::Output& output) override;
  void died(int node) override { conformance_.died(node); }
  void committed(int node, const core::Output::ReplicaWrite& write) override;
  void answered(uint64_t client, const api::Response& response) override;
  void monitor_stands_still(int node, bool swept) override;
  void monitor_goes_on(int node) override;
  void said(int node, const std::string& text) override;

  void check_released(int node, const core::Tree& tree, const std::string& group);
  void make_quorum(Quorum& quorum, uint64_t seed);
  void say(const std::string& text);
  bool act_on_node(const std::string& verb, std::istream& words);
  bool act_on_network(const std::string& verb, std::istream& words);
  bool act_on_disk(const std::string& verb, std::istream& words);
  bool act_as_administrator(const std::string& verb, std::istream& words);
  bool valid(int node) const { return node >= 1 && node <= config_.nodes; }
  void ask(int node, api::Command command);
  void ask_update(int node);
  void transact(int node, const std::string& answer_key, bool counts, core::Transaction transaction);
  bool enroll(int by, int node);
  void try_something(int node, Random& random);
  const core::Core* wisest() const;
  void tick();
  // Plays 'holdfast disk reserve' by an administrator who waits until no write is in flight.
  bool reserve_if_idle(Target& target);
  // world_nvme.cc. The same command, for an NVMe disk whose writes no node can prove to have ended.
  bool confirm_if_idle(Target& target);
  void confirm_stuck_disks();

  const WorldConfig config_;
  bool healed_ = false;
  Scheduler time_;
  Random random_;
  Checker checker_;
  std::map<int, Instant> slept_lease_;              // of a machine when it fell asleep, on its clock
  std::map<int, Instant> slept_in_maintenance_;     // the same, where that was prolonged
  std::map<std::string, TakenFrom> taken_unheard_;  // addresses, while no network carried the answer
  AgentWatch agents_;
  Conformance conformance_;
  ResourceFaults resource_faults_;
  Quorum quorum_, second_quorum_;
  std::map<std::string, Quorum> witnesses_;  // by device
  std::vector<Quorum*> quorums_;             // all of the above
  std::map<uint64_t, std::tuple<uint64_t, uint32_t, uint64_t>>
      votes_;                                      // by ballot: epoch, owner, version of the set
  std::map<uint64_t, std::set<uint64_t>> voters_;  // by ballot
  std::unique_ptr<Target> spare_;                  // a blank LUN: /dev/spare, naa.6100
  Quorum* snapshot_of_ = nullptr;
  std::set<std::string> discarded_;  // keys of acknowledged updates that the last rebuild left out
  std::vector<std::unique_ptr<Target>> disks_;
  std::map<const Target*, std::string> disk_of_;  // the resource that acquired it last
  std::map<const Target*, std::string> group_of_disk_;
  std::map<const Target*, std::pair<ReservationKey, Instant>> stuck_since_;
  MirrorDisks mirror_disks_;
  std::unique_ptr<Network> network_;
  std::vector<std::unique_ptr<Machine>> machines_;  // by node; 0 is nobody
  std::vector<std::unique_ptr<NodeHost>> services_;
  std::optional<Uplinks> uplinks_;
  std::optional<PowerSwitch> power_switch_;
  std::map<uint64_t, Asked> asked_;
  std::map<int, uint64_t> told_;           // by node: the newest update that it acknowledged, in any life
  std::map<std::string, uint64_t> acked_;  // key -> sequence
  std::map<std::string, Asked> commands_;
  void add_to_digest(std::string_view bytes);
  uint64_t next_client_ = 1, next_update_ = 1, acknowledged_ = 0, digest_ = 14695981039346656037ULL;
  bool damaged_ = false;
  std::vector<std::string> log_;
};

}  // namespace holdfast::sim
