#include "simulation/mixed_history.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "simulation/administrator.h"
#include "simulation/history.h"
#include "simulation/rule_available.h"
#include "simulation/rule_reachable.h"
#include "simulation/rule_truthful.h"
#include "simulation/rule_undisturbed.h"

namespace holdfast::sim {
namespace {

using api::Command;

constexpr Duration tick = Duration::milliseconds(100);
constexpr Duration reaction_max = AvailableRule::reaction_max;
// A thorough check finds a lost reservation, and a hung operation ends, within this time after a storm.
constexpr Duration aftermath = Duration::seconds(100);
// The array may pause for this time without any effect on the services.
constexpr Duration harmless_pause = Duration::seconds(3);
// Ends a rest in which a group is retried again and again.
constexpr Duration rest_max = Duration::seconds(900);
// The status may lag behind the machines for this time.
constexpr Duration status_delay_max = Duration::seconds(8);
// The administrator leaves the cluster this time to start a disk on another node.
constexpr Duration reserve_delay = Duration::seconds(35);

class MixedHistory final : public Driver {
 public:
  MixedHistory(const Script& script, const WorldConfig& config, std::string last_kind)
      : Driver(config, "script", 0), script_(script), last_kind_(std::move(last_kind)) {}

  std::vector<Violation> violations;
  const PromiseCounts& promise_counts() const { return promised_.counts; }

 private:
  struct Pending {
    Command command;
    TruthfulRule::Before before;
    int node = 0;
    std::set<int> stopped;  // by this command
  };
  struct Preview {
    api::Forecast forecast;
    TruthfulRule::Before before;
    std::set<std::string> recoveries;
  };
  // The events since the cluster was last at rest.
  struct Phase {
    int events = 0;
    int node_stops = 0;  // The number of events that are an unforced 'node stop'.
    bool has_fault = false;
    std::optional<Preview> preview;
  };

  void play_events() override {
    world_.on_answer = [this](uint64_t client, const api::Response& response) {
      on_answer(client, response);
    };
    world_.on_activity = [this] {
      quiet_since_ = now();
      services_.refresh();
      undisturbed_.observe();
    };
    if (!is_in("random-hardware", script_.equipment)) synchronize_clocks();
    for (int node = 1; node <= world_.nodes(); ++node)
      world_.machine(node).has_preflight = is_in("preflight", script_.equipment);
    expect(run_until([&] { return world_.together(); }, reaction_max), "the cluster does not form");
    run(Duration::milliseconds(500));  // The upgrade needs the versions from the heartbeats.
    if (is_sound()) command(1, "CLUSTER_UPGRADE - -", true);
    for (const std::string& step : script_.steps)
      if (is_sound()) obey(step);
  }

  Instant now() { return world_.time().now(); }

  // The wall clocks of new machines differ by up to 1000 s.
  void synchronize_clocks() {
    for (int node = 2; node <= world_.nodes(); ++node)
      world_.machine(node).wall_offset_ms += world_.machine(1).wall_ms() - world_.machine(node).wall_ms();
  }

  void report(const std::string& kind, const std::string& details) {
    if (world_.damaged() || is_in(kind, kinds_)) return;
    kinds_.push_back(kind);
    (void)world_.act(fmt::format("violation: {}: {}", kind, details));
    violations.push_back({kind, fmt::format("{}: {}", kind, details), world_.describe()});
    if (kind == last_kind_) world_.fail(kind);
  }

  // True if the running nodes are one view. A node outside the cluster, such as an evicted node, is ignored.
  bool is_one_view() {
    if (world_.any_member() != 0 || population_.empty()) population_ = world_.population();
    std::set<int> running = population_;
    std::erase_if(running,
                  [&](int node) { return !world_.machine(node).powered() || !is_meant_to_run(node); });
    return std::ranges::all_of(running, [&](int node) {
      return services_.is_up(node) &&
             static_cast<size_t>(world_.service(node).core()->membership().view().set().size()) ==
                 running.size();
    });
  }
  bool is_meant_to_run(int node) { return !stopped_.contains(node) || world_.service(node).running(); }
  bool has_quorum() { return !in_storm_ && now() >= array_returns_; }

