// Implements `holdfast watch`, the interactive live view.
#include <ncurses.h>
#include <poll.h>
#include <unistd.h>

#include <clocale>
#include <iostream>
#include <optional>
#include <sstream>

#include "base/time/clock.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/status/watch_view.h"
#include "frontends/cli/status/why_text.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using Look = WatchLine::Look;

// The short interval keeps timers moving. The long interval covers a lost event.
constexpr Duration while_busy = Duration::milliseconds(100), while_quiet = Duration::seconds(3);
constexpr const char* help =
    "arrows: choose a group   Enter: explain its placement   m: move   o: take offline   s: start\nd: drain "
    "its node   q: quit\n\nMove and drain show a preview and ask for confirmation.\n";

class Terminal {
 public:
  Terminal() {
    setlocale(LC_CTYPE, "");
    initscr();
    cbreak();
    noecho();
    keypad(stdscr, true);
    curs_set(0);
    set_escdelay(25);
    if (has_colors()) {
      start_color();
      use_default_colors();
      init_pair(1, COLOR_GREEN, -1);
      init_pair(2, COLOR_YELLOW, -1);
      init_pair(3, COLOR_RED, -1);
    }
  }
  ~Terminal() { endwin(); }
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  static void show(const std::vector<WatchLine>& lines, const std::string& foot) {
    erase();
    for (size_t i = 0; i < lines.size(); ++i) {
      attrset(attribute(lines[i].look));
      mvaddstr(static_cast<int>(i), 0, lines[i].text.c_str());
      if (lines[i].look == Look::chosen) mvchgat(static_cast<int>(i), 0, -1, A_REVERSE, 0, nullptr);
    }
    attrset(A_BOLD);
    mvaddstr(LINES - 1, 0, cut(in_one_line(foot), static_cast<size_t>(COLS - 1)).c_str());
    refresh();
  }
  // Shows scrollable text, and returns the first key that is not an arrow.
  static int page(const std::string& text, const std::string& foot) {
    std::vector<WatchLine> all;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);)
      all.push_back({cut(in_one_line(line), static_cast<size_t>(COLS)), Look::plain});
    timeout(-1);
    for (size_t first = 0;;) {
      const size_t last = std::min(all.size(), first + static_cast<size_t>(LINES - 2));
      show({all.begin() + static_cast<long>(first), all.begin() + static_cast<long>(last)}, foot);
      const int key = getch();
      if (key == KEY_DOWN && last < all.size())
        ++first;
      else if (key == KEY_UP && first > 0)
        --first;
      else if (key != KEY_DOWN && key != KEY_UP && key != KEY_RESIZE)
        return key;
    }
  }
  static std::string ask(const std::string& question) {
    attrset(A_BOLD);
    move(LINES - 1, 0);
    clrtoeol();
    addstr(cut(in_one_line(question), static_cast<size_t>(COLS - 20)).c_str());
    echo();
    curs_set(1);
    timeout(-1);
    char answer[64] = "";
    getnstr(answer, sizeof answer - 1);
    noecho();
    curs_set(0);
    return answer;
  }

 private:
  static chtype attribute(Look look) {
    switch (look) {
      case Look::head:
        return A_BOLD;
      case Look::good:
        return COLOR_PAIR(1);
      case Look::busy:
        return COLOR_PAIR(2);
      case Look::bad:
        return COLOR_PAIR(3) | A_BOLD;
      default:
        return A_NORMAL;
    }
  }
};

class Watch {
 public:
  Watch(Context& context, client::Client client) : context_(context), client_(std::move(client)) {}

  void run() {
    const Terminal terminal;
    Instant next = uptime_now();
    for (bool fresh = true;;) {
      const Instant now = uptime_now();
      if (fresh || now >= next) {
        refresh_status();
        next = uptime_now() + (view_.busy() ? while_busy : while_quiet);
      }
      Terminal::show(view_.lines(static_cast<size_t>(COLS), static_cast<size_t>(LINES), uptime_now()),
                     said_.empty() ? "?: help   q: quit" : said_);
      pollfd inputs[] = {{STDIN_FILENO, POLLIN, 0}, {events_ ? events_->descriptor() : -1, POLLIN, 0}};
      poll(inputs, 2, static_cast<int>(std::max<int64_t>((next - uptime_now()).ms(), 0)));
      fresh = inputs[1].revents != 0 && heard();
      timeout(0);
      const int key = getch();
      if (key == 'q') return;
      if (key != ERR) fresh = act(key);
    }
  }

