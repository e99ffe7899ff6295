#include "service/api/api_service.h"
#include "base/disk_identity.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "check/node/fencing.h"
#include "core/commands/plan.h"
#include "model/database/refusal.h"

#include <utility>

namespace holdfast {

ApiService::ApiService(asio::io_context& io, NodeRuntime& runtime, BoundarySeal& seal,
                       NodePreflight& preflight, std::function<api::Status()> host_status)
    : runtime_(runtime),
      seal_(seal),
      preflight_(preflight),
      host_status_(std::move(host_status)),
      loop_(io),
      disk_finder_(io, default_disk_initiator(runtime.config().node_name),
                   [this](core::ApiRequested asked) { runtime_.deliver(std::move(asked)); }),
      replica_(
          std::make_shared<Replica>(runtime.config().replica_path(),
                                    [](const auto& why) { log(Priority::warning, why + ", ignoring"); })),
      readers_(io, runtime.config().node_name, replica_,
               [this](uint64_t client, std::string bytes, bool is_event) {
                 socket_.send(client, std::move(bytes), is_event);
               }),
      socket_(io, runtime.config().socket_path(),
              {[this](uint64_t client, api::Request request, core::Asker asker, std::string who) {
                 route({client, std::move(request), std::move(asker), std::move(who)});
               },
               [this](uint64_t client) {
                 readers_.closed(client);
                 runtime_.deliver(core::ApiClosed{client});
               }}) {}

Status ApiService::start(Transport& transport) {
  transport.set_api([this](std::shared_ptr<ApiStream> client, const std::string& node) {
    socket_.serve(std::move(client), "root@" + node);
  });
  return socket_.start();
}

// The returned function can be called on any thread.
template <typename Body>
std::function<void(Result<Body>)> ApiService::replier(const core::ApiRequested& asked,
                                                      Body* (api::Response::*field)()) {
  return [this, loop = loop_, client = asked.client, id = asked.request.id(), field](Result<Body> body) {
    api::Response response = body ? api::Response() : core::refusal(id, body.error());
    response.set_id(id);
    response.set_version(protocol_version_max);
    if (body) *(response.*field)() = std::move(*body);
    loop.post([this, client, bytes = response.SerializeAsString()] { socket_.send(client, bytes, false); });
  };
}

void ApiService::route(core::ApiRequested asked) {
  const api::Request& request = asked.request;
  if (!core::check_permission(request, asked.asker))
    return runtime_.deliver(std::move(asked));  // the core refuses it
  if (request.has_give_files()) return seal_files(std::move(asked));
  if (request.has_history())
    return replica_->read_history(request.history(), replier(asked, &api::Response::mutable_history));
  if (!request.node_preflight().planned().empty()) return check_planned(asked);
  if (request.has_node_preflight()) {
    const auto reply = replier(asked, &api::Response::mutable_node_preflight);
    return with_snapshot([this, request, reply](Snapshot tree) {
      preflight_.look(std::move(tree), request.node_preflight(), reply);
    });
  }
  if (request.has_exercise()) {
    const auto reply = replier(asked, &api::Response::mutable_exercise);
    return with_snapshot([this, request, reply](const Snapshot& tree) {
      fencing_tests_.post(
          [=, config = runtime_.config()] { reply(run_fencing_test(*tree, config, request.exercise())); });
    });
  }
  disk_finder_.pass(std::move(asked));
}

// Runs the readiness checks on a private copy of the database, which has the planned resources.
void ApiService::check_planned(const core::ApiRequested& asked) {
  const auto reply =
      [send = replier(asked, &api::Response::mutable_node_preflight)](Result<api::NodePreflight> found) {
        if (found) found->set_includes_planned(true);
        send(std::move(found));
      };
  const core::CommandContext context{.self = runtime_.config().node,
                                     .members = runtime_.core().membership().view().set(),
                                     .wall_time_ms = wall_clock_ms()};
  with_snapshot([this, wanted = asked.request.node_preflight(), context, reply](const Snapshot& tree) {
    previews_.post([this, loop = loop_, wanted, context, reply, tree] {
      api::Apply changes;
      *changes.mutable_commands() = wanted.planned();
      const auto plan = core::plan_apply(*tree, changes, context);
      if (!plan) return reply(fail(plan.error()));
      auto copy = std::make_shared<core::Tree>(*tree);
      copy->apply(plan->transaction, Sequence{}, core::Tree::NoticeDetail::nothing);
      loop.post([this, copy = std::move(copy), wanted, reply]() mutable {
        preflight_.look(std::move(copy), wanted, reply);
      });
    });
  });
}

void ApiService::seal_files(core::ApiRequested asked) {
  api::Request plain = std::exchange(asked.request, {});
  const uint64_t id = plain.id();
  seal_.seal(std::move(plain), [this, id, asked = std::move(asked)](Result<api::Request> sealed) mutable {
    if (!sealed)
      return answer(asked.client,
                    core::refusal(id, fail("Cannot store the checkpointed files", sealed.error()).error()));
    asked.request = std::move(*sealed);
    runtime_.deliver(std::move(asked));
  });
}

void ApiService::with_snapshot(std::function<void(Snapshot)> use) {
  readers_.look([loop = loop_, use = std::move(use)](Snapshot tree) {
    loop.post([use, tree = std::move(tree)]() mutable { use(std::move(tree)); });
  });
}

void ApiService::poll() {
  if (replica_->wants_all() && runtime_.core().updates().ready()) readers_.write_all(wall_clock_ms());
}

void ApiService::answer(uint64_t client, api::Response response) {
  if (response.has_status()) response.mutable_status()->MergeFrom(host_status_());
  if (!response.has_files()) return socket_.send(client, response);
  const uint64_t id = response.id();
  seal_.open(std::move(response), [this, client, id](Result<api::Response> opened) {
    if (opened) return socket_.send(client, *opened);
    socket_.send(client,
                 core::refusal(id, fail("Cannot read the checkpointed files", opened.error()).error()));
  });
}

void ApiService::ask(core::Output::Question question) {
  question.answer = [answer = std::move(question.answer), host = host_status_()](const auto& tree,
                                                                                 const auto& events) {
    api::Response response = answer(tree, events);
    if (response.has_status()) response.mutable_status()->MergeFrom(host);
    return response;
  };
  readers_.ask(std::move(question));
}

void ApiService::plan(core::Output::Planning planning) {
  readers_.plan(std::move(planning), [this](core::Planned planned) { runtime_.deliver(std::move(planned)); });
}

void ApiService::set_aside(std::shared_ptr<const disk::Checkpoint> replica) {
  disk::Backup header;
  header.set_wall_time_ms(wall_clock_ms());
  header.set_node(runtime_.config().node_name);
  header.set_software(version_text());
  readers_.set_aside(std::move(replica), std::move(header), runtime_.config().state_dir);
}

void ApiService::write_replica(core::Output::ReplicaWrite write) {
  if (!write.whole_tree) return readers_.apply(std::move(write));
  const core::Core& core = runtime_.core();
  readers_.replace(core.tree(), core.updates().committed(), core.updates().committed_epoch(),
                   wall_clock_ms());
}

}  // namespace holdfast