  // Like systemd, this starts a holdfastd that has exited without an order. A storm has its own starts.
  void start_daemons() {
    if (in_storm_ || now() < next_start_) return;
    next_start_ = now() + Duration::seconds(1);
    for (const int node : population_)
      if (!stopped_.contains(node) && world_.machine(node).powered() && !world_.service(node).running())
        act_on(node, "start");
    clear_readiness_problems();
  }

  // A storm can invent readiness problems. The next samples of holdfastd would not find them again.
  void clear_readiness_problems() {
    for (int node = 1; node <= world_.nodes(); ++node)
      if (!std::exchange(world_.machine(node).invented_problems, {}).empty())
        world_.service(node).check_readiness_soon();
  }

  bool is_mounted(const std::string& disk) {
    Target* target = world_.target(disk);
    for (int node = 1; target != nullptr && node <= world_.nodes(); ++node)
      if (world_.machine(node).mounted(*target)) return true;
    return false;
  }

  // The administrator runs 'holdfast disk reserve' for a disk that keeps asking for it.
  void reserve_disks() {
    for (const auto& [name, group] : services_.groups())
      for (const Services::Resource& resource : group.resources) {
        const std::string& disk = resource.disk_to_reserve;
        if (!has_quorum() || resource.state == core::ResourceState::online) {
          reserve_at_.erase(resource.name);
        } else if (!disk.empty() && resource.state == core::ResourceState::failed &&
                   services_.is_up(group.owner)) {
          const Instant due = reserve_at_.try_emplace(resource.name, now() + reserve_delay).first->second;
          if (now() >= due && !is_mounted(disk) && world_.act("reserve " + disk))
            reserve_at_.erase(resource.name);
        }
      }
  }

  // A failure explains a few moves for each node and group, and so does each timed retry.
  void check_circles() {
    if (now() >= moves_counted_since_ + Duration::seconds(55) || undisturbed_.causes.is_everywhere ||
        phase_.events != counted_events_) {
      generations_.clear();
      moves_counted_since_ = now();
      counted_events_ = phase_.events;
    }
    for (const auto& [name, group] : services_.groups())
      if (uint64_t& first = generations_.try_emplace(name, group.generation).first->second;
          group.generation > first + 10 + 3 * static_cast<uint64_t>(world_.nodes())) {
        first = group.generation;
        report("Undisturbed: a group moves in circles", name);
      }
  }

  void observe() {
    services_.refresh();
    for (int node = 1; node <= world_.nodes(); ++node)
      if (!world_.machine(node).cannot_stop.empty()) {  // The watchdog or another node may reset it.
        undisturbed_.causes.nodes.insert(node);
        undisturbed_.causes.has_silent_node = true;
        phase_.has_fault = true;
      }
    undisturbed_.causes.nodes.insert(stopped_.begin(), stopped_.end());
    undisturbed_.observe();
    check_circles();
    const bool is_whole = has_quorum() && !world_.damaged() && is_one_view();
    available_.observe(is_whole);
    reachable_.observe(is_whole && is_in("clients", script_.equipment));
    failback_.observe(is_whole && !undisturbed_.has_connectivity_problems());
    if (in_storm_) failback_.cancel_all();
  }

  void run(Duration length) {
    for (const Instant end = now() + length; now() < end && is_sound();) {
      start_daemons();
      world_.run(std::min(tick, end - now()));
      observe();
      reserve_disks();
    }
  }

  bool run_until(const std::function<bool()>& condition, Duration limit, Duration step = tick) {
    for (const Instant end = now() + limit; is_sound() && now() < end; run(step))
      if (condition()) return true;
    return false;
  }

  // Returns the answer to a query, or nothing if the node does not answer.
  std::optional<api::Response> query(int node, api::Request request) {
    answer_.reset();
    query_ = world_.next_client();
    world_.request(node, std::move(request));
    run_until([&] { return answer_.has_value(); }, Duration::seconds(1), Duration::milliseconds(5));
    return answer_;
  }

  void on_answer(uint64_t client, const api::Response& response) {
    if (client == query_) answer_ = response;
    const auto entry = pending_.extract(client);
    if (entry.empty()) return;
    const Pending& pending = entry.mapped();
    if (is_refusal(response)) {
      for (const int node : pending.stopped) stopped_.erase(node);
      phase_.node_stops = 0;
      phase_.preview.reset();
    }
    services_.refresh();
    if (is_calm()) truthful_.check_answer(pending.command, pending.before, response);
  }

