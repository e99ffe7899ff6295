#include "service/life.h"

#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <variant>

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "check/node/reachability.h"
#include "journal/journal.h"
#include "model/database/refusal.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/timing.h"
#include "model/schema/objects.h"
#include "service/certificates/enrollment.h"
#include "service/host/own_heap.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

constexpr uint64_t clocks_apart_ms = 60'000;

uint64_t wall_ms() {
  timespec t{};
  clock_gettime(CLOCK_REALTIME, &t);
  return static_cast<uint64_t>(t.tv_sec) * 1000 + static_cast<uint64_t>(t.tv_nsec) / 1'000'000;
}

JournalSelection journal_selection(const core::Tree& tree) {
  const core::Tree::Key& key = tree.key("cluster");
  return {key.get(core::cluster::EnableEventLogReplication), key.get(core::cluster::EventLogUnits),
          static_cast<int>(key.get(core::cluster::EventLogPriority))};
}

core::Protection find_protection(const gates::Grant* grant, const std::string& watchdog) {
  namespace code = core::protection;
  core::Protection codes{code::reservations};
  if (grant != nullptr) codes.insert(code::write_gate);
  if (grant != nullptr && grant->module_is_outdated()) codes.insert(code::module_outdated);
  if (watchdog.empty()) return codes;
  codes.insert(access(watchdog.c_str(), F_OK) == 0 ? code::watchdog : code::watchdog_missing);
  const std::string name =
      watchdog == "/dev/watchdog" ? "watchdog0" : watchdog.substr(watchdog.rfind('/') + 1);
  if (codes.contains(code::watchdog) &&
      read_file("/sys/class/watchdog/" + name + "/nowayout").value_or("").starts_with("1"))
    codes.insert(code::watchdog_stays_armed);
  return codes;
}

const char* name_of_event(const core::Event& event) {
  static constexpr const char* names[] = {
      "the start",           "a timer",         "a heartbeat",       "a message of a node",
      "a new session",       "a lost session",  "a network",         "the quorum LUN",
      "paths to the quorum", "a new monitor",   "a lost monitor",    "a sweep",
      "a monitor's report",  "a client",        "a client's end",    "the load",
      "what it lacks",       "a change",        "the order to stop", "captured files",
      "restored files",      "a planned change"};
  static_assert(std::size(names) == std::variant_size_v<core::Event>);
  return names[event.index()];
}

template <typename Counters>
void add_counters(const Counters& counters, api::Response* response) {
  if (!response->has_status()) return;
  for (const auto& [name, value] : counters) {
    auto* c = response->mutable_status()->add_counters();
    c->set_name(name);
    c->set_value(value);
  }
}

}  // namespace

Life::Life(asio::io_context& io, const NodeConfig& config, const pki::Credentials& credentials,
           std::vector<Survivor> survivors, std::function<void(Ended)> ended,
           std::function<void(const NodeConfig::Quorum&)> quorum_replaced)
    : io_(io),
      config_(config),
      credentials_(credentials),
      ended_(std::move(ended)),
      quorum_replaced_(std::move(quorum_replaced)),
      seal_(io, config.tls_dir),
      disk_finder_(io, "iqn.2026-11.holdfast:" + config.node_name,
                   [this](core::ApiRequested request) { deliver(std::move(request)); }),
      monitor_host_(io, config.monitor_program, std::move(survivors)),
      peer_file_(peers_path(config)),
      timer_(io),
      load_timer_(io),
      end_timer_(io),
      samples_(io) {
  incarnation_ = Incarnation{pki::random_u64() | 1};
  load_replica();
  core::CoreConfig c;
  c.cluster_id = config_.cluster_id;
  c.cluster_name = config_.cluster_name;
  c.node_name = config_.node_name;
  c.self = config_.node;
  c.incarnation = incarnation_;
  // The configuration file knows the nodes of the day this one joined; the replica those of its last life.
  if (known_tree_.exists("nodes")) {
    for (const auto& node : core::all_nodes(known_tree_)) c.peers[node.id] = node.name;
  } else {
    for (const auto& peer : config_.peers) c.peers[peer.node] = peer.name;
  }
  for (const auto& network : config_.networks) c.networks.emplace_back(network.name, network.address);
  c.quorum_kind = config_.quorum.kind;
  c.quorum_device = config_.quorum.device;
  if (is_lun_url(c.quorum_device))  // CHAP secrets stay in the file
    c.quorum_device = "iscsi://" + std::string(without_login(c.quorum_device));
  if (auto grant = open_grant(); grant)
    grant_ = std::move(*grant);
  else
    log(Priority::notice, "no write gates on this node: " + grant.error().text());
  c.protection = find_protection(grant_.get(), config_.watchdog.device);
  c.has_watchdog = !config_.watchdog.device.empty();
  c.archive = std::move(archive_);
  core_ = std::make_unique<core::Core>(std::move(c));
}

