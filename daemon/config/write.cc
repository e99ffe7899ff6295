#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "base/io/file_io.h"
#include "build_config.h"
#include "config/node_config.h"
#include "config/toml_text.h"

namespace holdfast {
namespace {

using toml_text::quoted;

std::string line(const char* name, const std::string& value) {
  return std::string(name) + " = " + value + "\n";
}

}  // namespace

std::string to_toml(const std::vector<NodeConfig::Peer>& peers) {
  std::string out;
  for (const auto& p : peers)
    out += "\n[[peer]]\n" + line("name", quoted(p.name)) + line("id", std::to_string(p.node.value)) +
           line("addresses", quoted(p.addresses)) + line("port", std::to_string(p.port));
  return out;
}

std::string to_toml(const std::vector<NodeConfig::Network>& networks) {
  std::string out;
  for (const auto& n : networks)
    out += "\n[[network]]\n" + line("name", quoted(n.name)) + line("address", quoted(n.address)) +
           line("port", std::to_string(n.port));
  return out;
}

std::string to_toml(const NodeConfig& c) {
  std::string out =
      "# Holdfast node configuration. For all options, see " HOLDFAST_DOC_DIR "/holdfast.toml.sample\n\n";
  out += "[cluster]\n" + line("id", quoted(c.cluster_id)) + line("name", quoted(c.cluster_name));
  out += "\n[node]\n" + line("name", quoted(c.node_name)) + line("id", std::to_string(c.node.value));
  out += to_toml(c.networks) + to_toml(c.peers);
  out += "\n[quorum]\n" + line("kind", quoted(c.quorum.kind)) + line("device", quoted(c.quorum.device));
  if (!c.quorum.initiator_name.empty()) out += line("initiator_name", quoted(c.quorum.initiator_name));
  // Releases before 0.4 refuse these options.
  if (!c.quorum.witnesses.empty()) out += line("witnesses", quoted(c.quorum.witnesses));
  if (!c.quorum.credentials.empty()) out += line("credentials", quoted(c.quorum.credentials));
  out += "\n[watchdog]\n" + line("device", quoted(c.watchdog.device)) +
         line("timeout", std::to_string(c.watchdog.timeout_s));
  // Releases before 0.4 refuse this section.
  if (!c.repeat_logins) out += "\n[storage]\n" + line("repeat_logins", "false");
  out += "\n[paths]\n" + line("tls", quoted(c.tls_dir)) + line("state", quoted(c.state_dir)) +
         line("runtime", quoted(c.runtime_dir)) + line("plugins", quoted(c.plugin_dirs));
  // Scripts expect this line. Every release has the path of the link, so the file also works after a
  // downgrade.
  const bool is_default = c.monitor_program == NodeConfig().monitor_program;
  out += line("monitor", quoted(is_default ? std::string(HOLDFAST_MONITOR_LINK) : c.monitor_program));
  out += "\n[log]\n" + line("level", quoted(c.log_level));
  return out;
}

Status save_node_config(const NodeConfig& config, const std::string& path) {
  const std::string text = to_toml(config);
  if (auto read_back = parse_node_config(text, path); !read_back) return fail(read_back.error());
  return write_config_file(text, path);
}

Status write_config_file(const std::string& text, const std::string& path) {
  Status written = replace_file(path, text, 0600);
  if (!written && written.error().code == ErrorCode::permission)
    written.error().hint = "Run the command as root";
  return written;
}

}  // namespace holdfast