  bool is_calm() const {
    return phase_.events == 1 && !phase_.has_fault && !undisturbed_.causes.is_everywhere;
  }

  void begin_event(bool is_fault) {
    observe();
    undisturbed_.forget_stops();
    ++phase_.events;
    phase_.has_fault = phase_.has_fault || is_fault;
    phase_.preview.reset();
    promised_.cancel();
    promised_.forget_ended_faults();
    undisturbed_.causes.is_planned = false;
    undisturbed_.causes.stopping_node = 0;
    quiet_since_ = now();
    // Without the array, the nodes cannot regroup before their leases expire.
    // A disk that must stop does not wait for the array either.
    if (now() < array_returns_ + (phase_.has_fault ? harmless_pause : Duration()))
      disturb_until(array_returns_);
  }

  void disturb_until(Instant end) {
    undisturbed_.causes.is_everywhere = true;
    disturbed_until_ = std::max(disturbed_until_, end);
  }

  // True if every action will succeed, as a preview assumes.
  bool is_predictable() {
    for (int node = 1; node <= world_.nodes(); ++node)
      if (!world_.machine(node).cannot_start.empty() || services_.has_disputed_quarantine(node)) return false;
    return phase_.events == 0 && !phase_.has_fault && !undisturbed_.causes.is_everywhere && has_quorum() &&
           world_.any_member() != 0 && !undisturbed_.has_connectivity_problems() &&
           std::ranges::none_of(services_.groups(), [&](const auto& entry) {
             const Services::Group& group = entry.second;
             return group.is_exempt || group.has_timed_veto() || group.has_failed ||
                    (group.awaits_reset && !world_.power_switch_works()) ||
                    group.has_disputed_failback_window || is_in_state(group, {core::ResourceState::failed});
           });
  }

  static bool is_in_state(const Services::Group& group, std::initializer_list<core::ResourceState> states) {
    return std::ranges::any_of(group.resources,
                               [&](const auto& resource) { return is_in(resource.state, states); });
  }

  // Begins an event, and remembers the preview for it.
  void begin_previewed_event(const api::WhatIf& event, bool is_fault) {
    std::optional<api::Response> answer;
    api::Request request;
    *request.mutable_what_if() = event;
    if (is_predictable()) answer = query(world_.any_member(), std::move(request));
    begin_event(is_fault);
    if (answer && answer->has_forecast() && world_.any_member() != 0)
      phase_.preview = Preview{answer->forecast(), truthful_.record(), latest_recoveries()};
  }

  // Identifies the last failover and retry of each group. The counts alone can restart at the same value.
  std::set<std::string> latest_recoveries() const {
    std::set<std::string> found;
    for (const auto& [name, group] : services_.groups()) {
      if (group.failovers != 0)
        found.insert(fmt::format("{} failover {} since {}", name, group.failovers, group.failovers_since_ms));
      if (group.retries != 0) found.insert(fmt::format("{} retry {}", name, group.retries));
    }
    return found;
  }

  std::set<int> nodes_stopped_by(const Command& command) {
    std::set<int> nodes;
    for (int node = 1; node <= world_.nodes(); ++node)
      if (world_.service(node).running() && !stopped_.contains(node) &&
          (command.verb() == Command::CLUSTER_SHUTDOWN ||
           (command.verb() == Command::NODE_STOP && command.object() == fmt::format("n{}", node))))
        nodes.insert(node);
    return nodes;
  }

  void add_causes(const Command& command) {
    UndisturbedRule::Causes& causes = undisturbed_.causes;
    const std::string& object = command.object();
    const auto sets = [&](std::initializer_list<std::string_view> names) {
      return std::ranges::any_of(command.properties(),
                                 [&](const auto& one) { return is_in(one.name(), names); });
    };
    switch (command.verb()) {
      case Command::GROUP_MOVE:
      case Command::GROUP_OFFLINE:
      case Command::GROUP_RESTART:
        causes.groups.insert(object);
        [[fallthrough]];
      case Command::NODE_PAUSE:
      case Command::NODE_STOP:
      case Command::CLUSTER_SHUTDOWN:
        causes.is_planned = is_calm() && !undisturbed_.has_connectivity_problems();
        break;
      case Command::GROUP_SET:
        if (!sets({"Requires", "SameNodeAs", "ApartFrom", "PreferApartFrom"})) break;
        causes.groups.insert(object);
        causes.changes_relations = true;
        break;
      case Command::RESOURCE_FAIL:
        causes.failed_resources.insert(object);
        [[fallthrough]];
      case Command::RESOURCE_OFFLINE:
      case Command::RESOURCE_RESTART:
        causes.resources.insert(object);
        break;
      default:
        break;
    }
    // A resume can end the drain between two observations, after the moves have begun.
    if (command.verb() == Command::NODE_PAUSE && sets({"Drain"}))
      for (const auto& [name, group] : services_.groups())
        if (!group.is_instance() && object == fmt::format("n{}", group.owner)) causes.groups.insert(name);
    for (const int node : nodes_stopped_by(command)) {
      causes.nodes.insert(node);
      if (command.verb() == Command::NODE_STOP) causes.stopping_node = node;
      stopped_.insert(node);
    }
  }

