#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "frontends/cli/setup/networks.h"
#include "frontends/cli/setup/storage.h"
#include "model/codes/released_text.h"
#include "model/quorum/witnesses.h"
#include "witness/client/names.h"

#include <utility>

namespace holdfast::setup {
namespace {

constexpr const char* choice_hint =
    "List the disks with 'holdfast disk list --local'. For iSCSI disks that are not attached, add --portal "
    "ADDRESS";

bool is_new_pair(const Hosts& hosts) {
  return hosts.size() == 2 && std::ranges::none_of(hosts, &Host::configured);
}

class ClusterPlanner {
 public:
  ClusterPlanner(const Hosts& hosts, const Options& options)
      : hosts_(hosts), options_(options), disks_(shared_disks(hosts)) {}

  Result<Plan> plan() && {
    RETURN_IF_ERROR(find_cluster());
    HOLDFAST_TRY(addresses_, choose_addresses(hosts_, options_));
    RETURN_IF_ERROR(choose_outside_witness());
    RETURN_IF_ERROR(choose_quorum_disk());
    RETURN_IF_ERROR(choose_data_disks());
    RETURN_IF_ERROR(plan_multipath(hosts_, chosen_, &plan_));
    if (!leader_->configured()) create();
    set_properties();
    // The witness accepts a repeat from this cluster, even if the token has expired since.
    if (!outside_.empty())
      step(*leader_, "join the outside witness", "holdfast witness join -", Step::reads_witness_token);
    if (!std::ranges::all_of(hosts_, &Host::configured) && !std::exchange(cluster_.witnesses_pending, true))
      step(*leader_, "record that nodes are being added",
           fmt::format("holdfast db set {} Witnesses=pending", setup_key));
    for (const Host& host : hosts_) {
      if (host.configured()) protect_member(host);
      if (!host.configured() && &host != leader_) add_node(host);
    }
    check_cluster();
    set_witnesses();
    if (cluster_.witnesses_pending)
      step(*leader_, "record the completion", fmt::format("holdfast db set {} Witnesses=done", setup_key));
    return std::move(plan_);
  }

 private:
  void step(const Host& host, std::string purpose, std::string command, Step::Kind kind = Step::plain) {
    plan_.steps.push_back({host.name, std::move(purpose), std::move(command), kind});
  }

  Status find_cluster() {
    for (const Host& host : hosts_) {
      if (!host.configured()) continue;
      if (!host.cluster)
        return refusal(fmt::format("Cannot set up {}: the node is not a member of its cluster", host.name),
                       "Show the cause there with: holdfast status");
      if (!leader_->configured() || (host.has_ca_key && !leader_->has_ca_key)) leader_ = &host;
    }
    cluster_ = leader_->cluster.value_or(Cluster{});
    return {};
  }

  Status choose_outside_witness() {
    if (options_.witness_token.empty()) return {};
    HOLDFAST_TRY(const auto token, witness::Token::parse(options_.witness_token));
    if (is_in(token.device, cluster_.witnesses)) return {};
    const auto is_on_node = [](const std::string& device) { return !node_of_witness(device).empty(); };
    if (hosts_.size() != 2 || !std::ranges::all_of(cluster_.witnesses, is_on_node)) {
      plan_.notes.emplace_back(
          "--witness applies only to two nodes without a third witness. Show the witnesses with: holdfast "
          "quorum status");
      return {};
    }
    const auto names = core::host_names_of(token.device);
    for (const Host& host : hosts_)
      for (const auto& network : host.facts.networks)
        if (is_in(network.address, names))
          return refusal(fmt::format("Cannot use the witness at {}: the address belongs to {}",
                                     network.address, host.name),
                         fmt::format("Run on a third machine: {}", witness_token_command));
    outside_ = token.device;
    return {};
  }

  Status choose_quorum_disk() {
    if (options_.keep_witnesses && !leader_->configured() && hosts_.size() > 2)
      return refusal("Cannot use --keep-witnesses: the new cluster would depend on " + leader_->name,
                     "Omit the option. Change the witnesses afterwards with: holdfast quorum set");
    if (needs_third_witness(hosts_, options_))
      return refusal(
          "Cannot create the cluster: two machines alone cannot fail over safely, so they need --quorum-disk "
          "WWN "
          "or --witness TOKEN",
          fmt::format("{}. Without an array, get a token on a third machine: {}", choice_hint,
                      witness_token_command));
    if (options_.quorum_disk.empty()) return {};
    HOLDFAST_TRY(const auto identity, find_disk(hosts_, options_.quorum_disk));
    const Disk& disk = disks_.at(identity);
    if (!is_new_pair(hosts_)) {
      if (disk.use != "quorum")
        plan_.notes.emplace_back(
            "--quorum-disk applies only to a new cluster of two nodes. Show the witnesses with: holdfast "
            "quorum status");
      return {};
    }
    // `cluster create` erases only the quorum that its own interrupted run has written.
    const std::string digits = identity.substr(identity.find('.') + 1);
    if (!disk.empty && leader_->pending_quorum.find(digits) == std::string::npos)
      return refusal(fmt::format("Cannot put the quorum on disk {}, which is not empty: {}", identity,
                                 contents_text(disk)),
                     choice_hint);
    chosen_.insert(identity);
    plan_.written[identity] = disk;
    quorum_ = identity;
    return {};
  }