// The disks of monitors that run already lie behind the gates of their grant, or behind none.
Result<std::unique_ptr<gates::Grant>> Life::open_grant() {
  auto& survivors = monitor_host_.survivors();
  if (survivors.empty()) return gates::Grant::open();
  if (survivors.front().gates.get() >= 0) return gates::Grant::adopt(survivors.front().gates.release());
  return fail(ErrorCode::not_found, "the resource monitors that it takes over were started without them");
}

std::vector<monitor::Handover> Life::start_monitors() {
  std::vector<monitor::Handover> adopted;
  for (const auto& survivor : monitor_host_.survivors()) {
    const monitor::Handover& one = adopted.emplace_back(survivor.handover);
    log(Priority::notice, "takes over the resource monitor with process id " + std::to_string(one.pid()) +
                              " (" + one.software() + ") and its " + std::to_string(one.resources_size()) +
                              " resources");
  }
  monitors_->start(adopted);
  return adopted;
}

Life::~Life() {
  *alive_ = false;
  samples_.close();
  api_.reset();
  if (transport_) transport_->stop();
}

void Life::load_replica() {
  const std::string replica_path = config_.state_dir + "/replica.db";
  if (auto stored = Replica::load(replica_path)) {
    core::Tree tree;
    if (!tree.load(stored->tree()) || tree.get("cluster", core::cluster::Id) != config_.cluster_id) return;
    known_tree_ = std::move(tree);
    archive_ = std::make_shared<const disk::Checkpoint>(std::move(*stored));
  } else if (stored.error().code == ErrorCode::corrupt) {
    log(Priority::warning, stored.error().text() + ": it is set aside and written anew");
    std::error_code ignored;
    std::filesystem::rename(replica_path, replica_path + ".damaged", ignored);
  }
}

