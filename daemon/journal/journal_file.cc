#include "journal/journal_file.h"
#include "base/process/process.h"
#include "base/strings.h"
#include "base/time/clock.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <systemd/sd-journal.h>
#include <systemd/sd-login.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace holdfast {
namespace {

constexpr const char* service_name = "holdfastd";
constexpr uint64_t first_look_us = 600'000'000;
constexpr size_t value_bytes_max = 16 * 1024;

std::unexpected<Error> failed(const char* message, int code) {
  return fail(ErrorCode::io, message, -code);
}

void match(sd_journal* journal, const std::string& text) {
  sd_journal_add_match(journal, text.data(), text.size());
}
void match_priorities(sd_journal* journal, int lowest) {
  for (int priority = 0; priority <= lowest; ++priority)
    match(journal, "PRIORITY=" + std::to_string(priority));
}

std::string cursor_of(sd_journal* journal) {
  char* text = nullptr;
  if (sd_journal_get_cursor(journal, &text) < 0) return {};
  std::string out = text;
  free(text);
  return out;
}

std::string value_of(sd_journal* journal, const char* field) {
  const void* data = nullptr;
  size_t size = 0;
  if (sd_journal_get_data(journal, field, &data, &size) < 0) return {};
  const std::string text(static_cast<const char*>(data), size);
  return text.substr(std::min(text.find('=') + 1, text.size()));
}

// Anybody may write lines under the service's name. Whose process it was journald knows from the kernel: its
// user, which the service shares with many programs, and its unit. Empty: it is in none.
std::string own_user() {
  return std::to_string(geteuid());
}
const std::string& own_unit() {
  static const std::string name = [] {
    char* unit = nullptr;
    std::string out = sd_pid_get_unit(0, &unit) >= 0 ? unit : "";
    free(unit);
    return out;
  }();
  return name;
}
bool is_own(sd_journal* journal) {
  return value_of(journal, "_UID") == own_user() && value_of(journal, "_SYSTEMD_UNIT") == own_unit();
}
void match_own(sd_journal* journal) {
  match(journal, "_UID=" + own_user());
  if (!own_unit().empty()) match(journal, "_SYSTEMD_UNIT=" + own_unit());
}

// What journald adds by itself cannot be written again under its own name.
std::string name_elsewhere(const std::string& name) {
  if (name == "_SYSTEMD_UNIT") return "HOLDFAST_ORIGIN_UNIT";
  if (name == "_PID") return "HOLDFAST_ORIGIN_PID";
  if (name == "_COMM") return "HOLDFAST_ORIGIN_COMM";
  return name.empty() || name[0] == '_' ? "" : name;
}

journal::Entry entry_of(sd_journal* journal) {
  journal::Entry out;
  out.set_cursor(cursor_of(journal));
  uint64_t realtime = 0;
  sd_journal_get_realtime_usec(journal, &realtime);
  // A busy journald stores an entry seconds after it was sent.
  out.set_realtime_us(
      to_number<uint64_t>(value_of(journal, "_SOURCE_REALTIME_TIMESTAMP")).value_or(realtime));
  const bool own = is_own(journal);
  const void* data = nullptr;
  size_t size = 0;
  SD_JOURNAL_FOREACH_DATA(journal, data, size) {
    const auto* text = static_cast<const char*>(data);
    const auto* equals = static_cast<const char*>(memchr(text, '=', size));
    if (equals == nullptr) continue;
    const std::string here(text, equals), name = name_elsewhere(here);
    // On the next node it is written by the service: nobody else's line may pass for one of the service's
    // there.
    const std::string value(equals + 1,
                            std::min(size - static_cast<size_t>(equals + 1 - text), value_bytes_max));
    const bool passes_for_ours =
        here.starts_with("HOLDFAST_") || (here == "SYSLOG_IDENTIFIER" && value == service_name);
    if (name.empty() || (!own && passes_for_ours)) continue;
    auto* field = out.add_fields();
    field->set_name(name);
    field->set_value(value);
  }
  return out;
}

bool is_there(const std::string& cursor) {
  sd_journal* journal = nullptr;
  if (sd_journal_open(&journal, SD_JOURNAL_LOCAL_ONLY) < 0) return false;
  const bool found = sd_journal_seek_cursor(journal, cursor.c_str()) >= 0 && sd_journal_next(journal) > 0 &&
                     sd_journal_test_cursor(journal, cursor.c_str()) > 0;
  sd_journal_close(journal);
  return found;
}

// Waits until journald has written down all that it was sent.
void synchronise() {
  // After a failure, the search only sees fewer of the newest entries.
  (void)run_program({"journalctl", "--sync"}, Duration::seconds(55));
}

Status send(const std::vector<std::string>& fields) {
  std::vector<iovec> parts;
  for (const auto& field : fields) parts.push_back({const_cast<char*>(field.data()), field.size()});
  if (const int code = sd_journal_sendv(parts.data(), static_cast<int>(parts.size())); code < 0)
    return failed("Cannot write an entry of another node to the systemd journal", code);
  return {};
}

}  // namespace

