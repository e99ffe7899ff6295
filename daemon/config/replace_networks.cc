// Replaces the networks and peers in a configuration file that an administrator may have commented.
#include <algorithm>
#include <utility>

#include "base/io/user_file.h"
#include "base/strings.h"
#include "config/node_config.h"

namespace holdfast {
namespace {

bool opens_network_or_peer(std::string header) {
  std::erase_if(header, [](char c) { return c == ' ' || c == '\t'; });
  return header.starts_with("[[network]]") || header.starts_with("[[peer]]");
}

std::string with_sections(const std::string& text, std::string sections) {
  std::string out;
  bool replaced = false;
  for (const auto& line : split(text, '\n')) {
    const std::string content = trim(line);
    if (content.starts_with('[')) replaced = opens_network_or_peer(content);
    if (replaced && !sections.empty()) out += std::exchange(sections, "").substr(1) + "\n";
    if (!replaced || content.starts_with('#')) out += line + "\n";
  }
  while (out.ends_with("\n\n")) out.pop_back();
  return out;
}

Status write_networks(NodeConfig config, const std::string& path) {
  // The file has no way to write a missing address, and a node finds its peers in its replica too.
  std::erase_if(config.peers, [](const auto& peer) { return std::ranges::count(peer.addresses, "") != 0; });
  HOLDFAST_TRY(const std::string text, read_text(path));
  const std::string changed = with_sections(text, to_toml(config.networks) + to_toml(config.peers));
  HOLDFAST_TRY(const auto read_back, parse_node_config(changed, path));
  if (to_toml(read_back.networks) != to_toml(config.networks))
    return fail(ErrorCode::unsupported, "the file has no plain [[network]] sections");
  return write_config_file(changed, path);
}

}  // namespace

Status save_networks(const NodeConfig& config, const std::string& path) {
  const Status written = write_networks(config, path);
  if (written) return {};
  return fail(written.error().code,
              fmt::format("Cannot save the new networks in {}: {}. Edit the file, and restart holdfastd",
                          path, written.error().text()));
}

}  // namespace holdfast
