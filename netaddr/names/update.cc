#include "netaddr/names/update.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/system/distribution.h"

namespace holdfast::names {
namespace {

// A keytab of Kerberos, by its first byte; keys for TSIG are text.
bool is_keytab(const std::string& path) {
  return std::ifstream(path).peek() == 5;
}

// nsupdate asks the name servers of /etc/resolv.conf in their order, each for 12 s, and so does the C library
// when it looks for the master: one that is dead must leave time for the others. One that was named has all
// of it.
std::vector<std::string> command_of(const std::string& script, const std::string& key_file, Duration limit) {
  const int64_t seconds = std::max<int64_t>(1, limit.ms() / 1000);
  const bool is_named = script.starts_with("server ");
  const int tries = is_named ? 4 : 2;
  const int64_t wait = std::max<int64_t>(1, seconds / (is_named ? tries : 5 * tries));
  std::vector<std::string> out = {"env", "RES_OPTIONS=timeout:1"};
  const auto add = [&](const std::vector<std::string>& words) {
    out.insert(out.end(), words.begin(), words.end());
  };
  const bool by_kerberos = is_keytab(key_file);
  // The ticket is fetched with the keytab, and kept for this one time.
  if (by_kerberos) add({"KRB5_CLIENT_KTNAME=" + key_file, "KRB5CCNAME=MEMORY:"});
  add({"nsupdate", "-t", std::to_string(seconds), "-u", std::to_string(wait), "-r",
       std::to_string(tries - 1)});
  if (by_kerberos)
    add({"-g"});
  else if (!key_file.empty())
    add({"-k", key_file});
  return out;
}

}  // namespace

Status tell_server(const std::string& script, const std::string& key_file, Duration limit,
                   const std::string& about, const KeepWaiting& keep_waiting) {
  char path[] = "/tmp/holdfast-nsupdate-XXXXXX";
  const int fd = mkostemp(path, O_CLOEXEC);
  if (fd < 0) return fail(ErrorCode::io, "Cannot create a file in /tmp", errno);
  const bool written = write(fd, script.data(), script.size()) == static_cast<ssize_t>(script.size());
  close(fd);
  std::vector<std::string> argv = command_of(script, key_file, limit);
  argv.emplace_back(path);
  auto outcome = written ? run_program(argv, limit, keep_waiting)
                         : Result<ProgramOutcome>(fail(ErrorCode::io, "Cannot write to /tmp"));
  unlink(path);
  constexpr int command_not_found = 127;  // exit status of env(1)
  if (outcome && outcome->exit_code == command_not_found)
    return fail(ErrorCode::not_found, "nsupdate is not installed on this node", 0,
                "Run: " + install_command("nsupdate"));
  if (!outcome) return fail(outcome.error());
  if (outcome->exit_code == 0) return {};
  std::string said = outcome->output.substr(0, 300);
  for (char& c : said)
    if (c == '\n') c = ' ';
  const bool is_alias = said.find("YXRRSET") != std::string::npos;
  return fail(ErrorCode::unreachable, fmt::format("the DNS server did not accept {}: {}", about, said), 0,
              is_alias ? "Remove the CNAME record of that name" : "");
}

}  // namespace holdfast::names
