// How what runs outside is kept in mind, held and ended.
#include <signal.h>

#include <algorithm>
#include <utility>

#include "base/time/clock.h"
#include "resources/common/containers/clients/engine_sockets.h"
#include "resources/common/containers/outside.h"
#include "resources/common/containers/transient.h"
#include "resources/common/containers/who.h"

namespace holdfast::units {
namespace {

constexpr Duration engine_stop_timeout = Duration::seconds(20);  // on a machine that has much to end
constexpr Duration unclear_after = Duration::seconds(8);
constexpr Duration between_looks = Duration::milliseconds(20);

std::string abbreviated(const std::vector<std::string>& words) {
  std::string out = join(words, " ");
  return out.size() > 100 ? out.substr(0, 97) + "..." : out;
}

// Returns the program and its subcommand. Later words may be secrets.
std::string without_values(const std::vector<std::string>& words) {
  const bool has_subcommand = words.size() > 1 && !words[1].starts_with('-');
  return has_subcommand ? words[0] + " " + words[1] : words[0];
}

// What systemd made it ends, too.
struct Note {
  std::string kind, key, detail;
};
Note note_of(const std::string& group) {
  const std::string name = unit_of(group);
  if (name.ends_with(".scope") || name.ends_with(".service"))
    return {"unit", name, group.substr(ControlGroup::root().size())};
  return {"cgroup", group, ""};
}
// The container may be gone when it is run: that is no failure. Who is told that another removes it waits for
// that, since its name is taken until then.
std::vector<std::string> until_done(const std::vector<std::string>& command) {
  std::vector<std::string> out = {
      "/bin/sh", "-c", "while \"$@\" 2>&1 | grep -q 'already in progress'; do sleep 0.2; done", "sh"};
  out.insert(out.end(), command.begin(), command.end());
  return out;
}
Note note_of(const std::vector<std::string>& command) {
  Note out = {"command", abbreviated(command), ""};
  for (const auto& word : until_done(command)) out.detail += "a" + word + "\n";
  return out;
}

// If there is an `end_command`, only its result counts.
Status request_stop(const std::string& group, const std::vector<std::string>& end_command) {
  const std::string unit = unit_of(group);
  const Status stop = unit.ends_with(".service") ? request_service_stop(unit) : Status();
  if (!end_command.empty()) {
    if (const auto ran = run_program(until_done(end_command), engine_stop_timeout); !ran)
      return fail(ErrorCode::busy,
                  fmt::format("'{}' failed: {}", without_values(end_command), ran.error().text()), 0,
                  "Check the container engine on this node");
  } else if (!stop) {
    return fail(ErrorCode::busy, fmt::format("systemd did not stop {}: {}", unit, stop.error().text()), 0,
                fmt::format("Run 'systemctl status {}' on this node", unit));
  }
  return {};
}

void signal_all(const std::map<pid_t, uint64_t>& processes, int number) {
  for (const auto& [pid, start] : processes)
    if (runs(pid, start)) ::kill(pid, number);
}

}  // namespace

void Outside::add(const std::string& group, Group found) {
  std::lock_guard lock(mutex_);
  auto [it, fresh] = groups_.try_emplace(group);
  Group& known = it->second;
  if (!found.what.empty() || fresh) known.what = found.what.empty() ? unit_of(group) : found.what;
  if (!found.warning.empty()) known.warning = found.warning;
  if (known.end_command.empty() && !found.end_command.empty()) {
    known.end_command = found.end_command;
    const Note note = note_of(known.end_command);
    owner_.record(note.kind, note.key, note.detail);
  }
  if (!fresh) return;
  known.is_transient_service = found.is_transient_service;
  const Note note = note_of(group);
  owner_.record(note.kind, note.key, note.detail);
  if (frozen_) freeze(group, known, true);
}

void Outside::add(const ProcessInfo& process) {
  std::lock_guard lock(mutex_);
  if (!processes_.emplace(process.pid, process.start_ticks).second) return;
  owner_.record("process", key_of(process.pid, process.start_ticks), mark_);
  if (frozen_) ::kill(process.pid, SIGSTOP);
}

// A container stays in mind: it may have been restarted by hand, and is the same one then.
void Outside::drop_ended() {
  std::lock_guard lock(mutex_);
  std::erase_if(processes_, [&](const auto& process) {
    if (runs(process.first, process.second)) return false;
    owner_.forget("process", key_of(process.first, process.second));
    return true;
  });
  for (auto it = groups_.begin(); it != groups_.end();) {
    auto& [path, group] = *it;
    // systemd may restart an empty service. After its removal, another service may have its control group.
    if (group.is_transient_service ? services_.contains(unit_of(path))
                                   : !container_id(path).empty() || ControlGroup::at(path).populated()) {
      ++it;
      continue;
    }
    if (group.is_transient_service) freeze(path, group, false);
    owner_.forget(note_of(path).kind, note_of(path).key);
    it = groups_.erase(it);
  }
}

// systemd may start commands in the group of a service, but not in others.
void Outside::freeze(const std::string& path, Group& group, bool frozen) {
  if (!frozen) {
    if (auto freezer = std::move(group.freezer)) freezer->thaw();
    if (auto hold = std::move(group.hold)) hold->let_go();
  } else if (!path.ends_with(".service")) {
    group.hold = std::make_unique<Hold>(path);
  } else {
    group.freezer = std::make_unique<Freezer>(path.substr(ControlGroup::root().size()));
    if (!group.freezer->freeze()) group.freezer->freeze_new_processes();  // systemd may start it later
  }
}

// An engine tells of a container only when it runs. Until then it may be the resource's.
void Outside::hold_unknown() {
  std::set<std::string> unknown;
  if (frozen_ && std::any_of(asked_.begin(), asked_.end(), is_open))
    for (const auto& container : running_containers())
      for (const auto& asked : asked_)
        if (asked.request.of == Request::Of::container && is_open(asked) && may_answer(container, asked) &&
            !told_.contains({asked.client, container.id}))
          unknown.insert(container.group);
  std::lock_guard lock(mutex_);
  if (!frozen_) unknown.clear();  // by now
  std::erase_if(suspects_, [&](const auto& suspect) {
    if (unknown.contains(suspect.first)) return false;
    suspect.second->let_go();
    return true;
  });
  for (const auto& group : unknown)
    if (!groups_.contains(group) && !suspects_.contains(group) && !is_being_made(group))
      suspects_.emplace(group, std::make_unique<Hold>(group));
}

void Outside::freeze_all(bool frozen) {
  std::lock_guard lock(mutex_);
  frozen_ = frozen;
  for (auto& [path, group] : groups_) freeze(path, group, frozen);
  for (const auto& [path, hold] : suspects_) hold->let_go();
  suspects_.clear();
  signal_all(processes_, frozen ? SIGSTOP : SIGCONT);
}

void Outside::freeze() {
  freeze_all(true);
  look();  // what is found now is frozen at once
  tending_.wake();
}

void Outside::thaw() {
  freeze_all(false);
}

Status Outside::kill(Duration limit) {
  const Instant until = uptime_now() + limit;
  std::set<std::string> killed;
  while (true) {
    // Asked first: what becomes known after that is killed in the next round.
    const bool more = expects();
    const Instant begun = uptime_now();
    if (more || owner_.group.empty()) look();
    // Without a control group, only another look shows whether a killed process had just forked.
    const bool may_have_forked = owner_.group.empty() && has_processes();
    const Duration pause = pause_after(begun, between_looks);
    kill_known(killed);
    tell_makers();
    const std::string left = running();
    if (left.empty() && !more) {
      if (may_have_forked) continue;
      remove_services();
      forget_all();
      return {};
    }
    if (uptime_now() >= until) return explain_failed_kill(left);
    sleep_for(pause);
  }
}

Status Outside::explain_failed_kill(const std::string& left) const {
  if (left.empty())
    return fail(ErrorCode::busy, "a request to a container engine is still pending", 0,
                "Check the engine on this node");
  const std::lock_guard lock(mutex_);
  for (const auto& [path, group] : groups_)
    if (!group.stop_request) return fail(fmt::format("{} may still run", left), group.stop_request.error());
  return fail(ErrorCode::busy, fmt::format("{} was killed, but is still running", left), 0,
              "Reboot this node if the process does not exit");
}

// `killed` collects the groups of all rounds of one kill().
void Outside::kill_known(std::set<std::string>& killed) {
  std::lock_guard lock(mutex_);
  signal_all(processes_, SIGKILL);
  for (auto& [path, group] : groups_) {
    const ControlGroup known = ControlGroup::at(path);
    // A container or a transient service must be removed even if its processes have exited.
    if (killed.insert(path).second)
      group.maker_knows = group.end_command.empty() && !group.is_transient_service;
    if (known.populated()) group.maker_knows = false;
    known.kill_all();
    if (group.freezer && !group.maker_knows) continue;  // systemd may restart the service until it is stopped
    group.freezer.reset();
    group.hold.reset();
    (void)known.freeze(false);  // only now: what is held must not run again on its way out
  }
}

// So that nobody starts it again, nor keeps its name. It may take long, and nobody waits for the lock: by
// then everything was killed.
void Outside::tell_makers() {
  std::map<std::string, std::vector<std::string>> uninformed;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [path, group] : groups_)
      if (!group.maker_knows) uninformed[path] = group.end_command;
  }
  for (const auto& [path, end_command] : uninformed) {
    const Status told = request_stop(path, end_command);
    std::lock_guard lock(mutex_);
    if (auto it = groups_.find(path); it != groups_.end()) {
      it->second.maker_knows = told.has_value();
      it->second.stop_request = told;
      if (told) it->second.freezer.reset();
    }
  }
}

