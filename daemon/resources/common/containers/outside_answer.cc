// What came of that which engines and systemd were asked to start.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "resources/common/containers/outside.h"
#include "resources/common/containers/transient.h"
#include "resources/common/containers/who.h"
#include "resources/sdk/cxx/sdk/cleanup.h"

namespace holdfast::units {
namespace {

constexpr Duration answer_max = Duration::seconds(30);
constexpr Duration late_answer_max = Duration::milliseconds(2000);  // when who asked for it was killed
constexpr Duration engine_patience = Duration::seconds(20);         // on a machine that has much to start
constexpr Duration ask_again = Duration::seconds(2);
constexpr Duration miss_max = Duration::seconds(5);

// The name of a machine in the file that describes it.
std::string machine_name(const std::string& path) {
  const std::string text = read_file(path).value_or("");
  const size_t at = text.find("<name>"), end = text.find("</name>");
  return at == std::string::npos || end == std::string::npos || end < at ? ""
                                                                         : text.substr(at + 6, end - at - 6);
}

// "-name guest=web,debug-threads=on"
bool is_machine(pid_t pid, const std::string& name) {
  const auto words = command_line(pid);
  const auto option = std::find(words.begin(), words.end(), "-name");
  if (option == words.end() || option + 1 == words.end()) return false;
  const std::string value = (option + 1)->substr(0, (option + 1)->find(','));
  return value == "guest=" + name || value == name;
}

constexpr auto replace = nlohmann::json::error_handler_t::replace;  // what is no UTF-8

}  // namespace

// True while something may still come of it.
bool Outside::is_open(const Asked& asked) {
  if (asked.unclear || asked.answered >= std::max<size_t>(1, asked.request.names.size())) return false;
  return asked.ended.is_never() || asked.unknown || uptime_now() < asked.ended + late_answer_max;
}

// True while that is worth waiting for.
bool Outside::waits(const Asked& asked) {
  return is_open(asked) && uptime_now() < asked.since + (asked.missed ? miss_max : answer_max);
}

bool Outside::expects() {
  std::lock_guard lock(looking_);
  return starting_ || std::any_of(asked_.begin(), asked_.end(), is_open);
}

bool Outside::waits() {
  std::lock_guard lock(looking_);
  return starting_ ||
         std::any_of(asked_.begin(), asked_.end(), [](const auto& asked) { return waits(asked); });
}

// It is held, and an engine may yet start what it was asked for before.
bool Outside::may_start_unseen() {
  return frozen_ && expects();
}

// The monitor may die before it is known what came of it.
void Outside::note(Asked& asked) {
  nlohmann::json text = {asked.client, asked.process.command, asked.process.start_ticks};
  for (const auto& word : asked.command_line) text.push_back(word);
  owner_.record("request", key_of(asked.process.pid, asked.process.start_ticks),
                text.dump(-1, ' ', false, replace));
  asked.noted = true;
}

void Outside::drop_note(Asked& asked) {
  if (asked.noted) owner_.forget("request", key_of(asked.process.pid, asked.process.start_ticks));
  asked.noted = false;
}

Result<std::unique_ptr<Outside>> Outside::of_request(const std::string& note) {
  const auto text = nlohmann::json::parse(note, nullptr, false);
  const bool whole =
      text.is_array() && text.size() > 3 && text[2].is_number_unsigned() &&
      std::all_of(text.begin() + 3, text.end(), [](const auto& word) { return word.is_string(); });
  if (!whole || !text[0].is_string() || !text[1].is_string())
    return damaged_cleanup_record("an unreadable container request");
  Asked asked;
  asked.client = text[0].get<std::string>();
  asked.process.command = text[1].get<std::string>();
  asked.process.start_ticks = text[2].get<uint64_t>();
  for (size_t i = 3; i < text.size(); ++i) asked.command_line.push_back(text[i].get<std::string>());
  std::vector<Asked> all;
  if (auto request = read_request(asked.command_line)) {
    asked.request = std::move(*request);
    asked.since = uptime_now();
    asked.earliest_creation = earliest_creation(asked.process.start_ticks);
    all.push_back(std::move(asked));
  }
  const auto nothing = [](auto&&...) {};
  std::unique_ptr<Outside> out(
      new Outside({"", [] { return std::string(); }, nothing, nothing}, std::move(all)));
  out->freeze();
  return out;
}

// Whoever has ended is looked after once more, however long this took.
void Outside::answer(const ProcessTable& table) {
  std::erase_if(asked_, [](const Asked& asked) {
    return !asked.ended.is_never() && !asked.unclear && !asked.noted && !is_open(asked);
  });
  for (auto& asked : asked_)
    if (asked.ended.is_never() && !runs(asked.process.pid, asked.process.start_ticks))
      asked.ended = uptime_now();
  answer_containers();
  for (auto& asked : asked_) {
    if (!is_open(asked)) continue;
    if (asked.request.of == Request::Of::machine) answer_machine(asked, table);
  }
  for (auto& asked : asked_)
    if (!is_open(asked)) drop_note(asked);
  hold_unknown();
}

bool Outside::may_answer(const Container& container, const Asked& asked) const {
  return container.start_ticks >= asked.process.start_ticks && !is_inside(container.group);
}

void Outside::answer_containers() {
  std::vector<Container> all;
  for (auto& asked : asked_) {
    if (asked.request.of != Request::Of::container || !is_open(asked)) continue;
    if (all.empty()) all = running_containers();
    std::vector<Container> fitting;
    bool others = false;
    asked.unknown = false;
    for (const auto& container : all) {
      if (!may_answer(container, asked)) continue;
      const auto told = told_.find({asked.client, container.id});
      if (told == told_.end())
        asked.unknown = true;
      else if (told->second && fits(*told->second, asked.request, asked.command_line))
        fitting.push_back(*told->second);
      else if (told->second)
        others = true;
    }
    if (asked.unknown) continue;
    const bool named = !asked.request.names.empty() || !asked.request.id_file.empty();
    asked.unclear = !named && (fitting.size() > 1 || (others && asked.request.image.empty()) ||
                               (fitting.size() == 1 && asked_by_others(asked)));
    if (asked.unclear) continue;
    if (!named && !fitting.empty()) guessed_container_ = true;
    asked.answered = fitting.size();
    asked.missed = others && fitting.empty();
    for (const auto& container : fitting) {
      Group found = {.what = "container " + container.name};
      found.end_command = end_command(asked.client, container);
      if (!container.restarts.empty() && container.restarts != "no")
        found.warning = fmt::format(
            "The engine restarts {} at every boot, outside the cluster. Turn that off with: {} update "
            "--restart=no {}",
            found.what, asked.process.command, container.name);
      add(container.group, std::move(found));
    }
  }
}

// True when it told something new. Meanwhile nobody waits for it, and who asks for more is listened to.
bool Outside::ask_engine() {
  if (uptime_now() < ask_at_) return false;
  std::string client;
  std::vector<Container> unknown;
  {
    std::lock_guard lock(looking_);
    const auto asked = std::find_if(asked_.begin(), asked_.end(), [](const Asked& a) { return a.unknown; });
    if (asked == asked_.end()) return false;
    client = asked->client;
    for (const auto& container : running_containers())
      if (container.start_ticks >= asked->process.start_ticks && !told_.contains({client, container.id}) &&
          !is_being_made(container.group))
        unknown.push_back(container);
  }
  if (unknown.empty()) return false;
  const auto told = inspect(client, unknown, engine_patience, [this] {
    std::lock_guard lock(looking_);
    listen_meanwhile();
    hold_unknown();
    return !stopping_;
  });
  if (!told) {
    ask_at_ = uptime_now() + ask_again;
    return false;
  }
  std::lock_guard lock(looking_);
  for (const auto& [id, container] : *told) told_[{client, id}] = container;
  return true;
}

// Somebody else of this machine wants the same, so that one cannot be told from the other. A client that
// starts a program is two for a moment, with the same words.
bool Outside::asked_by_others(const Asked& asked) const {
  for (pid_t pid : all_processes()) {
    const auto process = read_process(pid);
    if (!process || process->command != asked.process.command) continue;
    if (seen_.contains(pid) || seen_.contains(process->parent)) continue;
    if (!owner_.group.empty() && is_inside(group_of(pid))) continue;
    const auto other = read_request(command_line(pid));
    if (other && other->image == asked.request.image && other->command == asked.request.command) return true;
  }
  return false;
}

void Outside::answer_machine(Asked& asked, const ProcessTable& table) {
  const Request& request = asked.request;
  const std::string name = request.names.empty() ? machine_name(request.description) : request.names.front();
  if (name.empty()) return;
  for (const auto& process : table) {
    if (process.start_ticks < asked.process.start_ticks || !is_machine(process.pid, name)) continue;
    const std::string group = enclosing(group_of(process.pid));
    if (group.find("/machine-") == std::string::npos) continue;
    add(group, {.what = "machine " + name});
    asked.answered = 1;
  }
}

}  // namespace holdfast::units
