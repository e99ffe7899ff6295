// Reaches the ConfigFiles of any node. On another node, ssh runs `holdfast --config-files`, which reads one
// request from standard input.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"
#include "frontends/cli/config_files/local_files.h"
#include "ops/session/remote.h"

namespace holdfast::cli::config_files {

constexpr char request_option[] = "--config-files";

// Answers the request of another node. Returns an exit code.
int answer_request(Context& context);

// See local_files.h for the contracts.
class NodeFiles {
 public:
  // `context` and `remote` must outlive this object.
  NodeFiles(Context& context, const Remote& remote, std::string cluster_id, std::string local_node)
      : context_(context),
        remote_(remote),
        cluster_id_(std::move(cluster_id)),
        local_node_(std::move(local_node)) {}

  Result<Snapshot> read(const std::string& node, const std::vector<std::string>& paths,
                        bool follow_links) const;
  Result<std::string> replace(const std::string& node, const Replacement& replacement) const;

 private:
  Result<nlohmann::json> send(const std::string& node, nlohmann::json request) const;

  Context& context_;
  const Remote& remote_;
  std::string cluster_id_, local_node_;
};

}  // namespace holdfast::cli::config_files