  // The command goes to another member if `node` is down.
  void command(int node, const std::string& words, bool awaits_answer) {
    std::istringstream stream(words);
    const std::optional<Command> parsed = parse_command(stream);
    if (!parsed) return expect(false, "unknown command: " + words);
    if (world_.any_member() == 0) return;
    constexpr Command::Verb previewed[] = {Command::GROUP_MOVE, Command::GROUP_ONLINE, Command::GROUP_OFFLINE,
                                           Command::GROUP_SET,  Command::NODE_PAUSE,   Command::NODE_RESUME};
    if (api::WhatIf event; is_in(parsed->verb(), previewed)) {
      *event.add_commands() = *parsed;
      begin_previewed_event(event, false);
    } else {
      begin_event(parsed->verb() == Command::RESOURCE_FAIL);
    }
    if (world_.any_member() == 0) return;
    if (!services_.is_up(node)) node = world_.any_member();
    if (parsed->verb() == Command::NODE_STOP && !parsed->force()) ++phase_.node_stops;
    const std::set<int> stopped = nodes_stopped_by(*parsed);
    add_causes(*parsed);
    if (parsed->verb() == Command::GROUP_MOVE || parsed->verb() == Command::GROUP_SET)
      failback_.cancel(parsed->object());

    const uint64_t client = world_.next_client();
    pending_[client] = {*parsed, truthful_.record(node), node, stopped};
    if (!world_.act(fmt::format("command {} {} {}", node, words,
                                is_in("holds", script_.equipment) ? "hold" : "wait")))
      pending_.erase(client);
    if (awaits_answer)
      run_until([&] { return !is_pending(client); }, reaction_max, Duration::milliseconds(20));
  }

  bool is_pending(uint64_t client) {
    return pending_.contains(client) && world_.service(pending_.at(client).node).core() != nullptr;
  }

  bool is_busy() {
    if (!is_one_view() ||
        std::ranges::any_of(stopped_, [&](int node) { return world_.service(node).running(); }))
      return true;
    return world_.any_member() != 0 && std::ranges::any_of(services_.groups(), [&](const auto& entry) {
             const Services::Group& group = entry.second;
             return services_.is_up(group.owner) &&
                    (group.is_moving || is_in_state(group, {core::ResourceState::online_pending,
                                                            core::ResourceState::offline_pending}));
           });
  }

  void check_status() {
    std::string difference;
    const auto agrees = [&] {
      api::Request request;
      request.mutable_status();
      const int member = world_.any_member();
      const auto answer = member == 0 ? std::nullopt : query(member, std::move(request));
      difference = answer ? truthful_.compare(answer->status()) : "";
      return difference.empty();
    };
    const bool had_quorum = has_quorum();
    if (!run_until(agrees, status_delay_max, Duration::seconds(1)) && is_sound())
      report(had_quorum ? "Truthful: the status differs from the machines"
                        : "Truthful: the status differs from the machines while the array is away",
             difference);
  }

  // True if a resource has failed for an accepted cause, such as an expired lease, and is still down.
  bool has_lasting_failure() const {
    for (const auto& [name, group] : services_.groups())
      for (const Services::Resource& resource : group.resources)
        if (resource.state != core::ResourceState::online &&
            undisturbed_.causes.failed_resources.contains(resource.name))
          return true;
    return false;
  }