  Status choose_data_disks() {
    const bool tests = needs_fencing_test(hosts_, options_) && !options_.no_fencing_test;
    std::string rejected;
    for (const auto& text : options_.data_disks) {
      HOLDFAST_TRY(const auto identity, find_disk(hosts_, text));
      const Disk& disk = disks_.at(identity);
      if (identity == quorum_ || disk.use == "quorum")
        return refusal(fmt::format("Cannot use disk {} for data: the disk is the quorum LUN", identity),
                       choice_hint);
      chosen_.insert(identity);
      if (!disk.empty)
        append_item(rejected, ", ", fmt::format("{} is not empty ({})", identity, contents_text(disk)));
      if (tests && disk.empty && test_disk_.empty()) test_disk_ = identity;
    }
    if (!tests || !test_disk_.empty()) return {};
    return refusal(
        "Cannot test the fencing: " + (rejected.empty() ? "no data disk was chosen" : rejected),
        "Add --data-disk WWN with an empty disk from 'holdfast disk list --local', or add --no-fencing-test");
  }

  std::string address_options(const Host& host) const {
    std::string text;
    for (const auto& address : addresses_.at(host.name)) text += " --address " + shell_word(address.text());
    return text;
  }

  // Returns an empty string if the host gets no watchdog.
  std::string choose_watchdog(const Host& host) {
    if (options_.no_watchdog) return "";
    if (host.watchdog_exists && !host.watchdog_busy) return "/dev/watchdog";
    plan_.notes.push_back(fmt::format(
        "No watchdog resets {} if it hangs. {}, and repeat setup", host.name,
        host.watchdog_busy
            ? "Another program uses the device. Turn off that program or systemd's RuntimeWatchdogSec"
            : "Load a watchdog driver"));
    return "";
  }

  static std::string watchdog_command(const std::string& device) {
    return fmt::format(R"(sed -i '/^\[watchdog\]/,/^\[/s,^device *=.*,device = "{}",' {})", device,
                       default_config_path);
  }

  // A joining node inherits the watchdog of the leader, so the same step replaces that setting.
  void start_node(const Host& host, const char* purpose, const std::string& command, Step::Kind kind) {
    step(host, purpose, command + " --no-start &&\n" + watchdog_command(choose_watchdog(host)), kind);
    step(host, "start holdfastd", "systemctl enable --now holdfastd");
    plan_.steps.push_back(membership_step(host));
  }

  void create() {
    cluster_.witnesses = {quorum_.empty() ? core::witness_on(leader_->name) : quorum_};
    start_node(*leader_, "create the cluster",
               fmt::format("holdfast cluster create --name {} --node {}{} \\\n  --quorum {}{}",
                           shell_word(options_.name.empty() ? "holdfast" : options_.name), leader_->name,
                           address_options(*leader_), shell_word(cluster_.witnesses.front()),
                           options_.force ? " --force" : ""),
               Step::plain);
  }

  void set_properties() {
    if (options_.properties.empty() || std::ranges::count_if(hosts_, &Host::configured) > 1) return;
    std::string command = "holdfast cluster set";
    for (const auto& property : options_.properties) command += " " + shell_word(property);
    step(*leader_, "set the cluster properties", command);
  }

  void add_node(const Host& host) {
    step(*leader_, "create a token for " + host.name,
         fmt::format("holdfast node add {}{}{}", host.name, address_options(host),
                     cluster_.nodes.contains(host.name) ? " --renew" : ""),
         Step::prints_token);
    start_node(host, "join with the token", "holdfast cluster join -", Step::reads_token);
  }

