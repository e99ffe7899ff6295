#include "agent.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <vector>

#include "base/io/read_file.h"
#include "base/system/distribution.h"
#include "base/text/nearest.h"

namespace holdfast::ocf {
namespace {

bool plain(const std::string& name) {
  return !name.empty() && name[0] != '.' && name.find('/') == std::string::npos;
}

}  // namespace

std::string ocf_root() {
  const char* set = getenv("OCF_ROOT");
  return set != nullptr && set[0] == '/' ? set : "/usr/lib/ocf";
}

Result<Agent> Agent::find(const std::string& text, const std::string& root) {
  const std::string rest = text.starts_with("ocf:") ? text.substr(4) : text;
  const size_t colon = rest.find(':');
  Agent out;
  out.provider = rest.substr(0, colon);
  if (colon != std::string::npos) out.type = rest.substr(colon + 1);
  if (!plain(out.provider) || !plain(out.type) || out.type.find(':') != std::string::npos)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use Agent '{}': expected ocf:PROVIDER:TYPE", text), 0,
                "Write for example ocf:heartbeat:IPaddr2");
  const std::string all = root + "/resource.d";
  out.path = all + "/" + out.provider + "/" + out.type;
  if (access(out.path.c_str(), X_OK) == 0 && std::filesystem::is_regular_file(out.path)) return out;
  std::string hint = "Install its package, for example: " + install_command("resource-agents");
  if (const auto types = names_in(all + "/" + out.provider); !types.empty()) {
    if (const std::string near = nearest_word(out.type, types); !near.empty())
      hint = fmt::format("Did you mean {}:{}?", out.provider, near);
  } else if (const std::string near = nearest_word(out.provider, names_in(all)); !near.empty()) {
    hint = fmt::format("Did you mean {}:{}?", near, out.type);
  }
  return fail(ErrorCode::not_found,
              fmt::format("there is no agent {} on this node: {} is missing", out.name(), out.path), 0, hint);
}

}  // namespace holdfast::ocf
