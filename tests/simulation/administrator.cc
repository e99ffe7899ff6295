#include "simulation/administrator.h"

#include <algorithm>

#include "model/configuration/expected.h"
#include "model/configuration/past.h"
#include "model/schema/raw_changes.h"

namespace holdfast::sim {
namespace {

std::string pick(Random& random, const std::vector<std::string>& items) {
  return items.empty() ? "none" : items[random.below(items.size())];
}

std::string some_address(Random& random) {
  return "10.0.9." + std::to_string(1 + random.below(4));
}

}  // namespace

void add_administrator(Plan* plan) {
  Random random(plan->world.seed ^ 0xad31ULL);
  plan->world.administrator = true;
  for (auto& step : plan->steps)
    if (step.what.find("RESOURCE_CREATE app") != std::string::npos && random.chance(70))
      step.what += " CheckpointFiles=/etc/app";
  const uint64_t pause_ms = 300ULL << random.below(5);
  for (int64_t at = 5000; at < plan->length_ms; at += 1 + static_cast<int64_t>(random.below(pause_ms)))
    plan->steps.push_back({at, "admin " + std::to_string(random.below(1'000'000))});
  std::stable_sort(plan->steps.begin(), plan->steps.end(),
                   [](const PlanStep& a, const PlanStep& b) { return a.at_ms < b.at_ms; });
}

int Administrator::node() const {
  const core::Core* preferred = world_.service(preferred_node_).core();
  return preferred != nullptr && preferred->takes_part() ? preferred_node_ : world_.any_member();
}

void Administrator::command(const std::string& words) {
  (void)world_.act("command " + std::to_string(node()) + " " + words);
}

void Administrator::apply(const core::Configuration& wanted, uint32_t confirm_s) {
  const auto present = core::configuration_of(tree());
  api::Request request;
  api::Apply* apply = request.mutable_apply();
  apply->set_stored(true);
  apply->set_complete(true);
  apply->set_confirm_s(confirm_s);
  for (auto& step : core::difference(present, wanted)) {
    (void)world_.act("apply: " + core::describe(step));
    core::expect_replaced_values(tree(), &step);
    *apply->add_commands() = std::move(step);
  }
  for (auto& step : core::difference(wanted, present)) *apply->add_undo() = std::move(step);
  world_.request(node(), std::move(request));
}

// Sends the import as an earlier release does, and then as this release does.
void Administrator::import(const core::Tree& exported) {
  using Kind = core::ChangeNotice::Kind;
  const int at = node();
  const auto changes = core::changes_between(tree(), exported);
  (void)world_.act("import");
  for (const bool filtered : {false, true}) {
    core::Edit edit;
    for (const auto& change : changes) {
      if (!change.key.starts_with("groups") && !change.key.starts_with("resources")) continue;
      if (filtered && core::is_runtime_state(change.key, change.name)) continue;
      if (change.kind == Kind::key_created) edit.create(change.key);
      if (change.kind == Kind::key_deleted) edit.remove(change.key);
      if (change.kind == Kind::value_deleted) edit.unset(change.key, change.name);
      if (change.kind == Kind::value_set) edit.set(change.key, change.name, change.new_value);
    }
    api::Request request;
    *request.mutable_transact()->mutable_transaction() = edit.done();
    world_.request(at, std::move(request));
  }
}

void Administrator::power_off_all() {
  for (int id = 1; id <= world_.nodes(); ++id) (void)world_.act("power-off " + std::to_string(id));
  world_.run(Duration::seconds(1));
}

void Administrator::start(int id) {
  for (const char* verb : {"power-on ", "start "}) (void)world_.act(verb + std::to_string(id));
}

void Administrator::change_resource(Random& random) {
  const std::string n = std::to_string(1 + random.below(2));
  const std::string extra = pick(random, {"extra", "mount", "unit" + n});
  const std::string any = pick(random, tree().children("resources"));
  command(pick(
      random,
      {"RESOURCE_SET ip" + n + " - Address=" + some_address(random),
       "RESOURCE_CREATE extra - Group=g" + n + " Type=ip-address Address=" + some_address(random),
       "RESOURCE_CREATE mount - Group=g" + n + " Type=filesystem Device=/dev/unfenced MountPoint=/mnt",
       "RESOURCE_CREATE unit" + n + " - Group=g" + n + " Type=systemd-unit Unit=shop",
       "RESOURCE_OFFLINE " + extra + " -", "RESOURCE_DELETE " + extra + " -",
       "RESOURCE_MOVE " + extra + " g" + n, "RESOURCE_OFFLINE " + any + " -", "RESOURCE_ONLINE " + any + " -",
       "RESOURCE_SET " + any + " - SeparateMonitor=" + std::to_string(random.below(2)),
       "RESOURCE_RESTORE app" + n + " - Version=" + std::to_string(1 + random.below(3)),
       "CLUSTER_MAINTENANCE resource:" + any + " - Maintenance=" + std::to_string(random.below(2)),
       "CLUSTER_MAINTENANCE group:g" + n + " - Maintenance=" + std::to_string(random.below(4) / 3),
       "GROUP_MOVE g" + n + " -", "GROUP_ONLINE g" + n + " -", "CLUSTER_CONFIRM - -"}));
}

void Administrator::change_by_apply(Random& random) {
  auto wanted = core::configuration_of(tree());
  const core::Value group = core::text_value(pick(random, {"g1", "g2"}));
  if (random.chance(30))
    wanted.resources.erase("extra");
  else if (random.chance(50))
    wanted.resources["extra"] = {{"Group", group},
                                 {"Type", core::text_value("generic-program")},
                                 {"CommandLine", core::text_value("/bin/extra")}};
  else
    wanted.resources["extra"] = {{"Group", group},
                                 {"Type", core::text_value("ip-address")},
                                 {"Address", core::text_value(some_address(random))}};
  if (wanted.resources.contains("ip1") && random.chance(40))
    wanted.resources["ip1"]["Address"] = core::text_value(some_address(random));
  apply(wanted, static_cast<uint32_t>(random.below(4)));
}

// `rollback` and `backup restore` both apply an earlier configuration.
void Administrator::go_back(Random& random) {
  core::Tree earlier;
  if (backups_.empty() || !earlier.load(backups_[random.below(backups_.size())].tree())) return;
  // Both ways accept a second resource for a unit with only a warning, which this administrator heeds.
  earlier.apply(core::Edit().remove("resources/unit1").remove("resources/unit2").done(), Sequence{1});
  if (random.chance(50)) return import(earlier);
  apply(core::configuration_of(earlier));
}

void Administrator::disaster(Random& random) {
  power_off_all();
  if (random.chance(20)) {
    // Among faults, the nodes with the newest replicas may stay away or lose them.
    world_.accept_data_loss();
    world_.roll_back_quorum();
  } else {
    const bool from_backup = !backups_.empty() && random.chance(70);
    const auto device = pick(random, {"/dev/first", "/dev/second"});
    world_.rebuild_quorum(from_backup ? &backups_[random.below(backups_.size())] : nullptr, device);
  }
  for (int id = 1; id <= world_.nodes(); ++id)
    if (random.chance(85)) start(id);
}

void Administrator::act(uint64_t seed) {
  Random random(seed);
  preferred_node_ = 1 + static_cast<int>(random.below(static_cast<uint64_t>(world_.nodes())));
  if (node() == 0) return;
  const uint64_t dice = random.below(200);
  if (dice == 0) return disaster(random);
  if (dice < 4) return world_.snapshot_quorum();
  if (dice < 20) return backups_.push_back(backup());
  if (dice < 40) return go_back(random);
  if (dice < 65) return change_by_apply(random);
  change_resource(random);
}

void Administrator::clean_up() {
  if (node() == 0) return;
  const core::Tree seen = tree();
  if (seen.exists("unconfirmed")) command("CLUSTER_CONFIRM - -");
  for (const auto& name : seen.children("groups"))
    if (seen.get(core::group_path(name), core::group::Maintenance))
      command("CLUSTER_MAINTENANCE group:" + name + " - Maintenance=0");
  for (const auto& name : seen.children("resources"))
    if (seen.get(core::resource_path(name), core::resource::Maintenance))
      command("CLUSTER_MAINTENANCE resource:" + name + " - Maintenance=0");
  world_.run(Duration::milliseconds(100));
  for (const auto& name : seen.children("resources"))
    if (!seen.get(core::resource_path(name), core::resource::FormerClaims).empty())
      command("RESOURCE_OFFLINE " + name + " -");
  // Follows the hint for damaged files. A failover may not reach their node if that has another penalty.
  for (const auto& name : seen.children("resources")) {
    const core::Tree::Key& key = seen.key(core::resource_path(name));
    if (const auto files = core::version_of(seen, name, 0);
        files && key.get(core::resource::Message).find("checksum") != std::string::npos)
      command("GROUP_MOVE " + key.get(core::resource::Group) + " n" + std::to_string(files->node.value));
  }
  world_.run(Duration::milliseconds(500));
  // The last apply may have been committed after `seen` was read.
  if (node() != 0 && tree().exists("unconfirmed")) command("CLUSTER_CONFIRM - -");
}

}  // namespace holdfast::sim