Status Life::start(LeftByFolder left, bool stood_still) {
  const std::string replica_path = config_.state_dir + "/replica.db";
  const auto paths = std::make_shared<scsi::PathBoard>();
  HOLDFAST_TRY(auto lun, make_quorum_lun(config_.quorum, 1, paths));

  TransportConfig t;
  t.cluster_id = config_.cluster_id;
  t.self = config_.node;
  t.self_name = config_.node_name;
  t.incarnation = incarnation_;
  for (const auto& n : config_.networks) t.networks.push_back({n.name, n.address, n.port});
  t.authority_pem = credentials_.authority_pem;
  t.certificate_pem = credentials_.own.certificate_pem;
  t.private_key_pem = credentials_.own.private_key_pem;
  t.version_min = protocol_version_min;
  t.version_max = protocol_version_max;
  t.software = version_text();
  exchange_ = std::make_unique<JournalExchange>(
      [this, alive = alive_](NodeId to, std::string payload) {
        asio::post(io_, [this, alive, to, payload = std::move(payload)] {
          // What is not taken now is asked for again.
          if (*alive && transport_) (void)transport_->send_message(to, 0, payload);
        });
      },
      [](const std::string& why) { log(Priority::warning, why + ", ignoring"); });
  const auto tell = [this, alive = alive_](core::Event event) {
    asio::post(io_, [this, alive, event = std::move(event)] {
      if (*alive) deliver(event);
    });
  };
  files_ = std::make_unique<FileKeeper>(
      config_.state_dir, config_.tls_dir, [tell](core::FilesCaptured captured) { tell(std::move(captured)); },
      [tell](core::FilesRestored restored) { tell(std::move(restored)); });
  transport_ = std::make_unique<Transport>(io_, t, static_cast<TransportEvents&>(*this));
  HOLDFAST_CHECK(transport_->start());
  refresh_peers();
  const auto propose = [this](core::Transaction change, std::string cause, auto done) {
    deliver(core::TransactionAsked{std::move(change), std::move(cause), std::move(done)});
  };
  authority_ = std::make_unique<AuthorityKey>(
      io_, config_.tls_dir, pki::certificates_in(credentials_.authority_pem).front(), config_.node,
      AuthorityKey::Ways{
          propose, [this](NodeId to, const std::string& sealed_key) { send_message(to, 0, sealed_key); },
          [this](const std::optional<pki::KeyPair>& authority) { enroll_with(authority); }});

  const auto completed = [tell](core::LunResult result) { tell(core::LunCompleted{std::move(result)}); };
  const auto find = [config = config_](uint32_t session, std::shared_ptr<scsi::PathBoard> board) {
    return [config, session, board](const std::string& device) {
      return make_quorum_lun(quorum_on(config, device), session, board);
    };
  };
  disk_ = std::make_unique<QuorumDisk>(std::move(lun), completed, find(1, paths));
  successor_disk_ =
      std::make_unique<QuorumDisk>(nullptr, completed, find(2, std::make_shared<scsi::PathBoard>()));
  path_watch_ = std::make_unique<PathWatch>(paths, [tell, known = std::map<std::string, std::string>()](
                                                       const std::vector<scsi::PathState>& now) mutable {
    core::QuorumPathsSeen seen;
    for (const auto& path : now) {
      std::string& error = known[path.path];
      if (now.size() > 1 && error != path.error)
        log(path.error.empty() ? Priority::notice : Priority::warning,
            "quorum: path " + path.path + (path.error.empty() ? " works again" : ": " + path.error));
      error = path.error;
      seen.paths.push_back({path.path, path.in_use, path.error});
    }
    tell(std::move(seen));
  });
  replica_ = std::make_shared<Replica>(
      replica_path, [](const std::string& why) { log(Priority::warning, why + ", ignoring"); });
  readers_ = std::make_unique<Readers>(io_, config_.node_name, replica_,
                                       [this](uint64_t client, std::string response, bool is_event) {
                                         if (api_) api_->send(client, std::move(response), is_event);
                                       });

  if (grant_)
    last_gasp_ = std::make_unique<LastGasp>(grant_, *transport_, static_cast<int>(config_.networks.size()));

  MonitorLinkConfig m;
  m.state_dir = config_.monitor_dir();
  m.hello.set_version_min(protocol_version_min);
  m.hello.set_version_max(protocol_version_max);
  m.hello.set_cluster_id(config_.cluster_id);
  m.hello.set_cluster_name(config_.cluster_name);
  m.hello.set_node_name(config_.node_name);
  m.hello.set_node_id(static_cast<uint32_t>(config_.node.value));
  m.hello.set_silence_ms(static_cast<uint32_t>(core::timing_from(known_tree_).monitor_silence.ms()));
  m.hello.set_state_dir(m.state_dir);
  m.hello.set_unsteered_clock(true);
  for (const auto& dir : config_.plugin_dirs) m.hello.add_plugin_dirs(dir);
  std::set<std::string> types;
  for (const auto& resource : known_tree_.children("resources"))
    types.insert(known_tree_.get(core::resource_path(resource), core::resource::Type));
  for (const auto& type : types) m.hello.add_expected_types(type);
  monitor::Hello ahead = m.hello;
  ahead.set_state_dir(config_.state_dir);
  foresight_ = std::make_unique<Foresight>(io_, config_, std::move(ahead));
  exercise_ = std::make_unique<DiskExercise>(io_, config_);
  certificate_ = std::make_unique<OwnCertificate>(
      io_, config_, credentials_,
      OwnCertificate::Ways{
          propose,
          [this](const pki::KeyPair& own) {
            return transport_->set_certificate(own.certificate_pem, own.private_key_pem);
          },
          [this](const std::string& trouble) { foresight_->notice("certificate", trouble); }});
  authority_change_ = std::make_unique<AuthorityChange>(
      io_, config_.tls_dir, credentials_.authority_pem, config_.node,
      AuthorityChange::Ways{
          propose, [this](const std::string& authority_pem) { return believe(authority_pem); },
          [this](const std::string& trouble) { foresight_->notice("authority", trouble); }});
  m.watchdog = config_.watchdog.device;
  m.watchdog_s = config_.watchdog.timeout_s;
  if (grant_) {
    m.gate_descriptor = grant_->descriptor();
    m.hello.set_gate_token(grant_->token());
  }
  monitors_ = std::make_unique<MonitorPool>(
      monitor_host_, m, std::move(left),
      MonitorPool::Handlers{[this](core::Event event) { deliver(std::move(event)); },
                            [](const std::string& text) { log(Priority::warning, text); },
                            [this](const std::string& why) {
                              log(Priority::warning, why);
                              if (access(config_.watchdog.device.c_str(), F_OK) ==
                                  0)  // what is missing, every status says
                                foresight_->notice("watchdog", why);
                            }});
  unwatched_ = !monitors_->left().empty();
  auto adopted = start_monitors();

  transport_->set_api([this](std::shared_ptr<ApiStream> client, const std::string& node) {
    if (api_) api_->serve(std::move(client), "root@" + node);
  });
  api_ = std::make_unique<ApiSocket>(
      io_, config_.socket_path(),
      ApiSocket::Handlers{
          [this](uint64_t client, api::Request request, core::Asker asker, std::string who) {
            if (request.has_history())
              tell_history(client, request, asker);
            else if (request.has_foresight())
              foresee(client, request, asker);
            else if (request.has_exercise())
              exercise(client, request, asker);
            else if (request.has_give_files() && asker.administrator)
              take_files({client, std::move(request), std::move(asker), std::move(who)});
            else
              disk_finder_.pass({client, std::move(request), std::move(asker), std::move(who)});
          },
          [this](uint64_t client) {
            readers_->closed(client);
            deliver(core::ApiClosed{client});
          }});
  HOLDFAST_CHECK(api_->start());
  stall_.emplace();
  deliver(core::Started{monitors_->left(), stood_still, std::move(adopted)});
  sample_load();
  return {};
}

