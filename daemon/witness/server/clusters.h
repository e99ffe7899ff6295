// The clusters of a witness: authenticates sessions, and executes their requests.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "witness/server/data_file.h"

namespace holdfast::witness {

inline constexpr size_t clusters_max = 32;

struct Cluster;

struct Session {
  uint64_t id = 0;              // unique, and not 0
  bool is_local = false;        // on the Unix socket, which only the administrator can reach
  std::string certificate_pem;  // the client has proven that it has the key
  // Set when the client is authenticated.
  std::shared_ptr<Cluster> cluster;
  pki::NodeIdentity node;
  uint64_t record_version = 0;  // against which the certificate was last checked
};

// Thread-safe. Requests of one cluster run one at a time, and never wait for another cluster's commands.
class Clusters {
 public:
  struct Options {
    std::string directory, fingerprint;
    // Opens the TCP port unless it is open, and returns its number. Called once there is a cluster or a
    // token.
    std::function<Result<uint16_t>()> listen;
    std::function<void(const std::string&)> log;
  };
  explicit Clusters(Options options) : options_(std::move(options)) {}

  // Call this first. A cluster with a damaged record is logged and skipped.
  Status load();
  Reply handle(Session& session, const Request& request, Instant now);
  static void close(const Session& session);

 private:
  Status handle_local(Session& session, const Request& request, Instant now, Reply* reply);
  Status handle_node(Session& session, const Request& request, Instant now, Reply* reply);
  Status create_token(Instant now, Reply* reply);
  Status join(const Session& session, const Request& request, Instant now);
  Status host(Session& session, const ClusterRecord& record);
  Status add(const ClusterRecord& record);  // with changes_mutex_
  Status remove(const std::string& id);
  std::shared_ptr<Cluster> find(const std::string& id);
  std::map<std::string, std::shared_ptr<Cluster>> all();
  std::string directory_of(const std::string& id) const { return options_.directory + "/" + id; }

  const Options options_;
  std::mutex changes_mutex_;               // orders additions and removals, and guards `tokens_`
  std::map<std::string, Instant> tokens_;  // the expiry for each hash of a secret
  std::mutex mutex_;                       // guards `clusters_`; never locked during I/O
  std::map<std::string, std::shared_ptr<Cluster>> clusters_;
};

}  // namespace holdfast::witness
