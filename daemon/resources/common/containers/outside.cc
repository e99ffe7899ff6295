#include "resources/common/containers/outside.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "base/io/read_file.h"
#include "base/process/limit_mark.h"
#include "base/time/clock.h"
#include "resources/common/containers/new_processes.h"
#include "resources/common/containers/starting.h"
#include "resources/common/containers/transient.h"
#include "resources/common/containers/who.h"

namespace holdfast::units {
namespace {

constexpr Duration listen_every = Duration::milliseconds(5);
constexpr Duration settle_pause_max = Duration::milliseconds(250);
constexpr Duration hold_new = Duration::milliseconds(20);     // what is started while it is held must not run
constexpr Duration first_look_at_all = Duration::seconds(1);  // without a control group: at every process
constexpr Duration poll_interval = Duration::seconds(10);
constexpr Duration look_shared = Duration::seconds(2);        // by the resources that look from time to time
constexpr Duration look_again = Duration::milliseconds(200);  // for what was asked for and is not there yet

// The interpreter of a script comes before it.
bool is_program(const std::string& word, const std::string& command) {
  return word.substr(word.rfind('/') + 1) == command;
}

bool is_resource_mark(const std::string& entry) {
  return entry.starts_with("HOLDFAST_MARK=");
}

// All resources look at the same moments, and so at the same table of processes.
Instant next_multiple(Instant now, Duration period) {
  return Instant{(now.ns / period.ns + 1) * period.ns};
}

// Of whom all is that runs there: who only entered it, as "podman exec" does, is a guest.
bool begun_by(const std::set<pid_t>& ours, const std::string& group) {
  const uint64_t first = ControlGroup::at(group).first_start();
  const auto members = ControlGroup::at(group).all_members();
  return std::any_of(members.begin(), members.end(), [&](pid_t pid) {
    const auto process = read_process(pid);
    return process && process->start_ticks == first && ours.contains(pid);
  });
}

// A login, or what keeps a container company and cleans up after it.
bool is_session(const std::string& group) {
  return group.find("/session-") != std::string::npos;
}
bool is_companion(const std::string& group) {
  return group.find("/libpod-conmon-") != std::string::npos ||
         group.find("/crio-conmon-") != std::string::npos;
}

// Whoever logs in by a service (ssh, a console) is no part of it; a script that becomes another user by su
// is.
bool is_login_of_a_person(const std::string& group) {
  const size_t at = group.find("/session-");
  const size_t end = group.find(".scope", at);
  if (end == std::string::npos) return group.find("/user@") != std::string::npos;
  const std::string session =
      read_file("/run/systemd/sessions/" + group.substr(at + 9, end - at - 9)).value_or("");
  return session.find("\nSERVICE=su") == std::string::npos &&
         session.find("\nSERVICE=runuser") == std::string::npos;
}

}  // namespace

Outside::Outside(Owner owner) : Outside(std::move(owner), {}) {}

Outside::Outside(Owner owner, std::vector<Asked> asked)
    : owner_(std::move(owner)),
      home_(owner_.group.empty() ? group_of(getpid()) : owner_.group),
      asked_(std::move(asked)),
      young_until_(uptime_now() + ExecWatch::young),
      looked_(uptime_now()),
      patience_(owner_.group.empty() ? first_look_at_all : look_again),
      again_(look_again),
      tending_([this] { return tend(); }),
      execs_(owner_.group, [this](const ProcessInfo& process) { on_exec(process); }) {
  tending_.wake(owner_.group.empty() ? uptime_now() + first_look_at_all : Instant());
}

Outside::~Outside() {
  stopping_ = true;
  tending_.stop();
}

Duration Outside::pause_after(Instant begun, Duration at_least) {
  return std::clamp((uptime_now() - begun) * 10, at_least, Duration::seconds(2));
}

void Outside::on_exec(const ProcessInfo& process) {
  const bool hears_all = !owner_.group.empty() && uptime_now() < young_until_;
  if (process.pid != 0 && !hears_all && !is_client(process.command)) return;
  const std::lock_guard lock(executed_mutex_);
  executed_.insert(process.pid);
  tending_.wake();
}

Instant Outside::next_look() {
  if (may_start_unseen()) return looked_ + look_again;
  return waits() ? looked_ + again_ : next_multiple(looked_, patience_);
}

Instant Outside::tend() {
  if (uptime_now() < next_look()) {
    const Duration age = may_start_unseen() ? Duration{} : poll_interval;
    const std::lock_guard lock(looking_);
    listen(age);
    hold_unknown();
  }
  if (const Instant begun = uptime_now(); begun >= next_look()) {
    look(may_start_unseen() || waits() ? Duration{} : look_shared);
    again_ = pause_after(begun, look_again);
    while (ask_engine()) look();
    looked_ = uptime_now();
    patience_ = std::min(patience_ * 2, poll_interval);
  }
  return may_start_unseen() ? std::min(next_look(), uptime_now() + hold_new) : next_look();
}

// Of a resource without a control group those who may ask for something: to know all takes long.
std::vector<pid_t> Outside::members(Duration age, const std::set<pid_t>& executed) const {
  std::vector<pid_t> out = service_members();
  if (!owner_.group.empty()) {
    std::ranges::copy(ControlGroup::at(owner_.group).all_members(), std::back_inserter(out));
    return out;
  }
  const std::string mark = owner_.mark();
  if (mark.empty()) return out;
  const ProcessTable table = scan_processes({}, executed.contains(0) ? Duration{} : age);
  for (const SeenProcess* process : table.marked(mark))
    if (is_client(process->command)) out.push_back(process->pid);
  for (const pid_t pid : executed)
    if (has_environment(pid, mark)) out.push_back(pid);
  return out;
}

// To look at every process takes longer than many a client lives.
void Outside::listen_meanwhile() {
  if (const std::lock_guard lock(executed_mutex_); executed_.empty()) return;
  if (uptime_now() >= listened_ + listen_every) listen();
}

// Who asks for something now?
void Outside::listen(Duration age) {
  starting_ = false;
  const Instant now = uptime_now();
  std::set<pid_t> executed;
  {
    const std::lock_guard lock(executed_mutex_);
    executed.swap(executed_);
  }
  for (const pid_t pid : executed) heard_.erase(pid);  // it is another program now
  std::map<pid_t, Instant> heard;
  for (pid_t pid : members(age, executed)) {
    const auto before = heard_.find(pid);
    const Instant since = heard[pid] = before == heard_.end() ? now : before->second;
    if (now > since + settled_after && seen_.contains(pid)) continue;
    const auto process = read_process(pid);
    if (!process) continue;
    seen_[pid] = process->start_ticks;
    starting_ = starting_ || is_being_started(*process);
    const bool known = std::any_of(asked_.begin(), asked_.end(), [&](const Asked& a) {
      return a.process.pid == pid && a.process.start_ticks == process->start_ticks;
    });
    if (known || !is_client(process->command)) continue;
    auto words = command_line(pid);
    while (!words.empty() && !is_program(words.front(), process->command)) words.erase(words.begin());
    auto request = read_request(words);
    if (!request) continue;
    asked_.push_back({std::move(*request), std::move(words), program_of(pid), *process, uptime_now(),
                      earliest_creation(process->start_ticks)});
    note(asked_.back());
  }
  heard_ = std::move(heard);
  listened_ = uptime_now();
}

void Outside::look() {
  look(Duration{});
}

void Outside::prepare_stop() {
  if (owner_.group.empty()) return look();
  const std::lock_guard lock(looking_);
  listen();  // The control group keeps the children, so a scan of all processes is unnecessary.
}

void Outside::look(Duration age) {
  std::lock_guard lock(looking_);
  listen(age);
  std::function<void()> meanwhile;
  if (!owner_.group.empty()) meanwhile = [this] { listen_meanwhile(); };
  const ProcessTable table = scan_processes(meanwhile, age);
  std::erase_if(seen_, [&](const auto& known) {
    const SeenProcess* process = table.find_living(known.first);
    if (process == nullptr) return !runs(known.first, known.second);  // it may have begun meanwhile
    return process->start_ticks != known.second;
  });
  answer_units();
  follow(table);
  answer(table);
  drop_ended();
  look_for_talkers(age);
  say_unclear();
}

void Outside::settle(Duration limit, const KeepWaiting& keep_waiting) {
  const Instant begun = uptime_now(), until = begun + limit;
  auto settled = [this] {
    {
      std::lock_guard lock(looking_);
      listen();
    }
    return !waits();
  };
  // What has taken long will not be there in the next moment either.
  while (!settled() && uptime_now() < until && keep_waiting())
    sleep_for(std::clamp((uptime_now() - begun) / 10, Duration::milliseconds(10), settle_pause_max));
}

// Without a control group of its own the resource has that of this process, but not those below it.
bool Outside::is_inside(const std::string& group) const {
  return owner_.group.empty() ? group == home_ : is_in_group(group, home_);
}

// Returns the tracked processes, and the orphans of this monitor that have the resource's limit mark or share
// a session with its processes.
std::vector<pid_t> Outside::unmarked_roots(const ProcessTable& table) const {
  std::vector<pid_t> out;
  const uint64_t limit = limit_mark_for(mark_);
  for (const SeenProcess* child : table.children(getpid())) {
    if (child->ended() || (child->marks && std::ranges::any_of(*child->marks, is_resource_mark))) continue;
    // A session id may have been reused since the last look, so every other sign takes precedence.
    const uint64_t found = limit_mark_of(child->pid);
    if (found != 0 ? found == limit
                   : child->session != child->pid && sessions_.contains(child->session) &&
                         group_of(child->pid) == home_)
      out.push_back(child->pid);
  }
  const std::lock_guard lock(mutex_);
  for (const auto& [pid, start] : processes_)
    if (const SeenProcess* process = table.find_living(pid);
        process != nullptr && process->start_ticks == start)
      out.push_back(pid);
  return out;
}

// Descendants, and who left the group.
void Outside::follow(const ProcessTable& table) {
  if (const std::string mark = owner_.mark(); !mark.empty()) mark_ = mark;
  std::set<pid_t> ours, marked;
  for (const auto& [pid, start] : seen_) ours.insert(pid);
  for (const SeenProcess* process : table.marked(mark_)) marked.insert(process->pid);
  for (const auto& [name, service] : services_)
    if (const std::string mark = invocation_of(name); !mark.empty() && exists(name, service))
      for (const SeenProcess* process : table.marked(mark)) marked.insert(process->pid);
  ours.insert(marked.begin(), marked.end());
  if (lacks_group())
    for (const pid_t pid : unmarked_roots(table)) ours.insert(pid);
  sessions_.clear();
  ours.erase(getpid());
  std::vector<pid_t> parents(ours.begin(), ours.end());
  for (size_t next = 0; next < parents.size(); ++next)
    for (const SeenProcess* child : table.children(parents[next]))
      if (ours.insert(child->pid).second) parents.push_back(child->pid);
  for (pid_t pid : ours) {
    const SeenProcess* process = table.find_living(pid);
    if (process == nullptr) continue;
    const std::string group = group_of(pid);
    const bool is_home = group.empty() || is_inside(group);
    if (is_home && lacks_group()) {
      if (process->session != getsid(0)) sessions_.insert(process->session);
      if (!marked.contains(pid)) add(*process);
    }
    if (is_home || is_companion(group) || is_in_service(group)) continue;
    if (!marked.contains(pid) && is_login_of_a_person(group)) continue;
    const std::string whole = is_session(group) ? "" : enclosing(group);
    if (whole.find("/machine-") != std::string::npos) continue;  // libvirt lets its machines outlive itself
    if (whole.empty() || is_in_group(home_, whole) || !begun_by(ours, whole))
      add(*process);
    else
      add(whole, {});
  }
  // Containers end with their Docker, whoever runs their processes.
  if (std::any_of(seen_.begin(), seen_.end(), [&](const auto& known) {
        const SeenProcess* process = table.find_living(known.first);
        return process != nullptr && process->command == "dockerd";
      }))
    for (const auto& container : running_containers())
      if (container.group.find("/docker") != std::string::npos) add(container.group, {});
}

}  // namespace holdfast::units