Status Life::believe(const std::string& authority_pem) {
  HOLDFAST_CHECK(transport_->set_authorities(authority_pem));
  certificate_->believe(authority_pem);
  authority_->turn_to(pki::certificates_in(authority_pem).front());
  return {};
}

// Nodes enroll where the authority's key is.
void Life::enroll_with(const std::optional<pki::KeyPair>& authority) {
  if (!authority) return transport_->set_enrollment_async({});
  transport_->set_enrollment_async(
      seal_.with_key([this, authority = *authority](const pki::EnrollAsk& ask,
                                                    std::function<void(Result<pki::EnrollAnswer>)> reply) {
        // In a regroup the change waits for the next view.
        if (!core_->takes_part()) {
          reply(fail(ErrorCode::not_member, "this node is not in the cluster at present", 0,
                     "try again when it is"));
          return;
        }
        auto plan =
            plan_enrollment(ask, core_->tree(), config_, authority, static_cast<int64_t>(wall_ms() / 1000));
        if (!plan) return reply(fail(plan.error()));  // the transport tells, not too often
        deliver(core::TransactionAsked{plan->transaction, "node '" + ask.node_name + "' enrolled",
                                       [answer = plan->answer, reply](const Status& ok) {
                                         if (ok)
                                           reply(answer);
                                         else
                                           reply(fail(ok.error()));
                                       }});
      }));
}

