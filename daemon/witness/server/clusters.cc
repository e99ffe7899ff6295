#include "witness/server/clusters.h"

#include <sys/stat.h>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/text/plain_name.h"

#include <utility>

namespace holdfast::witness {

struct Cluster {
  Cluster(const std::string& directory, ClusterRecord stored)
      : record_path(directory + "/record"), record(std::move(stored)), file(directory + "/data") {}

  const std::string record_path;
  std::mutex mutex;  // guards the members below
  ClusterRecord record;
  uint64_t record_version = 1;
  DataFile file;
  bool is_removed = false;
};

namespace {

// The id becomes the name of a directory.
bool is_cluster_id(const std::string& id) {
  return id.size() == 36 && is_alphanumeric(id, "-");
}

std::unexpected<Error> unknown_cluster() {
  return fail(ErrorCode::not_found, "the witness does not know this cluster", 0,
              "For an outside witness, run 'holdfast witness token' there. For a node, start its holdfastd");
}

Status save(Cluster& cluster, const ClusterRecord& record) {
  RETURN_IF_ERROR(replace_file(cluster.record_path, record.SerializeAsString(), 0600));
  cluster.record = record;
  ++cluster.record_version;
  return {};
}

// A node with an older database must not take back a revocation or a new CA.
Status set_trust(Cluster& cluster, const Trust& trust, const std::string& sender_pem) {
  const auto age = [](const Trust& t) { return std::pair(t.quorum_created_ms(), t.sequence()); };
  const Trust& present = cluster.record.trust();
  if (age(trust) < age(present)) return {};
  if (trust.authority_pem() == present.authority_pem() &&
      std::ranges::equal(trust.revoked(), present.revoked()))
    return {};
  RETURN_IF_ERROR(check_trusted(sender_pem, trust));
  ClusterRecord changed = cluster.record;
  *changed.mutable_trust() = trust;
  return save(cluster, changed);
}

}  // namespace

Status Clusters::load() {
  HOLDFAST_TRY(const auto names, list_directory(options_.directory));
  for (const auto& id : names) {
    if (!is_cluster_id(id)) continue;
    const auto bytes = read_file(directory_of(id) + "/record");
    if (ClusterRecord record; bytes && record.ParseFromString(*bytes) && record.id() == id)
      clusters_[id] = std::make_shared<Cluster>(directory_of(id), std::move(record));
    else
      options_.log(fmt::format("Cannot serve cluster {}, ignoring: {}", id,
                               bytes ? "the record is damaged" : bytes.error().text()));
  }
  if (!clusters_.empty()) RETURN_IF_ERROR(options_.listen());
  return {};
}

std::shared_ptr<Cluster> Clusters::find(const std::string& id) {
  const std::lock_guard lock(mutex_);
  const auto found = clusters_.find(id);
  return found == clusters_.end() ? nullptr : found->second;
}

std::map<std::string, std::shared_ptr<Cluster>> Clusters::all() {
  const std::lock_guard lock(mutex_);
  return clusters_;
}

Reply Clusters::handle(Session& session, const Request& request, Instant now) {
  Reply reply;
  const Status done = session.is_local && !session.cluster ? handle_local(session, request, now, &reply)
                                                           : handle_node(session, request, now, &reply);
  if (done) return reply;
  Error error = done.error();
  reply.Clear();
  reply.set_error(static_cast<uint32_t>(error.code));
  reply.set_hint(std::exchange(error.hint, ""));
  reply.set_message(error.text());
  return reply;
}

void Clusters::close(const Session& session) {
  if (!session.cluster) return;
  const std::lock_guard lock(session.cluster->mutex);
  session.cluster->file.close_session(session.id);
}

Status Clusters::handle_local(Session& session, const Request& request, Instant now, Reply* reply) {
  reply->set_fingerprint(options_.fingerprint);
  switch (request.kind()) {
    case Request::HELLO:
      return {};
    case Request::HOST:
      return host(session, request.cluster());
    case Request::TOKEN:
      return create_token(now, reply);
    case Request::REMOVE:
      return remove(request.cluster().id());
    case Request::LIST:
      for (const auto& [id, cluster] : all()) {
        const std::lock_guard lock(cluster->mutex);
        (*reply->add_clusters() = cluster->record).clear_trust();
      }
      return {};
    default:
      return unknown_cluster();
  }
}

Status Clusters::handle_node(Session& session, const Request& request, Instant now, Reply* reply) {
  auto cluster = session.cluster;
  if (!cluster) {
    HOLDFAST_TRY(session.node, pki::read_identity(session.certificate_pem));
    if (request.kind() == Request::JOIN) return join(session, request, now);
    cluster = find(session.node.cluster_id);
    if (!cluster) return unknown_cluster();
  }
  std::unique_lock lock(cluster->mutex);
  if (cluster->is_removed) return unknown_cluster();
  if (session.record_version != cluster->record_version)
    RETURN_IF_ERROR(check_trusted(session.certificate_pem, cluster->record.trust()));
  session.record_version = cluster->record_version;
  session.cluster = cluster;
  switch (request.kind()) {
    case Request::HELLO:
      *reply->mutable_endorsement() = cluster->record.endorsement();
      return {};
    case Request::SET_TRUST:
      return set_trust(*cluster, request.cluster().trust(), session.certificate_pem);
    case Request::REMOVE:
      lock.unlock();
      return remove(session.node.cluster_id);
    default:
      return cluster->file.execute(session.id, request, reply);
  }
}

Status Clusters::create_token(Instant now, Reply* reply) {
  HOLDFAST_TRY(const uint16_t port, options_.listen());
  reply->set_port(port);
  reply->set_secret(pki::random_token_secret());
  const std::lock_guard lock(changes_mutex_);
  std::erase_if(tokens_, [&](const auto& token) { return token.second < now; });
  tokens_[pki::hash_secret(reply->secret())] = now + token_lifetime;
  return {};
}

Status Clusters::join(const Session& session, const Request& request, Instant now) {
  const std::string &id = session.node.cluster_id, hash = pki::hash_secret(request.secret());
  const std::lock_guard changing(changes_mutex_);
  // A cluster can repeat the request, because the first answer may have been lost.
  if (const auto cluster = find(id)) {
    const std::lock_guard lock(cluster->mutex);
    if (check_trusted(session.certificate_pem, cluster->record.trust())) {
      tokens_.erase(hash);
      return {};
    }
  }
  if (const auto token = tokens_.find(hash); token == tokens_.end() || token->second < now)
    return fail(ErrorCode::permission, "the token is unknown, expired or already used", 0,
                "Create a new token on the witness with: holdfast witness token --address ADDRESS");
  // Any CA can claim a cluster id, so a token never gives access to existing data.
  if (is_cluster_id(id) && (find(id) || access((directory_of(id) + "/data").c_str(), F_OK) == 0))
    return fail(
        ErrorCode::already_exists, "the witness has a cluster with this id, which does not admit this node",
        0,
        fmt::format("If the cluster does not use the witness now, run there: holdfast witness remove {}",
                    id));
  ClusterRecord record;
  record.set_id(id);
  record.set_name(request.cluster().name());
  *record.mutable_trust() = request.cluster().trust();
  RETURN_IF_ERROR(check_trusted(session.certificate_pem, record.trust()));
  RETURN_IF_ERROR(add(record));
  tokens_.erase(hash);
  return {};
}

Status Clusters::host(Session& session, const ClusterRecord& record) {
  const std::string& certificate = record.endorsement().certificate_pem();
  HOLDFAST_TRY(session.node, pki::read_identity(certificate));
  RETURN_IF_ERROR(options_.listen());
  auto cluster = find(record.id());
  if (!cluster) {
    const std::lock_guard changing(changes_mutex_);
    if (!find(record.id())) RETURN_IF_ERROR(add(record));
    cluster = find(record.id());
  }
  const std::lock_guard lock(cluster->mutex);
  if (cluster->is_removed) return unknown_cluster();
  // The node has a new certificate, or the witness has a new key. The CA may have changed while the witness
  // was unused.
  ClusterRecord changed = cluster->record;
  const auto endorser =
      endorser_of(changed.endorsement(), options_.fingerprint, changed.trust().authority_pem());
  if (!endorser || endorser->fingerprint != session.node.fingerprint) {
    *changed.mutable_endorsement() = record.endorsement();
    if (!pki::check_signed_by(certificate, changed.trust().authority_pem()))
      changed.mutable_trust()->set_authority_pem(record.trust().authority_pem());
    RETURN_IF_ERROR(save(*cluster, changed));
  }
  session.certificate_pem = certificate;
  session.cluster = cluster;
  return {};
}

Status Clusters::add(const ClusterRecord& record) {
  if (!is_cluster_id(record.id()) || !is_plain_name(record.name()))
    return fail(ErrorCode::invalid_argument, "the id or the name of the cluster is invalid");
  if (all().size() >= clusters_max)
    return fail(ErrorCode::full, fmt::format("the witness already serves {} clusters", clusters_max), 0,
                "Remove an unused cluster there with: holdfast witness remove ID");
  const std::string directory = directory_of(record.id());
  if (mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return file_error("create", directory);
  RETURN_IF_ERROR(sync_parent(directory));
  const auto cluster = std::make_shared<Cluster>(directory, record);
  RETURN_IF_ERROR(save(*cluster, record));
  options_.log(fmt::format("Added cluster '{}' ({})", record.name(), record.id()));
  const std::lock_guard lock(mutex_);
  clusters_[record.id()] = cluster;
  return {};
}

Status Clusters::remove(const std::string& id) {
  const std::lock_guard changing(changes_mutex_);
  if (const auto cluster = find(id)) {
    const std::lock_guard lock(cluster->mutex);
    cluster->is_removed = true;
    cluster->file.close();
  } else if (!is_cluster_id(id) || access(directory_of(id).c_str(), F_OK) != 0) {
    return fail(ErrorCode::not_found, "the witness has no cluster with this id", 0,
                "Show the ids with: holdfast witness list");
  }
  RETURN_IF_ERROR(remove_tree(directory_of(id)));
  RETURN_IF_ERROR(sync_parent(directory_of(id)));
  options_.log(fmt::format("Removed cluster {}", id));
  const std::lock_guard lock(mutex_);
  clusters_.erase(id);
  return {};
}

}  // namespace holdfast::witness