std::string Outside::running() const {
  std::lock_guard lock(mutex_);
  std::string out;
  for (const auto& [path, group] : groups_)
    if (ControlGroup::at(path).populated() || !group.maker_knows) append_item(out, ", ", group.what);
  for (const auto& [pid, start] : processes_)
    if (runs(pid, start)) append_item(out, ", ", ("pid " + std::to_string(pid)));
  return out;
}

bool Outside::tracks(pid_t pid) const {
  const std::lock_guard lock(mutex_);
  return processes_.contains(pid);
}

bool Outside::has_processes() const {
  const std::lock_guard lock(mutex_);
  return !processes_.empty();
}

std::vector<std::string> Outside::scopes() const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> out;
  for (const auto& [path, group] : groups_)
    if (path.ends_with(".scope")) out.push_back(unit_of(path));
  return out;
}

void Outside::remove_services() {
  std::vector<std::string> names;
  {
    const std::lock_guard lock(looking_);
    for (const auto& [name, service] : std::exchange(services_, {}))
      if (exists(name, service)) names.push_back(name);
  }
  remove_transient_services(names);
}

void Outside::forget_all() {
  {
    std::lock_guard lock(looking_);
    for (auto& asked : asked_) drop_note(asked);
  }
  std::lock_guard lock(mutex_);
  for (const auto& [path, group] : groups_) {
    owner_.forget(note_of(path).kind, note_of(path).key);
    if (!group.end_command.empty()) owner_.forget("command", note_of(group.end_command).key);
  }
  for (const auto& [pid, start] : processes_) owner_.forget("process", key_of(pid, start));
  groups_.clear();
  processes_.clear();
}