// The core does not remember: the replica does. It may hold what only administrators may read.
void Life::tell_history(uint64_t client, const api::Request& request, const core::Asker& asker) {
  const auto reply = [this, alive = alive_, client, id = request.id()](Result<api::History> history) {
    api::Response response;
    if (history) {
      response.set_id(id);
      response.set_version(protocol_version_max);
      *response.mutable_history() = std::move(*history);
    } else {
      response = core::refusal(id, history.error());
    }
    asio::post(io_, [this, alive, client, response = std::move(response)] {
      if (*alive && api_) api_->send(client, response);
    });
  };
  if (!asker.administrator)
    return reply(fail(ErrorCode::permission, "the history may hold secrets", 0,
                      "ask as root or as a member of group holdfast-admin"));
  replica_->read_history(request.history(), reply);
}

void Life::take_files(core::ApiRequested gift) {
  api::Request plain;
  plain.Swap(&gift.request);
  const uint64_t id = plain.id();
  seal_.seal(std::move(plain), [this, id, gift = std::move(gift)](Result<api::Request> sealed) mutable {
    if (!sealed) return answer(gift.client, core::refusal(id, sealed.error()));
    gift.request = std::move(*sealed);
    deliver(std::move(gift));
  });
}

void Life::foresee(uint64_t client, const api::Request& request, const core::Asker& asker) {
  const uint64_t id = request.id();
  if (!asker.administrator)
    return answer(client, core::refusal(id, {ErrorCode::permission, 0, "it runs programs as root",
                                             "ask as root or as a member of group holdfast-admin"}));
  readers_->look([this, client, id, wanted = request.foresight(),
                  samples = samples_](std::shared_ptr<const core::Tree> tree) {
    samples.post([this, client, id, wanted, tree = std::move(tree)] {
      foresight_->look(tree, wanted, [this, client, id](const Result<Foresight::Found>& found) {
        answer(client, found ? Foresight::response(id, config_.node_name, wall_ms(), *found)
                             : core::refusal(id, found.error()));
      });
    });
  });
}

void Life::exercise(uint64_t client, const api::Request& request, const core::Asker& asker) {
  const uint64_t id = request.id();
  if (!asker.administrator)
    return answer(client, core::refusal(id, {ErrorCode::permission, 0, "it reserves a disk",
                                             "ask as root or as a member of group holdfast-admin"}));
  readers_->look([this, client, id, wanted = request.exercise(),
                  samples = samples_](std::shared_ptr<const core::Tree> tree) {
    samples.post([this, client, id, wanted, tree = std::move(tree)] {
      exercise_->run(tree, wanted, [this, client, id](Result<api::Exercise> done) {
        if (!done) return answer(client, core::refusal(id, done.error()));
        api::Response response;
        response.set_id(id);
        response.set_version(protocol_version_max);
        *response.mutable_exercise() = std::move(*done);
        answer(client, response);
      });
    });
  });
}

void Life::sample_load() {
  exchange_->select(journal_selection(core_->tree()));
  if (core_->takes_part() && core_->updates().ready()) {
    keep_large_blocks();
    const NodeSet members = core_->membership().view().set();
    if (const Sequence newest = core_->updates().committed(); std::exchange(names_as_of_, newest) != newest)
      names_.look(core_->tree(), config_.node, members);
    const Instant now = boottime_now();
    authority_change_->look(core_->tree(), certificate_->in_use());
    authority_->look(core_->tree(), members, now);
    certificate_->look(core_->tree(), members, now, static_cast<int64_t>(wall_ms() / 1000));
  }
  if (replica_->wants_all() && core_->updates().ready()) readers_->write_all(wall_ms());
  readers_->look([this, load = load_, sampler = sampler_,
                  samples = samples_](std::shared_ptr<const core::Tree> tree) {
    sampler->post([this, load, samples, tree = std::move(tree)]() mutable {
      Sample sample{load->sample(), out_of_reach(*tree), Foresight::fingerprint_of(*tree), std::move(tree)};
      samples.post([this, sample = std::move(sample)]() mutable { take_sample(std::move(sample)); });
    });
  });
}