  void check_preview() {
    // No preview can know of a needless stop, or of a resource that fails.
    if (!phase_.preview || undisturbed_.causes.is_everywhere ||
        !std::ranges::includes(phase_.preview->recoveries, latest_recoveries()) || has_lasting_failure())
      return;
    const auto preview = *phase_.preview;
    // A preview includes failbacks and separations, which wait for a minute.
    std::string difference;
    const auto agrees = [&] {
      return (difference = truthful_.compare(preview.forecast, preview.before)).empty();
    };
    if (run_until(agrees, reaction_max) || !is_sound()) return;
    report("Truthful: whatif predicts another node", difference);
  }

  // Waits until every service that could run does so, and no program has started or stopped for `quiet`.
  void rest(Duration quiet) {
    if (in_storm_ || world_.damaged()) return run(quiet);
    if (!has_quorum()) {
      run(Duration::seconds(1));
      check_status();
      run_until([&] { return has_quorum(); }, array_returns_ - now() + tick);
    }
    quiet_since_ = now();
    const auto is_quiet = [&] {
      if (is_busy()) quiet_since_ = now();
      return now() - quiet_since_ >= quiet && now() >= disturbed_until_;
    };
    const Instant end = now() + rest_max;
    const auto is_waiting = [&] {
      return is_sound() && now() < end &&
             (available_.is_waiting() || reachable_.is_waiting() || promised_.is_waiting());
    };
    bool rests = false;
    do {
      while (is_waiting()) run(tick);
      rests = run_until(is_quiet, quiet + reaction_max);
    } while (is_waiting());
    promised_.check();
    promised_.note_failed_starts([&](int node) {
      return undisturbed_.causes.is_everywhere || undisturbed_.causes.nodes.contains(node);
    });
    if (!rests) return check_membership();
    check_status();
    check_preview();
    // The last move of a preview may have stopped its group, and not started it yet.
    if (!run_until(is_quiet, quiet + reaction_max)) return check_membership();
    if (phase_.events != 0 && phase_.events == phase_.node_stops && world_.any_member() == 0)
      report(phase_.node_stops == 1 ? "Truthful: NODE_STOP stops the last node"
                                    : "Truthful: overlapping NODE_STOP commands stop the last node",
             "all nodes are down");
    if (is_busy()) return;
    if (world_.any_member() != 0) undisturbed_.check_relations();
    phase_ = {};
    pending_.clear();
    // Maintenance or a failed stop may postpone the effect of an event.
    if (std::ranges::none_of(services_.groups(), [](const auto& entry) { return entry.second.is_exempt; }))
      undisturbed_.causes = {};
    observe();
  }

  void check_membership() {
    for (int node = 1; node <= world_.nodes(); ++node)
      if (!world_.machine(node).cannot_stop.empty()) return;
    if (!run_until([&] { return is_one_view(); }, reaction_max) && is_sound())
      report("Available: the running nodes do not form one cluster", "no fault is present");
  }

  void set_broken(int node, const std::string& resource, bool is_broken) {
    for (int id = 1; id <= world_.nodes(); ++id)
      for (const std::string& name : {resource, fmt::format("{}@n{}", resource, id)}) {
        if (node != 0 && node != id) continue;
        if (is_broken)
          world_.machine(id).cannot_start.insert(name);
        else
          world_.machine(id).cannot_start.erase(name);
        world_.service(id).check_readiness_soon();
      }
    undisturbed_.forget_stops();
    promised_.cancel();
    if (phase_.events != 0) phase_.has_fault = true;
    phase_.preview.reset();
  }

  void pause_array(int ms) {
    begin_event(false);
    for (const char* target : {is_in("witnesses", script_.equipment) ? "witnesses" : "quorum", "1", "2"})
      (void)world_.act(fmt::format("freeze {} {}", target, ms));
    const Duration length = Duration::milliseconds(ms);
    array_returns_ = std::max(array_returns_, now() + length);
    // The nodes wait out a pause that they share, but only if no configured node is missing.
    const bool is_whole = std::ranges::count_if(population_, [&](int node) {
                            return services_.is_up(node);
                          }) == services_.configured_nodes();
    const Duration tolerated = is_whole && phase_.events == 1 ? Duration::seconds(290) : harmless_pause;
    if (length > tolerated || phase_.has_fault) disturb_until(array_returns_ + Duration::seconds(10));
  }

