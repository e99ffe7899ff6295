#include "check/probes/preflight.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <vector>

#include "base/process/process.h"
#include "base/published_names.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "check/probes/question.h"
#include "model/state/readiness.h"
#include "monitor/runtime/context.h"
#include "monitor/runtime/monitor.h"
#include "monitor/runtime/plugin.h"
#include "monitor/runtime/resource.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {
namespace {

// For all resources of one type together: a plug-in that hangs hides only its own.
constexpr Duration look_limit = Duration::seconds(15);
constexpr size_t why_max = 400;
constexpr uint64_t space_needed = 4 << 20;  // the database of a large cluster, twice

// Adds to the file by its name: helpers have none of this process's descriptors.
class Answer {
 public:
  explicit Answer(const std::string& path) : fd_(open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC)) {}
  void tell(const std::string& resource, std::string why, bool is_note = false) const {
    why = to_utf8(why, why_max);
    std::replace(why.begin(), why.end(), '\n', ' ');
    const std::string line = std::string(is_note ? 1 : 0, core::note_line_mark) + resource + "/" + why + "\n";
    if (write(fd_, line.data(), line.size()) < 0)
      perror("holdfast-monitor: Cannot report a readiness problem, ignoring");
  }

 private:
  const int fd_;
};

// Its changes would be lost with it. Groups start all the same: what they need of the service is in memory.
void look_at_state(const std::string& directory, const Answer& answer) {
  struct statvfs space {};
  if (statvfs(directory.c_str(), &space) != 0) return;
  if ((space.f_flag & ST_RDONLY) != 0)
    answer.tell("", fmt::format("{} is on a read-only file system (Find the cause in dmesg, then run: "
                                "findmnt -no TARGET -T {} | xargs mount -o remount,rw)",
                                directory, shell_word(directory)));
  else if (space.f_bavail * space.f_frsize < space_needed)
    answer.tell(
        "", fmt::format("the file system of {} is full (Free some space: journalctl --vacuum-size=200M; {})",
                        directory, distribution_value("clean")));
}

Result<Plugin> find_plugin(const Hello& hello, const std::string& type) {
  for (const auto& directory : hello.plugin_dirs())
    if (const std::string path = directory + "/" + type + ".so"; access(path.c_str(), F_OK) == 0)
      return load_plugin(path);
  return fail(ErrorCode::not_found, fmt::format("the plug-in for resource type '{}' is not installed", type),
              0, "Copy the plug-in from another node. Find its file there with: holdfast resource-type list");
}

void look_at_type(const Preflight& asked, const std::vector<const Order*>& orders, const Answer& answer) {
  const Hello& hello = asked.hello();
  const auto plugin = find_plugin(hello, orders.front()->type());
  const Identity identity{hello.cluster_id(), hello.cluster_name(), hello.node_name(), hello.node_id(), 0};
  for (const Order* order : orders) {
    if (!plugin) {
      answer.tell(order->resource(), plugin.error().text());
    } else if (plugin->preflight() != nullptr) {
      const Context context(*order, identity);
      holdfast_answer said{};
      const bool is_ready = plugin->preflight()(context.get(), &said) == HOLDFAST_OK;
      if (!is_ready && said.text[0] == 0) answer.tell(order->resource(), "");
      for (const auto& finding : split(said.text, finding_separator))
        if (!is_ready)
          answer.tell(order->resource(), finding);
        else if (!finding.starts_with(note_mark))
          answer.tell("", "resource '" + order->resource() + "': " + finding);
        else if (asked.wants_notes())
          answer.tell(order->resource(), finding.substr(std::string_view(note_mark).size()), true);
    }
  }
}

}  // namespace

int preflight_main(const std::string& question, const std::string& answer) {
  Preflight asked;
  if (!read_question(question, &asked)) return exit_usage;
  // This process has one thread, so a child may do anything; and hang, or crash.
  const auto look = [&](const std::string& what, const std::function<void(const Answer&)>& work) {
    const auto ended = run_in_copy(
        [&] {
          work(Answer(answer));
          return 0;
        },
        look_limit, what);
    if (!ended) Answer(answer).tell("", ended.error().text());
  };
  const std::string& state_dir = asked.hello().state_dir();
  look(fmt::format("checking {}", state_dir), [&](const Answer& to) { look_at_state(state_dir, to); });
  std::map<std::string, std::vector<const Order*>> by_type;
  for (const auto& order : asked.orders()) by_type[order.type()].push_back(&order);
  for (const auto& [type, orders] : by_type)
    look(fmt::format("the preflight of resource type '{}'", type),
         [&, &mine = orders](const Answer& to) { look_at_type(asked, mine, to); });
  return exit_orderly;
}

}  // namespace holdfast::monitor