void Life::take_sample(Sample sample) {
  deliver(core::LoadSampled{sample.load});
  if (core_->takes_part())
    deliver(core::ObstaclesSeen{
        foresight_->with(std::move(sample.missing), sample.tree, sample.fingerprint, boottime_now())});
  sample_later();
  sampler_->post([freed_there = std::move(sample.tree)] {});  // that takes long of a large one
}

void Life::sample_later() {
  load_timer_.expires_after(std::chrono::seconds(2));
  load_timer_.async_wait([this, alive = alive_](asio::error_code error) {
    if (!error && *alive) sample_load();
  });
}

// Steps are never nested: what an order causes at once is queued behind it.
void Life::deliver(core::Event event) {
  if (over_) return;
  queue_.push_back(std::move(event));
  if (stepping_) return;
  stepping_ = true;
  while (!queue_.empty() && !over_) {
    core::Event next = std::move(queue_.front());
    queue_.pop_front();
    last_step_ = boottime_now();
    auto output = core_->step(next, last_step_, wall_ms());
    run_output(output, *this);
    StallWatch::done(name_of_event(next));
    if (unwatched_ && (core_->takes_part() || monitors_->left().empty())) {
      unwatched_ = false;
      monitors_->watch();
    }
    if (peers_stale_) {
      peers_stale_ = false;
      refresh_peers();
    }
  }
  stepping_ = false;
}

// Before the cluster was joined, what an earlier life or another node has told.
const core::Tree& Life::known_tree() const {
  return core_->tree().exists("nodes") ? core_->tree() : known_tree_;
}

std::string Life::name_of(NodeId id) const {
  std::string name = known_tree().get(core::node_path(id), core::node::Name);
  for (const auto& peer : config_.peers)
    if (name.empty() && peer.node == id) name = peer.name;
  return name.empty() ? "node " + std::to_string(id.value) : name;
}

void Life::refresh_peers() {
  const core::Tree& tree = known_tree();
  std::map<NodeId, PeerConfig> peers;
  if (!tree.exists("nodes"))
    for (const auto& p : config_.peers) peers[p.node] = PeerConfig{p.node, p.name, p.addresses, p.port};
  for (const auto& node : core::all_nodes(tree)) {
    PeerConfig peer;
    peer.id = node.id;
    peer.name = node.name;
    peer.port = static_cast<uint16_t>(tree.number(node.key, core::node::Port, default_port));
    for (const auto& network : config_.networks) {
      peer.addresses.emplace_back();
      for (const auto& text : tree.get(node.key, core::node::Addresses))
        if (text.rfind(network.name + "=", 0) == 0)
          peer.addresses.back() = text.substr(network.name.size() + 1);
    }
    peers[peer.id] = std::move(peer);
  }
  if (!core_->tree().exists("nodes")) peers.insert(strangers_.begin(), strangers_.end());
  peers.erase(config_.node);
  std::vector<PeerConfig> list;
  for (auto& [id, peer] : peers) list.push_back(std::move(peer));
  std::set<std::string> revoked;
  for (const auto& fingerprint : tree.children("revoked")) revoked.insert(fingerprint);
  if (tree.exists("nodes")) peer_file_.keep(list);
  transport_->set_revoked(std::move(revoked));
  transport_->set_peers(std::move(list));
}

