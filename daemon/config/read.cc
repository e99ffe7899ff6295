#include <cstring>
#include <set>

#include "base/disk_identity.h"
#include "base/io/user_file.h"
#include "base/text/counted.h"
#include "base/text/nearest.h"
#include "base/text/plain_name.h"
#include "base/time/time_units.h"
#include "base/witness_name.h"
#include "config/node_config.h"
#include "config/toml.h"

namespace holdfast {
namespace {

// Reads one file top to bottom and keeps the first error. After an error every step returns defaults, so that
// the code below reads as a list of the options.
class Reader {
 public:
  explicit Reader(std::string file) : file_(std::move(file)) {}

  void reject(const toml::node* at, const std::string& what, const std::string& hint = {}) {
    if (error_) return;
    auto line = at ? at->source().begin.line : 0;
    error_ = Error{ErrorCode::invalid_argument, 0,
                   file_ + (line ? ":" + std::to_string(line) : "") + ": " + what, hint};
  }
  void take(const Error& error, const toml::node* at, const std::string& prefix) {
    reject(at, prefix + error.message, error.hint);
  }
  const std::optional<Error>& error() const { return error_; }

  void only_known(const toml::table& table, const std::string& section,
                  const std::vector<std::string>& known) {
    for (auto&& [key, value] : table) {
      std::string name(key.str());
      if (is_in(name, known)) continue;
      std::string like = nearest_word(name, known), all;
      for (const auto& k : known) append_item(all, ", ", k);
      std::string what = section.empty() ? fmt::format("unknown section or option '{}'", name)
                                         : fmt::format("unknown option '{}' in [{}]", name, section);
      reject(&value, what,
             like.empty() ? fmt::format("Use one of: {}", all)
                          : fmt::format("Did you mean '{}'? Use one of: {}", like, all));
    }
  }

  const toml::table* section(const toml::table& root, const char* name, bool required) {
    const toml::node* node = root.get(name);
    if (!node) {
      if (required)
        reject(nullptr, fmt::format("section [{}] is missing", name),
               "Add the section as shown in " HOLDFAST_DOC_DIR "/holdfast.toml.sample");
      return nullptr;
    }
    if (!node->is_table()) reject(node, fmt::format("'{}' must be a section, written [{}]", name, name));
    return node->as_table();
  }

  std::vector<const toml::table*> sections(const toml::table& root, const char* name) {
    std::vector<const toml::table*> out;
    const toml::node* node = root.get(name);
    if (!node) return out;
    const toml::array* array = node->as_array();
    if (!array) {
      reject(node, fmt::format("'{}' must be a repeatable section, written [[{}]]", name, name));
      return out;
    }
    for (auto&& item : *array) {
      if (!item.is_table())
        reject(&item, fmt::format("each '{}' must be a section, written [[{}]]", name, name));
      else
        out.push_back(item.as_table());
    }
    return out;
  }

  std::string text(const toml::table& table, const char* name, const std::string& fallback, bool required) {
    const toml::node* node = table.get(name);
    if (!node) {
      if (required) reject(&table, fmt::format("option '{}' is missing", name));
      return fallback;
    }
    if (!node->is_string()) {
      reject(node, fmt::format("option '{}' must be a quoted string, found {}", name, toml_spelling(*node)));
      return fallback;
    }
    std::string value = **node->as_string();
    if (required && value.empty()) reject(node, fmt::format("option '{}' is empty", name));
    return value;
  }

  int64_t number(const toml::table& table, const char* name, int64_t fallback, int64_t low, int64_t high,
                 bool required) {
    const toml::node* node = table.get(name);
    if (!node) {
      if (required) reject(&table, fmt::format("option '{}' is missing", name));
      return fallback;
    }
    if (!node->is_integer() || **node->as_integer() < low || **node->as_integer() > high) {
      reject(node, fmt::format("option '{}' must be a number from {} to {}, found {}", name, low, high,
                               toml_spelling(*node)));
      return fallback;
    }
    return **node->as_integer();
  }

  bool flag(const toml::table& table, const char* name, bool fallback) {
    const toml::node* node = table.get(name);
    if (!node) return fallback;
    if (node->is_boolean()) return **node->as_boolean();
    reject(node, fmt::format("option '{}' must be true or false, found {}", name, toml_spelling(*node)));
    return fallback;
  }

