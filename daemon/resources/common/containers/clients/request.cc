#include "resources/common/containers/clients/request.h"
#include "base/strings.h"

#include <algorithm>
#include <cctype>
#include <iterator>
#include <map>
#include <set>

namespace holdfast::units {
namespace {

using Words = std::vector<std::string>;
using Names = std::set<std::string>;

// Options up to the first word that is none.
struct Options {
  std::map<std::string, std::string> given;
  size_t end;

  bool has(const char* name) const { return given.contains(name); }
  std::string value(const char* name) const { return has(name) ? given.at(name) : ""; }
};

// `flags`: those that take no value. Of others it is in the same word or in the next one.
Options read_options(const Words& words, size_t from, const Names& flags) {
  Options out{{}, from};
  auto take = [&](const std::string& name, const std::string& rest, bool attached) {
    const bool next = !attached && !flags.contains(name) && out.end + 1 < words.size();
    out.given[name] = next ? words[++out.end] : rest;
  };
  for (; out.end < words.size(); ++out.end) {
    const std::string& word = words[out.end];
    if (word == "--") {
      ++out.end;
      break;
    }
    if (word.size() < 2 || word[0] != '-') break;
    if (word[1] == '-') {
      const size_t equals = word.find('=');
      take(word.substr(2, equals == std::string::npos ? equals : equals - 2),
           equals == std::string::npos ? "" : word.substr(equals + 1), equals != std::string::npos);
      continue;
    }
    size_t at = 1;  // "-dit" are three flags, "-uroot" is one option with its value
    while (at < word.size() && flags.contains(word.substr(at, 1))) out.given[word.substr(at++, 1)] = "";
    if (at < word.size()) take(word.substr(at, 1), word.substr(at + 1), at + 1 < word.size());
  }
  return out;
}

Words rest(const Words& words, size_t from) {
  return from < words.size() ? Words(words.begin() + static_cast<ptrdiff_t>(from), words.end()) : Words();
}

const Names engine_flags = {"D",      "debug", "tls",    "tlsverify", "v",    "version",
                            "remote", "r",     "syslog", "noout",     "help", "transient-store"};
const Names run_flags = {"d",
                         "detach",
                         "i",
                         "interactive",
                         "t",
                         "tty",
                         "P",
                         "publish-all",
                         "q",
                         "quiet",
                         "rm",
                         "rmi",
                         "init",
                         "privileged",
                         "read-only",
                         "no-healthcheck",
                         "sig-proxy",
                         "disable-content-trust",
                         "replace",
                         "env-host",
                         "http-proxy",
                         "oom-kill-disable",
                         "no-hosts",
                         "no-hostname",
                         "rootfs",
                         "tls-verify",
                         "passwd",
                         "read-only-tmpfs",
                         "help",
                         "unsetenv-all",
                         "use-api-socket"};
const Names start_flags = {"a", "attach", "i", "interactive", "sig-proxy", "all", "l", "latest"};

std::optional<Request> read_engine(const std::string& program, const Words& argv) {
  size_t at = read_options(argv, 1, engine_flags).end;
  if (at < argv.size() && argv[at] == "container") ++at;
  const std::string verb = at < argv.size() ? argv[at] : "";
  Request out;
  if (verb == "start" || verb == "restart") {
    out.names = rest(argv, read_options(argv, at + 1, start_flags).end);
    out.advice = fmt::format("name the container after '{} {}'", program, verb);
    return out;
  }
  if (verb == "compose" || verb == "play" || verb == "kube" || verb == "stack" || verb == "service") {
    const bool starts = std::any_of(argv.begin(), argv.end(), [](const std::string& word) {
      return word == "up" || word == "start" || word == "play" || word == "deploy" || word == "create";
    });
    if (!starts) return std::nullopt;
    out.advice = fmt::format("start each container with '{} run --name NAME'", program);
    return out;
  }
  if (verb != "run") return std::nullopt;
  Names flags = run_flags;
  if (program == "podman") flags.insert("pull");
  const Options options = read_options(argv, at + 1, flags);
  // There it stays in the control group of whoever asked.
  if (options.value("cgroups") == "split" || options.value("cgroups") == "disabled") return std::nullopt;
  if (options.has("name")) out.names = {options.value("name")};
  out.id_file = options.value("cidfile");
  const Words what = rest(argv, options.end);
  if (!what.empty()) out.image = what.front();
  out.command = rest(what, 1);
  out.advice = program == "podman" ? "use 'podman run --cgroups=split' (a Quadlet does), or --name"
                                   : "use 'docker run --name NAME'";
  return out;
}

std::optional<Request> read_virsh(const Words& argv) {
  static const Names flags = {"q",      "quiet",   "r",           "readonly",     "t",          "timing",
                              "paused", "console", "autodestroy", "bypass-cache", "force-boot", "validate"};
  const size_t at = read_options(argv, 1, flags).end;
  const std::string verb = at < argv.size() ? argv[at] : "";
  if (verb != "start" && verb != "create") return std::nullopt;
  const Options options = read_options(argv, at + 1, flags);
  const Words words = rest(argv, options.end);
  std::string what = options.value(verb == "start" ? "domain" : "file");
  if (what.empty() && !words.empty()) what = words.front();
  Request out;
  out.of = Request::Of::machine;
  if (verb == "start") out.names = {what};
  if (verb == "create") out.description = what;
  out.advice = "use the OCF agent VirtualDomain";
  return out;
}

bool is_valid_in_unit_name(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view(":-_.@\\").find(c) != std::string_view::npos;
}

std::optional<Request> read_systemd_run(const Words& argv) {
  static const Names flags = {"scope",
                              "user",
                              "system",
                              "remain-after-exit",
                              "r",
                              "send-sighup",
                              "no-block",
                              "wait",
                              "t",
                              "pty",
                              "P",
                              "pipe",
                              "q",
                              "quiet",
                              "G",
                              "collect",
                              "S",
                              "shell",
                              "d",
                              "same-dir",
                              "slice-inherit",
                              "on-clock-change",
                              "on-timezone-change",
                              "ignore-failure",
                              "no-ask-password"};
  const Options options = read_options(argv, 1, flags);
  // In a scope the client itself becomes the program; other machines and users are not this one's.
  for (const char* other : {"scope", "user", "H", "host", "M", "machine"})
    if (options.has(other)) return std::nullopt;
  Request out;
  out.of = Request::Of::unit;
  if (options.end >= argv.size() &&
      (options.has("unit") || options.has("u"))) {  // a trigger for an installed service
    out.advice = "give systemd-run a command, or create a systemd-unit resource for the timer";
    return out;
  }
  std::string name = options.has("unit") ? options.value("unit") : options.value("u");
  for (const std::string_view type : {".service", ".timer", ".path", ".socket"})
    if (name.ends_with(type)) {
      name.resize(name.size() - type.size());
      break;
    }
  if (!name.empty() && std::ranges::all_of(name, is_valid_in_unit_name)) out.names = {name + ".service"};
  out.advice = name.empty() ? "use 'systemd-run --scope', or --unit=NAME"
                            : "use a unit name that systemd does not escape, such as --unit=my-app";
  return out;
}

}  // namespace

std::optional<Request> read_request(const std::vector<std::string>& argv) {
  if (argv.empty()) return std::nullopt;
  const std::string program = argv.front().substr(argv.front().rfind('/') + 1);
  if (program == "docker" || program == "podman") return read_engine(program, argv);
  if (program == "docker-compose") {
    Words words = argv;
    words.insert(words.begin() + 1, "compose");
    return read_engine("docker", words);
  }
  if (program == "virsh") return read_virsh(argv);
  if (program == "systemd-run") return read_systemd_run(argv);
  return std::nullopt;
}

bool is_client(std::string_view command) {
  static constexpr std::string_view all[] = {"docker", "podman", "docker-compose", "virsh", "systemd-run"};
  return is_in(command, all);
}

}  // namespace holdfast::units