// This node may have been away while nodes were added, and all that it knew have gone since.
void Life::on_stranger(const PeerConfig& stranger) {
  if (core_->tree().exists("nodes") || !strangers_.emplace(stranger.id, stranger).second) return;
  log(Priority::notice,
      "node " + stranger.name + " belongs to the cluster, but was not known here: asking it who does");
  refresh_peers();
}

std::string Life::status_line() const {
  return core_->phase_text() + ": " + core_->phase_reason();
}

bool Life::healthy(Instant now) const {
  return over_ || now - last_step_ < Duration::seconds(5);
}

void Life::on_datagram(NodeId from, Incarnation incarnation, int network, const std::string& payload,
                       Instant received_at) {
  deliver(core::DatagramReceived{from, incarnation, network, payload, received_at});
}
void Life::on_message(NodeId from, Incarnation incarnation, const std::string& payload) {
  if (JournalExchange::is_for(payload)) return exchange_->received(from, payload);
  if (AuthorityKey::is_for(payload)) return authority_->take(payload);
  deliver(core::MessageReceived{from, incarnation, payload});
}
void Life::on_peer_connected(NodeId peer, Incarnation incarnation, uint32_t, const std::string& software) {
  exchange_->connected(peer, name_of(peer));
  deliver(core::PeerConnected{peer, incarnation, software});
}
void Life::on_peer_disconnected(NodeId peer, const std::string& why) {
  exchange_->disconnected(peer);
  deliver(core::PeerDisconnected{peer, why});
}
void Life::on_peer_refused(const std::string& who, const std::string& why) {
  log(Priority::warning, "connection of " + who + " refused: " + why);
}
void Life::on_network_state(int network, bool up) {
  deliver(core::NetworkChanged{network, up});
}

void Life::execute(const core::LunOp& op) {
  (op.successor ? successor_disk_ : disk_)->execute(op);
}
void Life::set_epoch(uint64_t epoch) {
  transport_->set_epoch(epoch);
  if (last_gasp_) last_gasp_->renew_all();
}
void Life::send_datagram(NodeId to, const std::string& payload) {
  for (int network = 0; network < static_cast<int>(config_.networks.size()); ++network)
    transport_->send_datagram(to, network, payload);
  if (last_gasp_) last_gasp_->on_heartbeat(to, payload, last_step_);
}
void Life::send_message(NodeId to, uint64_t epoch, const std::string& payload) {
  // A message that cannot be queued is one to a peer that is gone or far behind: the acknowledgement's
  // deadline removes it.
  if (!transport_->send_message(to, epoch, payload))
    log(Priority::debug, "a message to node " + std::to_string(to.value) + " was not taken");
}
// A life whose gates have closed cannot write any more; its core finds that out by its own clock, and leaves.
void Life::set_gates(const core::GateLease& lease) {
  if (!grant_) return;
  if (auto renewed = grant_->renew(lease.open_until, lease.close_at); !renewed)
    log(Priority::error, renewed.error().text());
}
void Life::run_monitors(const std::set<std::string>& names) {
  monitors_->run(names);
}
void Life::tell_monitor(const monitor::ToMonitor& message) {
  monitors_->send(message);
}

void Life::keep_files(const core::FileOrder& order) {
  files_->execute(order);
}

// What only the adapters know of a status.
std::map<std::string, uint64_t> Life::counters() const {
  auto out = transport_->counters();
  out["certificate-ends"] = static_cast<uint64_t>(certificate_->ends_unix());
  return out;
}

void Life::answer(uint64_t client, api::Response response) {
  add_counters(counters(), &response);
  if (response.has_files()) {
    const uint64_t id = response.id();
    return seal_.open(std::move(response), [this, client, id](Result<api::Response> opened) {
      if (api_) api_->send(client, opened ? std::move(*opened) : core::refusal(id, opened.error()));
    });
  }
  if (api_) api_->send(client, response);
}

void Life::publish(api::Event event) {
  readers_->publish(std::move(event));
}

