#include "units/outside.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "base/assert.h"
#include "base/clock.h"
#include "base/read_file.h"
#include "units/execs.h"
#include "units/starting.h"
#include "units/who.h"

namespace holdfast::units {
namespace {

// Where the kernel does not tell of programs that are executed (execs.h), while it is young and starts most
// of what it has: `systemd-run` has done its work within some milliseconds. Many resources take turns.
constexpr Duration listen_every = Duration::milliseconds(5);
constexpr int listen_at_once = 4;
constexpr Duration listen_seldom = Duration::milliseconds(250);
constexpr Duration listen_to_all = Duration::seconds(1);   // without a control group: to every process
constexpr Duration hold_new = Duration::milliseconds(20);  // what is started while it is held must not run
constexpr Duration young = Duration::seconds(60);
// A process that has run for so long does not become another program any more.
constexpr Duration settled_after = Duration::seconds(2);
constexpr Duration look_every = Duration::seconds(10);
constexpr Duration look_shared = Duration::seconds(2);        // by the resources that look from time to time
constexpr Duration look_again = Duration::milliseconds(200);  // for what was asked for and is not there yet

// The interpreter of a script comes before it.
bool is_program(const std::string& word, const std::string& command) {
  return word.substr(word.rfind('/') + 1) == command;
}

std::atomic<int> polling = 0;  // resources that listen often, since nobody tells them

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
      wake_(eventfd(0, EFD_CLOEXEC)) {
  HOLDFAST_ASSERT(wake_ >= 0);
  thread_ = std::thread([this] { run(); });
}

Outside::~Outside() {
  stopping_ = true;
  eventfd_write(wake_, 1);
  thread_.join();
  close(wake_);
}

Duration Outside::pause_after(Instant begun, Duration at_least) {
  return std::clamp((boottime_now() - begun) * 10, at_least, Duration::seconds(2));
}

void Outside::on_exec(pid_t pid, Instant young_until) {
  if (pid != 0 && boottime_now() >= young_until)
    if (const auto process = read_process(pid); !process || !is_client(process->command)) return;
  const std::lock_guard lock(executed_mutex_);
  executed_.insert(pid);
  eventfd_write(wake_, 1);
}

bool Outside::sleep_until(Instant at) {
  pollfd woken = {wake_, POLLIN, 0};
  eventfd_t ignored = 0;
  if (poll(&woken, 1, static_cast<int>(std::max<int64_t>((at - boottime_now()).ms() + 1, 0))) > 0)
    eventfd_read(wake_, &ignored);
  return !stopping_;
}

void Outside::run() {
  Instant looked = boottime_now();
  const Instant young_until = looked + young;
  const bool grouped = !owner_.group.empty();
  const auto execs =
      grouped ? ExecWatch::of(owner_.group, [&](pid_t pid) { on_exec(pid, young_until); }) : nullptr;
  const Duration seldom = execs ? look_every : grouped ? listen_seldom : listen_to_all;
  hears_execs_ = execs != nullptr;
  bool polls = grouped && !execs;
  if (polls) ++polling;
  Duration patience = look_again, again = look_again;
  for (Instant next = grouped ? looked : looked + seldom; sleep_until(next);) {
    const Duration age = may_start_unseen() ? Duration{} : seldom;
    {
      std::lock_guard lock(looking_);
      listen(age);
      hold_unknown();
    }
    const bool held = may_start_unseen(), expects_something = held || waits();
    const auto look_at = [&] {
      return expects_something ? looked + (held ? look_again : again) : next_multiple(looked, patience);
    };
    if (boottime_now() >= look_at()) {
      const Instant begun = boottime_now();
      look(expects_something ? Duration{} : look_shared);
      again = pause_after(begun, look_again);
      while (ask_engine()) look();
      looked = boottime_now();
      patience = std::min(patience * 2, look_every);
    }
    const Instant now = boottime_now();
    if (now >= young_until && std::exchange(polls, false)) --polling;
    next = next_multiple(now, seldom);
    if (grouped) next = std::min(next, look_at());
    if (polls) next = std::min(next, now + listen_every * (1 + (polling - 1) / listen_at_once));
    if (held) next = std::min(next, now + hold_new);
  }
  if (polls) --polling;
}

// Of a resource without a control group those who may ask for something: to know all takes long.
std::vector<pid_t> Outside::members(Duration age) const {
  if (!owner_.group.empty()) return ControlGroup::at(owner_.group).all_members();
  std::vector<pid_t> out;
  const std::string mark = owner_.mark();
  if (mark.empty()) return out;
  for (const auto& process : look_at_processes({}, age))
    if (process.has(mark) && is_client(process.command)) out.push_back(process.pid);
  return out;
}

// To look at every process takes longer than many a client lives.
void Outside::listen_meanwhile() {
  if (const std::lock_guard lock(executed_mutex_); hears_execs_ && executed_.empty()) return;
  if (boottime_now() >= listened_ + listen_every) listen();
}

// Who asks for something now?
void Outside::listen(Duration age) {
  starting_ = false;
  const Instant now = boottime_now();
  {
    const std::lock_guard lock(executed_mutex_);
    for (pid_t pid : std::exchange(executed_, {})) heard_.erase(pid);  // it is another program now
  }
  std::map<pid_t, Instant> heard;
  for (pid_t pid : members(age)) {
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
    asked_.push_back({std::move(*request), std::move(words), program_of(pid), *process, boottime_now()});
    note(asked_.back());
  }
  heard_ = std::move(heard);
  listened_ = boottime_now();
}

void Outside::look() {
  look(Duration{});
}

void Outside::look(Duration age) {
  std::lock_guard lock(looking_);
  listen(age);
  std::function<void()> meanwhile;
  if (!owner_.group.empty()) meanwhile = [this] { listen_meanwhile(); };
  const ProcessTable table = look_at_processes(meanwhile, age);
  std::erase_if(seen_, [&](const auto& known) {
    const SeenProcess* process = table.find_living(known.first);
    if (process == nullptr) return !runs(known.first, known.second);  // it may have begun meanwhile
    return process->start_ticks != known.second;
  });
  follow(table);
  answer(table);
  drop_ended();
  look_for_talkers();
  say_unclear();
}

void Outside::settle(Duration limit, const GoOn& go_on) {
  const Instant begun = boottime_now(), until = begun + limit;
  auto settled = [this] {
    {
      std::lock_guard lock(looking_);
      listen();
    }
    return !waits();
  };
  // What has taken long will not be there in the next moment either.
  while (!settled() && boottime_now() < until && go_on())
    sleep_for(std::clamp((boottime_now() - begun) / 10, Duration::milliseconds(10), listen_seldom));
}

// Without a control group of its own the resource has that of this process, but not those below it.
bool Outside::is_inside(const std::string& group) const {
  return owner_.group.empty() ? group == home_ : lies_in(group, home_);
}

// Descendants, and who left the group.
void Outside::follow(const ProcessTable& table) {
  if (const std::string mark = owner_.mark(); !mark.empty()) mark_ = mark;
  std::set<pid_t> ours, marked;
  for (const auto& [pid, start] : seen_) ours.insert(pid);
  for (const auto& process : table)
    if (process.has(mark_)) marked.insert(process.pid);
  ours.insert(marked.begin(), marked.end());
  ours.erase(getpid());
  for (size_t before = 0; before != ours.size();) {
    before = ours.size();
    for (const auto& process : table)
      if (ours.contains(process.parent)) ours.insert(process.pid);
  }
  for (pid_t pid : ours) {
    const SeenProcess* process = table.find_living(pid);
    if (process == nullptr) continue;
    const std::string group = group_of(pid);
    if (group.empty() || is_inside(group) || is_companion(group)) continue;
    if (!marked.contains(pid) && is_login_of_a_person(group)) continue;
    const std::string whole = is_session(group) ? "" : enclosing(group);
    if (whole.find("/machine-") != std::string::npos) continue;  // libvirt lets its machines outlive itself
    if (whole.empty() || lies_in(home_, whole) || !begun_by(ours, whole))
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