 private:
  // Returns true if the status may have changed.
  bool heard() {
    const auto event = events_->next_event(Duration{});
    if (!event && event.error().code != ErrorCode::timeout) events_.reset();
    return event.has_value() || !events_;
  }

  void refresh_status() {
    auto status = client_.overview(service_timeout);
    if (!status) {
      view_.lose(status.error().text());
      if (auto again = connect(context_, Whom::anybody)) client_ = std::move(*again);
      return;
    }
    view_.take(std::move(*status), uptime_now(), static_cast<time_t>(context_.environment.unix_time()));
    if (events_) return;
    auto events = connect(context_, Whom::anybody);
    if (events && events->subscribe_to_changes(service_timeout)) events_ = std::move(*events);
  }

  bool act(int key) {
    said_.clear();
    using C = api::Command;
    const std::string group = view_.chosen();
    if (key == KEY_DOWN || key == KEY_UP) {
      view_.choose(key == KEY_DOWN ? 1 : -1);
      return false;
    }
    if (key == '?') return Terminal::page(help, "any key: back") != 0;
    if (group.empty()) return false;
    if (key == '\n' || key == KEY_ENTER) return why(group);
    if (key == 's') return order(C::GROUP_ONLINE, group, "");
    if (key == 'o')
      return show_preview(C::GROUP_OFFLINE, group, "", fmt::format("take group {} offline", group));
    if (key == 'm') {
      const std::string node =
          Terminal::ask(fmt::format("move {} to node (empty for the best node): ", group));
      return show_preview(C::GROUP_MOVE, group, node,
                          fmt::format("move group {}{}", group, node.empty() ? "" : " to " + node));
    }
    if (key != 'd') return false;
    for (const auto& g : view_.status().groups())
      if (g.name() == group && !g.owner().empty())
        return show_preview(C::NODE_PAUSE, g.owner(), "",
                            fmt::format("move all groups off node {}", g.owner()));
    return false;
  }

  bool why(const std::string& group) {
    api::WhyRequest about;
    about.set_group(group);
    const auto explanation = client_.why(about, service_timeout);
    std::ostringstream text;
    if (explanation)
      print_why(text, *explanation, view_.status(), false);
    else
      text << explanation.error().text();
    Terminal::page(text.str(), "arrows: scroll   any other key: back");
    return true;
  }

  static api::Command command(api::Command::Verb verb, const std::string& object, const std::string& target) {
    api::Command out;
    out.set_verb(verb);
    out.set_object(object);
    out.set_target(target);
    if (verb != api::Command::NODE_PAUSE) return out;
    auto* p = out.add_properties();
    p->set_name("Drain");
    p->set_value("1");
    return out;
  }

  // Shows a preview, and runs the command after confirmation.
  bool show_preview(api::Command::Verb verb, const std::string& object, const std::string& target,
                    const std::string& what) {
    api::WhatIf supposed;
    *supposed.add_commands() = command(verb, object, target);
    const auto forecast = client_.what_if(supposed, service_timeout);
    if (!forecast) {
      said_ = forecast.error().text();
      return true;
    }
    std::ostringstream text;
    print_forecast(text, *forecast);
    if (Terminal::page(text.str(), fmt::format("y: {}   any other key: back", what)) == 'y')
      order(verb, object, target);
    return true;
  }

  bool order(api::Command::Verb verb, const std::string& object, const std::string& target) {
    const auto done = client_.command(command(verb, object, target), service_timeout);
    said_ = done ? "ordered" : done.error().text();
    return true;
  }

  Context& context_;
  client::Client client_;
  std::optional<client::Client> events_;
  WatchView view_;
  std::string said_;  // The response to the last key.
};

}  // namespace

int watch(Context& c, const NoOptions& o) {
  // In a file or pipe, print the status once.
  if (isatty(STDIN_FILENO) == 0 || isatty(STDOUT_FILENO) == 0 || c.json) return cluster_status(c, o);
  auto client = connect(c, Whom::anybody);
  if (!client) return report_service(c, client.error());
  Watch(c, std::move(*client)).run();
  return exit_ok;
}

}  // namespace holdfast::cli