// What the transport counts belongs to a status, too.
void Life::ask(core::Output::Question question) {
  question.answer = [answer = std::move(question.answer), counters = counters()](
                        const core::Tree& tree, const std::deque<api::Event>& remembered) {
    api::Response response = answer(tree, remembered);
    add_counters(counters, &response);
    return response;
  };
  readers_->ask(std::move(question));
}

void Life::plan(core::Output::Planning planning) {
  readers_->plan(std::move(planning), [this, alive = alive_](core::Planned planned) {
    if (*alive) deliver(std::move(planned));
  });
}

void Life::subscribe(core::Output::Subscription subscription) {
  readers_->subscribe(std::move(subscription));
}

// Whoever orders an update writes down when that was.
void Life::compare_clocks(uint64_t ordered_ms) {
  const uint64_t now = wall_ms();
  if (std::max(now, ordered_ms) - std::min(now, ordered_ms) <= clocks_apart_ms)
    return foresight_->notice("clock", "");
  foresight_->notice("clock", "its clock and that of '" + name_of(core_->membership().view().owner) +
                                  "' are more than a minute apart: see to the time synchronisation of both");
}

void Life::set_aside(std::shared_ptr<const disk::Checkpoint> replica) {
  disk::Backup header;
  header.set_wall_time_ms(wall_ms());
  header.set_node(config_.node_name);
  header.set_software(version_text());
  readers_->set_aside(std::move(replica), std::move(header), config_.state_dir);
}

void Life::write_replica(core::Output::ReplicaWrite write) {
  // Before that it is what the log tells of the past.
  if (core_->takes_part())
    names_.follow(write.notices, core_->tree(), config_.node, core_->membership().view().set());
  if (write.news && write.update) compare_clocks(write.update->wall_time_ms());
  if (write.whole_tree)
    readers_->replace(core_->tree(), core_->updates().committed(), core_->updates().committed_epoch(),
                      wall_ms());
  else
    readers_->apply(std::move(write));
}

void Life::learn_quorum_device(const std::string& device) {
  quorum_replaced_(quorum_on(config_, device));
}

void Life::learn_roster(const tree::Tree& roster) {
  // The core has looked at it: it is a tree with nodes.
  if (auto loaded = known_tree_.load(roster); !loaded) log(Priority::error, loaded.error().text());
  strangers_.clear();
  peers_stale_ = true;
}

void Life::arm(Instant deadline) {
  if (deadline == armed_) return;  // most steps change nothing about it, and arming costs a system call
  armed_ = deadline;
  Duration wait = deadline - boottime_now();
  timer_.expires_after(std::chrono::nanoseconds(std::clamp<int64_t>(wait.ns, 0, 1'000'000'000)));
  timer_.async_wait([this, alive = alive_](asio::error_code error) {
    if (error || !*alive) return;
    armed_.reset();
    deliver(core::TimeReached{});
  });
}

void Life::set_log_detail(uint64_t cluster_log_level) {
  if (cluster_log_level == core::own_log_level)
    set_log_level(config_.log_level);
  else
    set_log_level(cluster_log_level);
}
void Life::trace(const std::string& text) {
  log(Priority::info, text);
}

void Life::life_ended(const core::LifeEnded& end) {
  over_ = true;
  stall_.reset();
  verdict_ = Ended{end.reason, end.stop, end.reset, end.stood_still};
  log(end.stop ? Priority::notice : Priority::warning, "left the cluster: " + end.reason);
  timer_.cancel();
  load_timer_.cancel();
  const auto finish_soon = [this, alive = alive_] {
    asio::post(io_, [this, alive] {
      if (*alive) finish();
    });
  };
  if (end.hands_over) return finish_soon();
  // The monitor ends whatever is left; the last datagrams are on their way meanwhile.
  monitors_->shutdown(finish_soon);
}

void Life::finish() {
  ended_(*verdict_);
}

}  // namespace holdfast