uint64_t wall_us() {
  return static_cast<uint64_t>(read_clock(CLOCK_REALTIME).us());
}

JournalFile::~JournalFile() {
  if (journal_) sd_journal_close(journal_);
}

Status JournalFile::open(const JournalSelection& selection) {
  if (journal_) sd_journal_close(journal_);
  journal_ = nullptr;
  if (const int code = sd_journal_open(&journal_, SD_JOURNAL_LOCAL_ONLY); code < 0) {
    journal_ = nullptr;
    return failed("Cannot open the systemd journal for replication", code);
  }
  match_own(journal_);
  match(journal_, std::string("SYSLOG_IDENTIFIER=") + service_name);
  match_priorities(journal_, 6);
  if (selection.units.empty()) return {};
  sd_journal_add_disjunction(journal_);
  const bool all = is_in("*", selection.units);
  if (!all)
    for (const auto& unit : selection.units)
      for (const char* suffix : {"", ".service"}) match(journal_, "_SYSTEMD_UNIT=" + unit + suffix);
  match_priorities(journal_, selection.priority);
  return {};
}

int JournalFile::descriptor() const {
  return journal_ ? sd_journal_get_fd(journal_) : -1;
}
void JournalFile::changed() {
  if (journal_) sd_journal_process(journal_);
}

Result<journal::Answer> JournalFile::read(const std::string& cursor, int entries_max, size_t bytes_max) {
  journal::Answer out;
  out.set_after(cursor);
  out.set_reached(cursor);
  int code = cursor.empty() ? sd_journal_seek_realtime_usec(journal_, wall_us() - first_look_us)
                            : sd_journal_seek_cursor(journal_, cursor.c_str());
  if (code < 0) return failed("Cannot seek in the systemd journal for replication", code);
  code = sd_journal_next(journal_);
  if (code > 0 && !cursor.empty()) {
    // It stands at the entry, or at the next one when that is gone, or not selected any more.
    if (sd_journal_test_cursor(journal_, cursor.c_str()) > 0)
      code = sd_journal_next(journal_);
    else
      out.set_gap(!is_there(cursor));
  }
  size_t bytes = 0;
  while (code > 0 && out.entries_size() < entries_max && bytes < bytes_max) {
    out.set_reached(cursor_of(journal_));
    if (!is_own(journal_) || value_of(journal_, "HOLDFAST_ORIGIN").empty()) {
      *out.add_entries() = entry_of(journal_);
      bytes += out.entries().rbegin()->ByteSizeLong();
    }
    code = sd_journal_next(journal_);
  }
  if (code < 0) return failed("Cannot read the systemd journal for replication", code);
  return out;
}

Result<std::string> newest_from(const std::string& node) {
  synchronise();
  sd_journal* journal = nullptr;
  if (const int code = sd_journal_open(&journal, SD_JOURNAL_LOCAL_ONLY); code < 0)
    return failed("Cannot open the systemd journal for replication", code);
  match_own(journal);
  match(journal, "HOLDFAST_ORIGIN=" + node);
  sd_journal_seek_tail(journal);
  const int code = sd_journal_previous(journal);
  std::string cursor = code > 0 ? value_of(journal, "HOLDFAST_ORIGIN_CURSOR") : std::string();
  sd_journal_close(journal);
  if (code < 0) return failed("Cannot read the systemd journal for replication", code);
  return cursor;
}

Status write_foreign(const std::string& node, const journal::Entry& entry, int64_t ahead_us) {
  std::vector<std::string> fields = {"HOLDFAST_ORIGIN=" + node, "HOLDFAST_ORIGIN_CURSOR=" + entry.cursor(),
                                     "HOLDFAST_ORIGIN_TIME=" + std::to_string(entry.realtime_us()),
                                     "HOLDFAST_CLOCK_AHEAD_US=" + std::to_string(ahead_us)};
  // Among the lines of this node's service nothing else shows whose it is.
  const bool of_service =
      std::any_of(entry.fields().begin(), entry.fields().end(), [](const journal::Field& field) {
        return field.name() == "SYSLOG_IDENTIFIER" && field.value() == "holdfastd";
      });
  for (const auto& field : entry.fields())
    fields.push_back(field.name() + "=" + (of_service && field.name() == "MESSAGE" ? "[" + node + "] " : "") +
                     field.value());
  return send(fields);
}

Status write_gap(const std::string& node, const std::string& cursor) {
  return send({fmt::format("MESSAGE=Journal entries of node '{}' may be missing here: that node deleted them "
                           "before they were replicated",
                           node),
               "PRIORITY=5", "SYSLOG_IDENTIFIER=holdfastd", "HOLDFAST_ORIGIN=" + node,
               "HOLDFAST_ORIGIN_GAP=1", "HOLDFAST_ORIGIN_CURSOR=" + cursor});
}

}  // namespace holdfast
