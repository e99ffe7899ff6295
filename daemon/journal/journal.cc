#include "journal/journal.h"

#include <systemd/sd-journal.h>
#include <systemd/sd-login.h>
#include <time.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/text/utf8.h"
#include "base/threads/thread_pool.h"

namespace holdfast {
namespace {
std::atomic<int> level = 6;
std::string node_field = "HOLDFAST_NODE=?";
bool to_journal() {
  static const bool yes = getenv("JOURNAL_STREAM") != nullptr;
  return yes;
}
// What a service says last is read by journald when its process is gone, and journald does not know the unit
// then. `journalctl -u` finds it by this field.
const char* unit_field() {
  static const std::string field = [] {
    char* unit = nullptr;
    const std::string name = sd_pid_get_unit(0, &unit) >= 0 ? unit : "holdfastd.service";
    free(unit);
    return "OBJECT_SYSTEMD_UNIT=" + name;
  }();
  return field.c_str();
}

using Fields = std::vector<std::string>;

void send_entry(const Fields& fields) {
  if (!to_journal()) {
    fputs(fields.front().c_str(), stderr);
    return;
  }
  std::vector<iovec> parts;
  for (const auto& field : fields) parts.push_back({const_cast<char*>(field.data()), field.size()});
  sd_journal_sendv(parts.data(), static_cast<int>(parts.size()));
}

// What strangers and programs say is in it, and must not look like lines of its own.
constexpr size_t line_bytes_max = 4096;

Fields message(int priority, const std::string& text) {
  const std::string line = in_one_line(text, line_bytes_max);
  if (to_journal())
    return {"MESSAGE=" + line, "PRIORITY=" + std::to_string(priority), "SYSLOG_IDENTIFIER=holdfastd",
            node_field, unit_field()};
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  const std::string time = fmt::format("{}.{:06} <{}> ", now.tv_sec, now.tv_nsec / 1000, priority);
  return {time + line + "\n"};
}

// journald reads when it gets to it, and its socket holds some hundred lines: whoever sends more waits. So a
// thread does that, and counts what it has no room for.
class Writer {
 public:
  static Writer& get() {
    static Writer writer;
    return writer;
  }
  void write(Fields fields) {
    size_t bytes = 0;
    for (const auto& field : fields) bytes += field.size();
    if (state_->waiting + bytes > waiting_max) {
      ++state_->dropped;
      return;
    }
    state_->waiting += bytes;
    lane_.post([state = state_, fields = std::move(fields), bytes] {
      send_entry(fields);
      state->waiting -= bytes;
      if (const uint64_t dropped = state->dropped.exchange(0); dropped > 0)
        send_entry(
            message(static_cast<int>(Priority::warning),
                    fmt::format("Dropped {} log messages because journald did not accept them fast enough",
                                dropped)));
    });
  }
  // The last words.
  ~Writer() {
    auto done = std::make_shared<std::promise<void>>();
    lane_.post([done] { done->set_value(); });
    done->get_future().wait_for(last_moment);
  }

 private:
  static constexpr size_t waiting_max = 4 << 20;
  static constexpr auto last_moment = std::chrono::seconds(1);
  struct State {
    std::atomic<size_t> waiting = 0;
    std::atomic<uint64_t> dropped = 0;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
  WorkerThread lane_{"journal"};
};
}  // namespace

void set_log_level(const std::string& name) {
  level = name == "error" ? 3 : name == "warning" ? 4 : name == "notice" ? 5 : name == "info" ? 6 : 7;
}
void set_log_level(uint64_t classic) {
  constexpr int levels[] = {0, 3, 4, 6, 7, 7};
  level = levels[std::min<uint64_t>(classic, std::size(levels) - 1)];
}
void set_log_node(const std::string& node) {
  node_field = "HOLDFAST_NODE=" + node;
}

void log(Priority priority, const std::string& text) {
  if (static_cast<int>(priority) > level) return;
  Writer::get().write(message(static_cast<int>(priority), text));
}

void log_event(const api::Event& e) {
  // Values of the database are many: they are for `holdfast events`, and for the journal only when debugging.
  const bool detail = e.kind() == "VALUE" || e.kind() == "KEY_CREATED" || e.kind() == "KEY_DELETED";
  const int priority = detail ? 7 : e.classic_id() ? 4 : 6;
  if (priority > level) return;
  std::string text = e.kind() + " " + e.object() + ": " +
                     (e.old_value().empty() ? "" : e.old_value() + " -> ") + e.new_value() +
                     (e.cause().empty() ? "" : " (" + e.cause() + ")");
  Fields fields = message(priority, text);
  if (to_journal())
    for (auto& field : {"HOLDFAST_KIND=" + e.kind(), "HOLDFAST_OBJECT=" + e.object(),
                        "HOLDFAST_OLD_VALUE=" + e.old_value(), "HOLDFAST_VALUE=" + e.new_value(),
                        "HOLDFAST_CAUSE=" + e.cause(), "HOLDFAST_EVENT_ID=" + std::to_string(e.classic_id())})
      fields.push_back(field);
  if (to_journal() && e.silence_ms() != 0)
    fields.insert(fields.end(), {"HOLDFAST_SILENT_NODES=" + e.silent_nodes(),
                                 "HOLDFAST_SILENCE_MS=" + std::to_string(e.silence_ms())});
  Writer::get().write(std::move(fields));
}

}  // namespace holdfast
