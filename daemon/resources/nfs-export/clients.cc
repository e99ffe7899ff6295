#include "resources/nfs-export/clients.h"
#include <map>
#include "base/strings.h"
#include "fs-hooks/nfs/etab.h"

namespace holdfast::nfs {
namespace {

// The options that decide what a client may do, with the defaults of exports(5).
struct Rights {
  explicit Rights(const std::string& options) {
    for (const auto& option : split(options, ',')) {
      const size_t equals = option.find('=');
      if (const auto known = identity.find(option.substr(0, equals)); known != identity.end())
        known->second = option.substr(equals + 1);
      if (option == "rw" || option == "ro") writes = option == "rw";
      if (option.ends_with("root_squash")) as_root = option.starts_with("no_");
      if (option.ends_with("all_squash")) as_user = option.starts_with("no_");
      if (option.ends_with("secure")) any_port = option == "insecure";
    }
  }

  bool exceeds(const Rights& other) const {
    return (writes && !other.writes) || (as_root && !other.as_root) || (as_user && !other.as_user) ||
           (any_port && !other.any_port) || identity != other.identity;
  }

  bool writes = false, as_root = false, as_user = true, any_port = false;
  std::map<std::string, std::string> identity{
      {"sec", "sys"}, {"anonuid", "65534"}, {"anongid", "65534"}, {"xprtsec", ""}};
};

bool is_pattern(const std::string& client) {
  return client.find_first_of("*?/@") != std::string::npos ||
         (client.find('[') != std::string::npos && client.find(':') == std::string::npos);
}

}  // namespace

bool is_host_name(const std::string& client) {
  return !is_pattern(client) && client.find(':') == std::string::npos &&
         client.find_first_not_of("0123456789.") != std::string::npos;
}

bool resolves(const std::string& client, const KeepWaiting& keep_waiting) {
  if (!is_host_name(client)) return true;
  // The resolver asks its second name server after 5 s.
  const auto found = run_program({"getent", "ahosts", "--", client}, Duration::seconds(8), keep_waiting);
  return found && found->exit_code == 0;
}

std::string more_permissive_entry(const std::string& table, const std::string& directory,
                                  const std::string& options) {
  for (const auto& line : split(table, '\n'))
    for (const auto& entry : fs::parse_exports(line)) {
      const bool covers = entry.path == "/" || (directory + "/").starts_with(entry.path + "/");
      const size_t begin = line.rfind('(') + 1;
      if (covers && is_pattern(entry.client) &&
          Rights(line.substr(begin, line.rfind(')') - begin)).exceeds(Rights(options)))
        return entry.client + ":" + entry.path;
    }
  return {};
}

}  // namespace holdfast::nfs