  // Setup never restarts holdfastd, because a group can arrive on the node at any time.
  void protect_member(const Host& host) {
    const std::string watchdog = host.watchdog.empty() ? choose_watchdog(host) : host.watchdog;
    if (watchdog != host.watchdog) step(host, "configure the watchdog", watchdog_command(watchdog));
    const auto needs_restart = [&](const char* part) {
      plan_.notes.push_back(
          fmt::format("{} does not use its {} yet. Run this command there, which moves its groups: systemctl "
                      "restart holdfastd",
                      host.name, part));
    };
    if (watchdog == "/dev/watchdog" && !host.watchdog_exists)
      plan_.notes.push_back(fmt::format(
          "{} lacks its configured watchdog. Load the driver at boot, and repeat setup", host.name));
    else if (!watchdog.empty() && !is_in(core::protection::watchdog, host.protection))
      needs_restart("watchdog");
    if (host.facts.module && !is_in(core::protection::write_gate, host.protection))
      needs_restart("kernel module");
  }

  void check_cluster() {
    plan_.notes.insert(plan_.notes.end(), cluster_.problems.begin(), cluster_.problems.end());
    if (!test_disk_.empty()) {
      plan_.written[test_disk_] = disks_.at(test_disk_);
      step(*leader_, "verify the cluster and its fencing",
           "holdfast cluster check --yes --disk " + shell_word(test_disk_), Step::check);
      return;
    }
    if (cluster_.witnesses_pending)
      step(*leader_, "verify the cluster", "holdfast cluster check", Step::check);
    if (needs_fencing_test(hosts_, options_))
      plan_.notes.emplace_back(
          "Not all nodes have passed the fencing test. When you have an empty disk, repeat setup with "
          "--data-disk WWN in place of --no-fencing-test");
  }

  void set_witnesses() {
    if (!outside_.empty())
      return step(*leader_, "set the witnesses",
                  core::recommended_set_command(options_.hosts, {outside_}) + " --yes --wait 300");
    std::vector<std::string> nodes, others;
    for (const auto& witness : cluster_.witnesses) {
      const std::string node(node_of_witness(witness));
      node.empty() ? others.push_back(witness) : nodes.push_back(node);
    }
    // Setup never creates a set with several disks or an outside witness, so the administrator chose it.
    const bool custom = others.size() > 1 || std::ranges::any_of(others, is_file_witness);
    const size_t wanted = hosts_.size() >= 5 ? 5 : std::min<size_t>(hosts_.size(), 3);
    if (custom || nodes.size() >= wanted) return;
    for (const Host& host : hosts_)
      if (!is_in(host.name, nodes)) nodes.push_back(host.name);
    const std::string command = core::recommended_set_command(nodes, others);
    if (cluster_.witnesses_pending && !options_.keep_witnesses && (wanted > 2 || !others.empty()))
      step(*leader_,
           wanted == 2 ? "set the witnesses" : "set the witnesses (one node alone can then no longer run)",
           command + " --yes --wait 300");
    else if (wanted == 2 && others.empty())
      plan_.notes.push_back(fmt::format(
          "The cluster stops if its only witness {} fails. Run on a third machine: {}. Then repeat "
          "setup with: --witness TOKEN",
          cluster_.witnesses.front(), witness_token_command));
    else if (cluster_.witnesses.size() == 1)
      plan_.notes.push_back(
          fmt::format("The cluster stops if its only witness {} fails. Add witnesses with: {}",
                      cluster_.witnesses.front(), command));
  }

  const Hosts& hosts_;
  const Options& options_;
  const Disks disks_;
  const Host* leader_ = &hosts_.front();  // Runs the commands that concern the whole cluster.
  Cluster cluster_;
  Addresses addresses_;
  std::set<std::string> chosen_;
  std::string quorum_, test_disk_;
  std::string outside_;  // The witness that the plan adds.
  Plan plan_;
};

}  // namespace

bool needs_third_witness(const Hosts& hosts, const Options& options) {
  return is_new_pair(hosts) && options.quorum_disk.empty() && options.witness_token.empty();
}

bool uses_disks(const Hosts& hosts, const Options& options) {
  for (const Host& host : hosts)
    for (const auto& [identity, disk] : host.disks)
      if (is_cluster_disk(disk)) return true;
  return !options.portals.empty() || !options.quorum_disk.empty() || !options.data_disks.empty() ||
         !shared_disks(hosts).empty();
}

bool needs_fencing_test(const Hosts& hosts, const Options& options) {
  return uses_disks(hosts, options) && std::ranges::any_of(hosts, [](const Host& host) {
           return !host.cluster || !host.cluster->tested_nodes.contains(host.name);
         });
}

Result<Plan> plan_cluster(const Hosts& hosts, const Options& options) {
  return ClusterPlanner(hosts, options).plan();
}

}  // namespace holdfast::setup