  // In seconds, which may be left out.
  int64_t seconds(const toml::table& table, const char* name, int64_t fallback, int64_t low, int64_t high) {
    const toml::node* node = table.get(name);
    if (!node) return fallback;
    uint64_t given = 0;
    if (node->is_integer() && **node->as_integer() > 0)
      given = static_cast<uint64_t>(**node->as_integer());
    else if (!node->is_string() || !read_time(**node->as_string(), "s", &given))
      given = 0;
    if (given >= static_cast<uint64_t>(low) && given <= static_cast<uint64_t>(high))
      return static_cast<int64_t>(given);
    reject(node,
           fmt::format("option '{}' must be a time from {} to {} seconds, such as 60 or \"2m\", found {}",
                       name, low, high, toml_spelling(*node)));
    return fallback;
  }

  std::vector<std::string> texts(const toml::table& table, const char* name,
                                 std::vector<std::string> fallback, bool required) {
    const toml::node* node = table.get(name);
    if (!node) {
      if (required) reject(&table, fmt::format("option '{}' is missing", name));
      return fallback;
    }
    std::vector<std::string> out;
    const toml::array* array = node->as_array();
    if (!array) {
      reject(node, fmt::format("option '{}' must be a list, written [\"…\", \"…\"], found {}", name,
                               toml_spelling(*node)));
      return fallback;
    }
    for (auto&& item : *array) {
      if (item.is_string())
        out.push_back(**item.as_string());
      else
        reject(&item, fmt::format("option '{}' must contain only quoted strings, found {}", name,
                                  toml_spelling(item)));
    }
    return out;
  }

  void plain_name(const toml::table& table, const char* name, const std::string& value) {
    if (!is_plain_name(value))
      reject(table.get(name), fmt::format("'{}' is not allowed as a name", value),
             "Use 1 to 63 letters, digits, '-', '.' or '_', starting with a letter or digit");
  }
  void absolute(const toml::table& table, const char* name, const std::string& path) {
    if (path.empty() || path[0] != '/')
      reject(table.get(name), fmt::format("option '{}' must be an absolute path, not '{}'", name, path));
  }
  void address(const toml::node* at, const std::string& value) {
    if (auto ok = check_ip_address(value); !ok) take(ok.error(), at, "");
  }