  // A minority must not disturb any service, so no rule makes an exception for this fault.
  void pause_witness(int ms) {
    const auto devices = world_.witness_devices();
    if (devices.size() < 3 || now() < witness_returns_) return;
    promised_.cancel();
    witness_returns_ = now() + Duration::milliseconds(ms) + Duration::seconds(5);
    (void)world_.act(fmt::format("freeze {} {}", devices[static_cast<size_t>(ms) % devices.size()], ms));
  }

  void begin_storm() {
    begin_event(true);
    in_storm_ = true;
    disturb_until(now());
  }

  void heal() {
    begin_storm();
    world_.heal();
    // A storm can report a lost carrier for a network that works.
    for (int node = 1; node <= world_.nodes(); ++node)
      for (int network = 0; network < 3 && world_.service(node).core() != nullptr; ++network)
        world_.service(node).deliver(core::NetworkChanged{network, true});
    in_storm_ = false;
    stopped_.clear();
    disturb_until(now() + aftermath);
    for (int node = 1; node <= world_.nodes() && is_in("clients", script_.equipment); ++node) {
      undisturbed_.set_unhealthy(node, false);
      undisturbed_.set_unreachable(node, false);
    }
    run_until([&] { return world_.together(); }, reaction_max);
    if (world_.has_administrator()) administrator_.clean_up();
  }

  // Plays a fault that concerns only one node. Returns false for any other verb.
  bool play_local_fault(const std::string& verb, int node, const std::string& step) {
    constexpr std::string_view stop_programs[] = {"power-off", "panic", "kill",     "kill-all",
                                                  "restart",   "break", "shutdown", "kill-monitor"};
    constexpr std::string_view silence_node[] = {"power-off", "panic", "kill", "kill-all"};
    constexpr std::string_view others[] = {"unhealthy", "healthy",     "link-down", "uplink-dead",
                                           "link-up",   "cannot-stop", "can-stop"};
    if (node < 1 || node > world_.nodes() || (!is_in(verb, stop_programs) && !is_in(verb, others)))
      return false;
    const bool is_lone = phase_.events == 0 && !phase_.has_fault && has_quorum() && now() >= disturbed_until_;
    if (api::WhatIf event; verb == "power-off") {
      event.add_fail(fmt::format("n{}", node));
      begin_previewed_event(event, true);
    } else {
      begin_event(true);
    }
    if (is_lone && (verb == "power-off" || verb == "panic")) promised_.record(node);
    UndisturbedRule::Causes& causes = undisturbed_.causes;
    if (is_in(verb, stop_programs)) causes.nodes.insert(node);
    if (is_in(verb, silence_node)) {
      services_.refresh();
      causes.has_silent_node = true;
      causes.has_failure_in_new_view = causes.has_failure_in_new_view || services_.has_new_view();
    }
    if (verb.ends_with("healthy")) undisturbed_.set_unhealthy(node, verb == "unhealthy");
    if (verb.find("link") != std::string::npos) undisturbed_.set_unreachable(node, verb != "link-up");
    if (verb == "shutdown") stopped_.insert(node);
    (void)world_.act(step);
    return true;
  }

  void obey(const std::string& step) {
    std::istringstream words(step);
    std::string verb, rest_of_line;
    int number = 0;
    words >> verb >> number;
    std::getline(words >> std::ws, rest_of_line);
    if (verb == "do" || verb == "begin") return command(number, rest_of_line, verb == "do");
    if (verb == "wait") return run(Duration::milliseconds(number));
    if (verb == "rest") return rest(Duration::milliseconds(number));
    if (verb == "cannot-start" || verb == "can-start") {
      (void)world_.act(step);  // for the trace
      set_broken(number, rest_of_line, verb == "cannot-start");
      if (is_in("preflight", script_.equipment)) run(Duration::seconds(1));  // for the checks
      return;
    }
    if (verb == "pause-array") return pause_array(number);
    if (verb == "pause-witness") return pause_witness(number);
    if (verb == "storm") return begin_storm();
    if (verb == "heal") return heal();
    if (verb == "finish") return finish();
    if (verb == "boot") {
      begin_event(true);
      stopped_.erase(number);
      return act_on(number, "power-on");
    }
    if (!in_storm_ && play_local_fault(verb, number, step)) return;
    // The rules cannot tell what any other fault may cause.
    if (verb != "power-switch" && step != "gateway up") begin_storm();
    if (verb == "gateway") reachable_.set_gateway(step == "gateway up");
    if (verb == "admin") return administrator_.act(static_cast<uint64_t>(number));
    (void)world_.act(step);
  }

