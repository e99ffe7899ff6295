// Another quorum device in a configuration file that people have written and commented: only those lines
// change.
#include <sstream>

#include "base/disk_identity.h"
#include "base/io/user_file.h"
#include "base/witness_name.h"
#include "config/node_config.h"
#include "config/toml_text.h"

namespace holdfast {
namespace {

// `[quorum]`, whatever stands behind it.
bool opens_section(std::string_view text, std::string_view name) {
  const std::string line = trim(text);
  if (!line.starts_with('[')) return false;
  const size_t end = line.find(']');
  return end != std::string_view::npos && trim(line.substr(1, end - 1)) == name;
}

bool assigns(std::string_view line, std::string_view name) {
  const size_t equals = line.find('=');
  return equals != std::string_view::npos && trim(line.substr(0, equals)) == name;
}

// True if the line has a ']' outside of strings and comments. Device names contain no quotes.
bool closes_list(std::string_view line) {
  bool in_string = false;
  for (const char c : line) {
    if (c == '"' || c == '\'') in_string = !in_string;
    if (!in_string && (c == '#' || c == ']')) return c == ']';
  }
  return false;
}

}  // namespace

NodeConfig::Quorum quorum_on(const NodeConfig& config, const std::string& device) {
  constexpr std::string_view scheme = "iscsi://";
  const NodeConfig::Quorum& old = config.quorum;
  NodeConfig::Quorum out{"lun", device, old.initiator_name, {}, old.credentials};
  std::string login = old.credentials;
  if (is_lun_url(old.device))
    if (const size_t end = login_end(old.device.substr(scheme.size())); end != std::string::npos)
      login = old.device.substr(scheme.size(), end);
  if (!is_lun_url(device)) {
    // A cluster without witnesses may return to a release that refuses the option.
    if (is_file_witness(device) || !old.witnesses.empty()) out.credentials = login;
    return out;
  }
  if (out.initiator_name.empty())
    out.initiator_name = default_initiator_name(config.cluster_name, config.node_name);
  if (!login.empty() && !starts_with_login(device.substr(scheme.size())))
    out.device.insert(scheme.size(), login + "@");
  return out;
}

std::string with_quorum(const std::string& text, const NodeConfig::Quorum& quorum) {
  std::stringstream lines(text);
  std::string line, out;
  bool inside = false, in_list = false;
  while (std::getline(lines, line)) {
    if (in_list || (inside && assigns(line, "witnesses"))) {
      in_list = !closes_list(line);
      continue;
    }
    if (trim(line).starts_with('[')) {
      inside = opens_section(line, "quorum");
      out += line + "\n";
      if (!inside) continue;
      out += fmt::format("kind = {}\ndevice = {}\n", toml_text::quoted(quorum.kind),
                         toml_text::quoted(quorum.device));
      if (!quorum.initiator_name.empty())
        out += "initiator_name = " + toml_text::quoted(quorum.initiator_name) + "\n";
      if (!quorum.witnesses.empty()) out += "witnesses = " + toml_text::quoted(quorum.witnesses) + "\n";
      if (!quorum.credentials.empty()) out += "credentials = " + toml_text::quoted(quorum.credentials) + "\n";
      continue;
    }
    // The administrator may have added a login since holdfastd has read the file.
    if (inside && assigns(line, "credentials") && !quorum.credentials.empty()) continue;
    if (inside && (assigns(line, "kind") || assigns(line, "device") || assigns(line, "initiator_name")))
      continue;
    out += line + "\n";
  }
  return out;
}

Status save_quorum(const NodeConfig::Quorum& quorum, const std::string& path) {
  HOLDFAST_TRY(const std::string text, read_text(path));
  const std::string changed = with_quorum(text, quorum);
  HOLDFAST_TRY(auto read_back, parse_node_config(changed, path));
  if (read_back.quorum.device != quorum.device || read_back.quorum.witnesses != quorum.witnesses)
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot update the quorum in {}: the file has no plain [quorum] section", path),
                0,
                fmt::format("Edit the quorum settings in the file, and set: device = {}",
                            toml_text::quoted(quorum.device)));
  return write_config_file(changed, path);
}

}  // namespace holdfast