 private:
  std::string file_;
  std::optional<Error> error_;
};

// From 1.
bool is_uuid(std::string_view s) {
  if (s.size() != 36) return false;
  for (size_t i = 0; i < s.size(); ++i) {
    bool dash = i == 8 || i == 13 || i == 18 || i == 23;
    if (dash ? s[i] != '-' : !isxdigit(static_cast<unsigned char>(s[i]))) return false;
  }
  return true;
}

void read_identity(Reader& r, const toml::table& root, NodeConfig& c) {
  if (auto* t = r.section(root, "cluster", true)) {
    r.only_known(*t, "cluster", {"id", "name"});
    c.cluster_id = r.text(*t, "id", "", true);
    c.cluster_name = r.text(*t, "name", "", true);
    if (!is_uuid(c.cluster_id))
      r.reject(t->get("id"), fmt::format("cluster id '{}' is not a UUID", c.cluster_id),
               "Copy the id from the [cluster] section of holdfast.toml on another node");
    r.plain_name(*t, "name", c.cluster_name);
  }
  if (auto* t = r.section(root, "node", true)) {
    r.only_known(*t, "node", {"name", "id"});
    c.node_name = r.text(*t, "name", "", true);
    c.node = NodeId{static_cast<uint64_t>(r.number(*t, "id", 0, 1, nodes_max, true))};
    r.plain_name(*t, "name", c.node_name);
  }
}

void read_networks(Reader& r, const toml::table& root, NodeConfig& c) {
  std::set<std::string> names, addresses;
  for (auto* t : r.sections(root, "network")) {
    r.only_known(*t, "network", {"name", "address", "port"});
    NodeConfig::Network n;
    n.name = r.text(*t, "name", "", true);
    n.address = r.text(*t, "address", "", true);
    n.port = static_cast<uint16_t>(r.number(*t, "port", default_port, 1, 65535, false));
    r.plain_name(*t, "name", n.name);
    r.address(t->get("address"), n.address);
    if (!names.insert(n.name).second)
      r.reject(t->get("name"), fmt::format("network '{}' is defined twice", n.name));
    if (!addresses.insert(n.address).second)
      r.reject(t->get("address"), fmt::format("address '{}' is used twice", n.address),
               "Use a different address for each network");
    c.networks.push_back(std::move(n));
  }
  if (c.networks.empty())
    r.reject(nullptr, "the file has no [[network]] section",
             "Add 1 to 8 [[network]] sections, each with an address of this node");
  if (c.networks.size() > networks_max)
    r.reject(root.get("network"),
             fmt::format("the file defines {} networks, but at most 8 are supported", c.networks.size()));
}

void read_peers(Reader& r, const toml::table& root, NodeConfig& c) {
  std::set<std::string> names{c.node_name};
  std::set<uint64_t> ids{c.node.value};
  for (auto* t : r.sections(root, "peer")) {
    r.only_known(*t, "peer", {"name", "id", "addresses", "port"});
    NodeConfig::Peer p;
    p.name = r.text(*t, "name", "", true);
    p.node = NodeId{static_cast<uint64_t>(r.number(*t, "id", 0, 1, nodes_max, true))};
    p.addresses = r.texts(*t, "addresses", {}, true);
    p.port = static_cast<uint16_t>(r.number(*t, "port", default_port, 1, 65535, false));
    r.plain_name(*t, "name", p.name);
    for (const auto& a : p.addresses) r.address(t->get("addresses"), a);
    if (p.addresses.size() != c.networks.size())
      r.reject(t->get("addresses"),
               fmt::format("peer '{}' has {} {}, but the file defines {}", p.name, p.addresses.size(),
                           p.addresses.size() == 1 ? "address" : "addresses",
                           counted(c.networks.size(), "network")),
               "Specify one address for each [[network]], in the same order");
    if (!names.insert(p.name).second)
      r.reject(t->get("name"), fmt::format("node name '{}' is used twice", p.name));
    if (!ids.insert(p.node.value).second)
      r.reject(t->get("id"), fmt::format("node id {} is used twice", p.node.value));
    c.peers.push_back(std::move(p));
  }
}

void read_quorum(Reader& r, const toml::table& root, NodeConfig& c) {
  auto* t = r.section(root, "quorum", true);
  if (!t) return;
  r.only_known(*t, "quorum", {"kind", "device", "initiator_name", "witnesses", "credentials"});
  auto& q = c.quorum;
  q.kind = r.text(*t, "kind", "", true);
  q.device = r.text(*t, "device", "", true);
  q.initiator_name = r.text(*t, "initiator_name", "", false);
  q.witnesses = r.texts(*t, "witnesses", {}, false);
  q.credentials = r.text(*t, "credentials", "", false);
  for (const auto& device : q.witnesses)
    if (!(is_lun_url(device) || is_file_witness(device) || device.starts_with("/dev/")) ||
        shown_device(device) != device)
      r.reject(t->get("witnesses"), fmt::format("'{}' is not the name of a witness", shown_device(device)),
               "Use node:NAME, witness://…, /dev/disk/by-id/…, or an iSCSI URL without a login");
  if (!q.credentials.empty() && !starts_with_login(q.credentials))
    r.reject(t->get("credentials"), "option 'credentials' is not an iSCSI login", "Write USER%PASSWORD");
  bool iscsi = q.device.rfind("iscsi://", 0) == 0;
  if (q.kind == "local") {
    r.absolute(*t, "device", q.device);
  } else if (q.kind == "lun") {
    if (!iscsi && !is_file_witness(q.device) && q.device.rfind("/dev/", 0) != 0)
      r.reject(t->get("device"),
               fmt::format("witness '{}' is neither an iSCSI URL nor a path in /dev", shown_device(q.device)),
               "Use iscsi://ADDRESS:3260/TARGET/LUN, or /dev/disk/by-id/… for a disk that the kernel has "
               "attached. For a file witness, use node:NAME or witness://…");
    if (iscsi && q.initiator_name.empty())
      r.reject(t, "option 'initiator_name' is missing, but an iSCSI quorum LUN requires it",
               fmt::format("Set it to the iSCSI initiator name of this node, such as {}",
                           default_initiator_name(c.cluster_name, c.node_name)));
  } else {
    r.reject(t->get("kind"), fmt::format("unknown quorum kind '{}'", q.kind), "Use one of: lun, local");
  }
  bool iqn = q.initiator_name.rfind("iqn.", 0) == 0 || q.initiator_name.rfind("eui.", 0) == 0 ||
             q.initiator_name.rfind("naa.", 0) == 0;
  if (!q.initiator_name.empty() && (!iqn || q.initiator_name.size() > 223))
    r.reject(t->get("initiator_name"),
             fmt::format("'{}' is not a valid iSCSI initiator name", q.initiator_name),
             "Use a name that starts with iqn., eui. or naa. and has at most 223 characters");
}

void read_watchdog(Reader& r, const toml::table& root, NodeConfig& c) {
  auto* t = r.section(root, "watchdog", false);
  if (!t) return;
  r.only_known(*t, "watchdog", {"device", "timeout"});
  c.watchdog.device = r.text(*t, "device", c.watchdog.device, false);
  if (!c.watchdog.device.empty()) r.absolute(*t, "device", c.watchdog.device);
  // A monitor that was killed has a successor only when what it left was swept.
  c.watchdog.timeout_s = static_cast<int>(r.seconds(*t, "timeout", c.watchdog.timeout_s, 10, 600));
}

void read_storage(Reader& r, const toml::table& root, NodeConfig& c) {
  auto* t = r.section(root, "storage", false);
  if (!t) return;
  r.only_known(*t, "storage", {"repeat_logins"});
  c.repeat_logins = r.flag(*t, "repeat_logins", c.repeat_logins);
}

void read_paths(Reader& r, const toml::table& root, NodeConfig& c) {
  if (auto* t = r.section(root, "paths", false)) {
    r.only_known(*t, "paths", {"tls", "state", "runtime", "plugins", "monitor"});
    struct {
      const char* name;
      std::string& value;
    } paths[] = {{"tls", c.tls_dir},
                 {"state", c.state_dir},
                 {"runtime", c.runtime_dir},
                 {"monitor", c.monitor_program}};
    for (auto& [name, value] : paths) {
      value = r.text(*t, name, value, false);
      r.absolute(*t, name, value);
    }
    c.plugin_dirs = r.texts(*t, "plugins", c.plugin_dirs, false);
    for (const auto& dir : c.plugin_dirs) r.absolute(*t, "plugins", dir);
  }
  if (auto* t = r.section(root, "log", false)) {
    r.only_known(*t, "log", {"level"});
    c.log_level = r.text(*t, "level", c.log_level, false);
    std::vector<std::string> levels = {"trace", "debug", "info", "warning", "error"};
    if (!is_in(c.log_level, levels))
      r.reject(t->get("level"), fmt::format("unknown log level '{}'", c.log_level),
               "Use one of: trace, debug, info, warning, error");
  }
}

}  // namespace

Result<NodeConfig> parse_node_config(std::string_view text, const std::string& name_for_errors) {
  HOLDFAST_TRY(const toml::table root, parse_toml(text, name_for_errors));
  Reader r(name_for_errors);
  NodeConfig c;
  r.only_known(root, "",
               {"cluster", "node", "network", "peer", "quorum", "watchdog", "storage", "paths", "log"});
  read_identity(r, root, c);
  read_networks(r, root, c);
  read_peers(r, root, c);
  read_quorum(r, root, c);
  read_watchdog(r, root, c);
  read_storage(r, root, c);
  read_paths(r, root, c);
  if (r.error()) return fail(*r.error());
  return c;
}

std::string peers_path(const NodeConfig& config) {
  return config.state_dir + "/peers.toml";
}

std::vector<NodeConfig::Peer> known_peers(const NodeConfig& config) {
  const std::string path = peers_path(config);
  const auto text = read_text(path);
  if (!text || text->empty()) return config.peers;  // empty: a crash took what was in it
  const auto parsed = parse_toml(*text, path);
  if (!parsed) return config.peers;
  NodeConfig known = config;
  known.peers.clear();
  Reader r(path);
  r.only_known(*parsed, "", {"peer"});
  read_peers(r, *parsed, known);
  return r.error() ? config.peers : known.peers;
}

Result<NodeConfig> load_node_config(const std::string& path) {
  const auto text = read_text(path);
  if (text) return parse_node_config(*text, path);
  if (text.error().code != ErrorCode::not_found) return fail(text.error());
  return fail(ErrorCode::not_found,
              fmt::format("This host is not a cluster node: the configuration file {} does not exist", path),
              0, "Create a cluster, or add this host to a cluster, with: holdfast setup HOST HOST...");
}

}  // namespace holdfast