  // Checks I2 and I4, directly and after a cold start. The relations may rightly keep some groups offline.
  void finish() {
    // Earlier rests do not wait for a failback, so that other events can overlap it.
    run_until([&] { return !failback_.is_waiting(); }, rest_max);
    begin_storm();
    world_.on_activity = nullptr;
    pending_.clear();
    for (int node = 1; node <= world_.nodes(); ++node) {
      world_.machine(node).cannot_start.clear();
      world_.service(node).check_readiness_soon();
    }
    const std::string failure = heal_and_settle(world_, [&] {
      services_.refresh();
      clear_readiness_problems();
      return std::ranges::none_of(services_.groups(),
                                  [&](const auto& entry) { return available_.must_start(entry.second); });
    });
    if (!failure.empty()) world_.fail(failure);
  }

  const Script& script_;
  const std::string last_kind_;
  const ReportViolation report_ = [this](const auto& kind, const auto& details) { report(kind, details); };
  Services services_{world_};
  FailbackRule failback_{world_, services_, report_};
  UndisturbedRule undisturbed_{world_, services_, report_};
  AvailableRule available_{world_, services_, undisturbed_, report_};
  ReachableRule reachable_{world_, services_, undisturbed_, report_};
  TruthfulRule truthful_{world_, services_, report_};
  PromisedRule promised_{world_, services_,
                         [this](api::Request request) {
                           const int member = world_.any_member();
                           return member == 0 ? std::nullopt : query(member, std::move(request));
                         },
                         report_};
  Administrator administrator_{world_};
  Phase phase_;
  std::vector<std::string> kinds_;
  std::map<uint64_t, Pending> pending_;        // by client
  std::map<std::string, Instant> reserve_at_;  // by resource
  uint64_t query_ = 0;
  std::set<int> population_;  // as the last member knew it
  std::set<int> stopped_;     // An administrator has stopped these nodes.
  bool in_storm_ = false;
  std::map<std::string, uint64_t> generations_;
  Instant moves_counted_since_;
  int counted_events_ = 0;
  Instant quiet_since_, next_start_, array_returns_, witness_returns_, disturbed_until_;
};

}  // namespace

const Violation* MixedOutcome::find(const std::string& kind) const {
  const auto found = std::ranges::find(violations, kind, &Violation::kind);
  return found == violations.end() ? nullptr : &*found;
}

MixedOutcome play(const Script& script, bool keep_log, const std::string& last_kind) {
  WorldConfig config = world_of(script);
  config.keep_log = keep_log;
  MixedHistory history(script, config, last_kind);
  MixedOutcome result{history.play(), std::move(history.violations), history.promise_counts()};
  if (const std::string& failure = result.outcome.failure;
      !failure.empty() && result.find(last_kind) == nullptr)
    result.violations.push_back(
        {trim(kind_of(failure).substr(std::string_view(" us: ").size())), failure, result.outcome.state});
  return result;
}

Script shrink(const Script& script, const std::string& kind) {
  Script best = script;
  const auto accept = [&](const Script& candidate) {
    const bool fails = play(candidate, false, kind).find(kind) != nullptr;
    if (fails) best = candidate;
    return fails;
  };
  const auto drop_steps = [&] {
    minimize(best.steps, 300, [&](const std::vector<std::string>& steps) {
      return accept({best.seed, best.nodes, best.equipment, steps});
    });
  };
  drop_steps();
  for (const std::string& name : script.equipment) {
    // Without watchdogs, a group with AwaitReset stays down for another reason.
    if (name == "watchdogs" && to_text(best).find("AwaitReset") != std::string::npos) continue;
    Script candidate = best;
    candidate.equipment.erase(name);
    accept(candidate);
  }
  for (size_t i = 0; i < best.steps.size(); ++i)
    for (const std::string& word : split(best.steps[i], ' ')) {
      if (word.find('=') == std::string::npos || word.starts_with("Group=") || word.starts_with("Type="))
        continue;
      Script candidate = best;
      candidate.steps[i].erase(candidate.steps[i].find(" " + word), word.size() + 1);
      accept(candidate);
    }
  drop_steps();
  return best;
}

}  // namespace holdfast::sim
