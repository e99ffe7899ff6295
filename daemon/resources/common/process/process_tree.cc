#include "resources/common/process/process_tree.h"

#include <signal.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "base/crc32c.h"
#include "base/io/read_file.h"
#include "base/process/limit_mark.h"
#include "base/process/process_table.h"
#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::program {
namespace {

// Who ends a resource looks first for what it runs outside. That look serves for the first kill as well.
constexpr Duration just_looked = Duration::milliseconds(20);

// The directory of this process's own control group; empty when there is no version 2 or it is the root.
std::string own_group() {
  const std::string& mount = units::ControlGroup::root();
  std::string path;
  for (auto& line : read_lines("/proc/self/cgroup"))
    if (line.starts_with("0::")) path = line.substr(3);
  return mount.empty() || path.empty() || path == "/" ? "" : mount + path;
}

// Its number may be another's since it was seen.
bool send(const ProcessInfo& process, int number) {
  return runs(process.pid, process.start_ticks) && kill(process.pid, number) == 0;
}

}  // namespace

std::string fresh_mark(const std::string& name) {
  uint64_t number = 0;
  (void)!getrandom(&number, sizeof number, 0);
  const std::string text = fmt::format("{:016x}", number);
  return name + "=" + text;
}

void let_killed_end(Instant killed) {
  sleep_for(std::clamp(uptime_now() - killed, Duration::microseconds(500), Duration::milliseconds(100)));
}

std::string file_name(const std::string& resource) {
  std::string out = resource;
  for (char& c : out)
    if (!isalnum(static_cast<unsigned char>(c)) && c != '-' && c != '_' && c != '.') c = '_';
  if (out != resource) out += "-" + std::to_string(crc32c(resource.data(), resource.size()));
  return out;
}

ControlGroup ControlGroup::make(const std::string& setting, const std::string& resource) {
  ControlGroup out;
  if (setting == "off") return out;
  std::string parent = setting == "auto" ? own_group() : setting;
  if (parent.empty()) return out;
  std::string path = parent + "/holdfast-" + file_name(resource);
  if (mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) return out;
  if (access((path + "/cgroup.freeze").c_str(), W_OK) != 0) return out;
  out.path_ = path;
  out.freeze(false);  // an earlier life may have left it frozen
  return out;
}

bool ControlGroup::add(pid_t pid) const {
  return units::ControlGroup::at(path_).add(pid);
}

bool ControlGroup::freeze(bool frozen) const {
  return units::ControlGroup::at(path_).freeze(frozen).has_value();
}

void ControlGroup::kill_all() const {
  units::ControlGroup::at(path_).kill_all();
}

std::vector<pid_t> ControlGroup::members() const {
  return path_.empty() ? std::vector<pid_t>() : units::ControlGroup::at(path_).members();
}

bool ControlGroup::contains(pid_t pid) const {
  if (path_.empty()) return false;
  for (auto& line : read_lines("/proc/" + std::to_string(pid) + "/cgroup"))
    if (line.starts_with("0::/") && line.size() > 4 && path_.ends_with(line.substr(3))) return true;
  return false;
}

bool ControlGroup::populated() const {
  return units::ControlGroup::at(path_).populated();
}

void ControlGroup::remove() {
  if (!path_.empty()) rmdir(path_.c_str());
  path_.clear();
}

bool ProcessTree::add(pid_t child) const {
  if (!control_group.path().empty() && control_group.add(child)) return true;
  set_limit_mark(child, mark);  // If this fails, ancestry and sessions still identify most processes.
  return false;
}

std::vector<ProcessInfo> ProcessTree::processes() const {
  const std::vector<pid_t> members = control_group.members();
  std::vector<ProcessInfo> out;
  for (const auto& process : scan_processes()) {
    const bool member = is_in(process.pid, members);
    if ((member || process.has(mark)) && runs(process.pid, process.start_ticks)) out.push_back(process);
  }
  return out;
}

Status ProcessTree::freeze(bool frozen) const {
  if (empty()) return {};
  const bool grouped = !control_group.path().empty() && control_group.freeze(frozen);
  if (!grouped && leader != 0 && kill(-leader, frozen ? SIGSTOP : SIGCONT) != 0 && errno != ESRCH)
    return fail(ErrorCode::io, fmt::format("Cannot signal process group {}", leader), errno);
  if (!mark.empty()) stop_marked(frozen);
  return {};
}

// Those outside of the control group: a login session of their own, or there is no group.
void ProcessTree::stop_marked(bool stopped) const {
  // Who forks while it is looked for has a child that was not there yet: until nobody is new.
  for (int pass = 0; pass < 5; ++pass) {
    bool found = false;
    const std::vector<pid_t> members = control_group.members();
    const ProcessTable table = scan_processes();
    for (const SeenProcess* process : table.marked(mark)) {
      if (is_in(process->pid, members)) continue;
      const auto now = read_process(process->pid);  // the table may lag by a tick
      // SIGSTOP can still be pending, as for the parent of a vfork(), so each process gets one SIGCONT.
      if (!now || ((now->state == 'T') == stopped && (stopped || pass > 0))) continue;
      found = send(*process, stopped ? SIGSTOP : SIGCONT) || found;
    }
    if (!found) return;
  }
}

bool ProcessTree::reap() const {
  if (leader == 0) return true;
  siginfo_t info{};
  while (waitid(P_PGID, static_cast<id_t>(leader), &info, WEXITED | WNOHANG) == 0 && info.si_pid != 0)
    info = {};
  return kill(-leader, 0) != 0 && errno == ESRCH;
}

bool ProcessTree::kill_marked(Duration age) const {
  bool found = false;
  if (mark.empty()) return found;
  const ProcessTable table = scan_processes({}, age);
  for (const SeenProcess* process : table.marked(mark)) found = send(*process, SIGKILL) || found;
  return found;
}

bool ProcessTree::kill_and_wait(Duration limit) const {
  if (empty()) return true;
  const Instant begun = uptime_now(), until = begun + limit;
  if (leader != 0) {
    kill(leader, SIGKILL);  // it may not have made its group yet
    kill(-leader, SIGKILL);
  }
  if (!control_group.path().empty()) control_group.kill_all();
  kill_marked(just_looked);
  // Only now: what is held must not run again on its way out.
  if (!control_group.path().empty()) control_group.freeze(false);
  while (true) {
    // Once more at the end: what was being forked may have been missed.
    bool gone = (control_group.path().empty() || !control_group.populated()) && reap() && !kill_marked();
    if (gone || uptime_now() >= until) return gone;
    let_killed_end(begun);
  }
}

}  // namespace holdfast::program