// The known clients are understood by their command lines. Once is enough: what was started may run for long.
void Outside::look_for_talkers(Duration age) {
  if (owner_.group.empty()) return;
  std::vector<pid_t> heard;
  for (const auto& [pid, since] : heard_) heard.push_back(pid);
  for (const auto& [pid, engine] : talk_to_engines(heard, usual_engine_sockets(), age))
    if (const auto process = read_process(pid); process && !is_client(process->command))
      talkers_[process->command] = engine;
}

void Outside::say_unclear() {
  std::string text;
  for (const auto& asked : asked_)
    if (asked.unclear || (asked.missed && uptime_now() > asked.since + unclear_after))
      append_item(
          text, " ",
          fmt::format(
              "{}To let Holdfast suspend and stop them, {}.",
              fmt::format(
                  "Workloads started by '{}' are not tracked, and keep running if this node is isolated. ",
                  without_values(asked.command_line)),
              asked.request.advice));
  for (const auto& [program, engine] : talkers_)
    append_item(
        text, " ",
        fmt::format(
            "{}To track them, start them with 'docker run --name', 'podman run --name' or 'virsh start'.",
            (fmt::format("'{}' uses the socket of {}. Workloads started through this socket are not tracked, "
                         "and keep running if this node is isolated. ",
                         program, engine))));
  std::lock_guard lock(mutex_);
  for (const auto& [path, group] : groups_)
    if (!group.warning.empty()) append_item(text, " ", group.warning);
  warning_ = text;
}

std::string Outside::warning() const {
  std::lock_guard lock(mutex_);
  return warning_;
}

std::string Outside::recommendation() const {
  if (used_systemd_run_)
    return "Holdfast can miss a service that systemd-run starts (Write a unit file for the service, and run "
           "it as a resource of type systemd-unit)";
  if (guessed_container_)
    return "Holdfast has guessed the owner of a container from its image and command (Start the container "
           "with --name in a unit file, and run that as a resource of type systemd-unit)";
  return {};
}

}  // namespace holdfast::units
