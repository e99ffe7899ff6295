#include "core/cluster/api_handler.h"

#include <algorithm>
#include <utility>

#include "base/text/utf8.h"
#include "base/version.h"
#include "core/cluster/core.h"
#include "core/explain/forecast.h"
#include "core/status/protection_status.h"
#include "core/status/status.h"
#include "core/waits/wait.h"
#include "model/configuration/deleted_objects.h"
#include "model/database/refusal.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/properties/timing.h"
#include "model/schema/schema.h"

namespace holdfast::core {
namespace {

// A command is planned again for this long. Clients wait 10 s for an answer.
constexpr Duration conflict_timeout = Duration::seconds(8);
constexpr Duration checks_pause = Duration::milliseconds(200);  // between two plans that await checks
constexpr int supposed_commands_max = 256;                      // Each command examines the whole cluster.
constexpr uint32_t wait_ms_max = 3'600'000;

// A readable key reveals only the names of its ancestors.
tree::Tree readable(const Tree& tree, const api::ReadTree& asked, const Asker& who) {
  if (who.administrator && asked.depth() == 0) return tree.to_proto(asked.prefix());
  tree::Tree out;
  const auto level = [](std::string_view path) { return std::count(path.begin(), path.end(), '/'); };
  const auto root = asked.prefix().empty() ? -1 : level(asked.prefix());
  tree.visit(asked.prefix(), [&](const std::string& path, const Tree::Key& key) {
    if (asked.depth() != 0 && level(path) > root + static_cast<int64_t>(asked.depth())) return true;
    if (!may_read(tree, path, who)) return true;
    tree::Key* told = out.add_keys();
    *told = Tree::to_proto(path, key);
    for (auto& [name, value] : *told->mutable_values())
      if (!who.administrator) value = for_everybody(tree, path, name, value);
    return true;
  });
  return out;
}

// The commands stay serialized, which is cheap for the core's thread, and are parsed by the planning thread.
auto planner_of(const api::Apply& apply) {
  return [bytes = std::make_shared<const std::string>(apply.SerializeAsString())](
             const Tree& tree, const CommandContext& context) -> Result<CommandPlan> {
    api::Apply read;
    if (!read.ParseFromString(*bytes))
      return fail(ErrorCode::invalid_argument,
                  "Cannot apply the change: it contains text that is not valid UTF-8");
    return plan_apply(tree, read, context);
  };
}

bool changes_structure(const Transaction& transaction) {
  return std::ranges::any_of(transaction.changes(), [](const tree::Change& change) {
    return change.key() == "cluster" && change.name() == cluster::Structure;
  });
}

// A change of the cluster's own keys is validated on a copy of the whole database.
auto planner_of(Transaction transaction, std::string cause) {
  return [asked = std::make_shared<const Transaction>(std::move(transaction)), cause = std::move(cause)](
             const Tree& tree, const CommandContext&) -> Result<CommandPlan> {
    CommandPlan plan;
    plan.transaction = *asked;
    plan.cause = cause;
    RETURN_IF_ERROR(keep_timing_legal(tree, &plan.transaction));
    RETURN_IF_ERROR(hold_to_schema(tree, &plan.transaction));
    forget_removed_paths(tree, &plan.transaction);
    forget_deleted_objects(tree, &plan.transaction);
    return plan;
  };
}

}  // namespace

void ApiHandler::answer(uint64_t client, api::Response response) {
  if (client == no_client) return;
  response.set_version(protocol_version_max);
  around_.out->answers.push_back({client, std::move(response)});
}

void ApiHandler::answer_error(uint64_t client, uint64_t id, const Error& error) {
  answer(client, refusal(id, error));
}

void ApiHandler::answer_elsewhere(
    const ApiRequested& e,
    std::function<Result<api::Response>(const Tree&, const std::deque<api::Event>&)> answer) {
  around_.out->questions.push_back({e.client, e.asker,
                                    [id = e.request.id(), answer = std::move(answer)](
                                        const Tree& tree, const std::deque<api::Event>& remembered) {
                                      auto told = answer(tree, remembered);
                                      api::Response response =
                                          told ? std::move(*told) : refusal(id, told.error());
                                      response.set_id(id);
                                      response.set_version(protocol_version_max);
                                      return response;
                                    }});
}

void ApiHandler::answer_done(uint64_t client, uint64_t id, const Status& status, Sequence sequence) {
  if (!status) return answer_error(client, id, status.error());
  api::Response done;
  done.set_id(id);
  done.set_sequence(sequence.value);
  answer(client, std::move(done));
}

void ApiHandler::on_closed(uint64_t client) {
  // A `node stop` that has begun continues without its client.
  const auto ends = [&](const Call& call) {
    return call.client == client && call.stage == Call::Stage::single;
  };
  std::erase_if(waiting_, [&](const Waiting& w) { return ends(w.call); });
  for (auto* calls : {&conflicted_, &unchecked_})
    std::erase_if(*calls, [&](const Conflicted& c) { return ends(c.call); });
}

bool ApiHandler::may_ask(const ApiRequested& e) {
  const auto& q = e.request;
  const auto refuse = [&](ErrorCode code, std::string why, std::string hint) {
    answer_error(e.client, q.id(), {code, 0, std::move(why), std::move(hint)});
    return false;
  };
  if (!understands_client(q.version_min(), q.version_max()))
    return refuse(
        ErrorCode::version,
        fmt::format(
            "Cannot serve the client: it supports API versions {} to {}, but holdfastd supports {} to {}",
            q.version_min(), q.version_max(), client_version_min, protocol_version_max),
        "Upgrade the older of the two programs");
  const bool changes = q.has_command() || q.has_transact() || q.has_apply() || q.has_give_files();
  if (const Status allowed = check_permission(q, e.asker); !allowed)
    return refuse(allowed.error().code, allowed.error().message, "");
  // A node without the database must not answer "no such key", because an application might then start from
  // scratch.
  const bool asks = q.has_read_tree() || q.has_why() || q.has_what_if() || q.has_files();
  const Core& core = around_.core;
  if ((changes && !core.takes_part()) || (asks && !core.knows_database()))
    return refuse(ErrorCode::not_member,
                  fmt::format("Cannot serve the request: this node is not in the cluster ({}: {})",
                              core.phase_text(), core.phase_reason()),
                  "Use another node, or show why this node has not joined with: holdfast cluster status");
  return true;
}

void ApiHandler::on_request(const ApiRequested& e) {
  if (!may_ask(e)) return;
  switch (e.request.body_case()) {
    case api::Request::kStatus:
      return status(e);
    case api::Request::kReadTree:
      return read_tree(e);
    case api::Request::kWhy:
    case api::Request::kWhatIf:
      return explain_or_forecast(e);
    case api::Request::kRecheck:
      return recheck(e);
    case api::Request::kSubscribe:
      return subscribe(e);
    case api::Request::kTransact:
      return transact(e);
    case api::Request::kFiles:
      return read_files(e);
    case api::Request::kGiveFiles:
      return take_files(e);
    case api::Request::kApply:
    case api::Request::kCommand:
      return take_command(e);
    default:
      answer_error(e.client, e.request.id(),
                   {ErrorCode::invalid_argument, 0,
                    "Cannot serve the request: this release of holdfastd does not support it",
                    "Upgrade and restart holdfastd"});
  }
}

void ApiHandler::status(const ApiRequested& e) {
  const Core& core = around_.core;
  api::Status present;
  core.fill_part(&present);
  if (e.request.status().brief()) {
    api::Response r;
    r.set_id(e.request.id());
    *r.mutable_status() = std::move(present);
    return answer(e.client, std::move(r));
  }
  core.fill_runtime(&present);
  answer_elsewhere(
      e, [present = std::move(present), members = core.membership().view().set(), self = core.config().self,
          owner = core.membership().view().owner, all = e.asker.administrator,
          properties = !e.request.status().overview(), wall_ms = wall_ms_, loads = loads_now(),
          live = core.live_view(), facts = core.live_facts()](const Tree& tree, const auto&) {
        api::Response r;
        const auto overlay = live.overlay(tree);
        fill_status(overlay ? *overlay : tree, members, self, owner, properties, r.mutable_status());
        live.mark_unknown(tree, r.mutable_status());
        if (!all) hide_secrets(r.mutable_status());
        add_present(present, r.mutable_status());
        describe_protection({.tree = overlay ? *overlay : tree,
                             .members = members,
                             .wall_ms = wall_ms,
                             .load_of = loads,
                             .live = facts},
                            r.mutable_status());
        return r;
      });
}

void ApiHandler::read_tree(const ApiRequested& e) {
  answer_elsewhere(e, [asked = e.request.read_tree(), who = e.asker,
                       sequence = around_.updates.committed().value](const Tree& tree, const auto&) {
    api::Response r;
    *r.mutable_tree() = readable(tree, asked, who);
    r.set_sequence(sequence);
    return r;
  });
}

std::function<Load(NodeId)> ApiHandler::loads_now() const {
  std::map<NodeId, Load> loads;
  for (const auto& node : all_nodes(around_.core.tree())) loads[node.id] = around_.load_of(node.id);
  return [loads = std::move(loads)](NodeId node) {
    const auto load = loads.find(node);
    return load == loads.end() ? Load{} : load->second;
  };
}

void ApiHandler::explain_or_forecast(const ApiRequested& e) {
  if (!e.asker.administrator && e.request.what_if().commands_size() > supposed_commands_max)
    return answer_error(
        e.client, e.request.id(),
        {ErrorCode::full, 0,
         fmt::format("Cannot show the preview: only administrators may use more than {} commands",
                     supposed_commands_max),
         "Use fewer commands, or run as root"});
  ClusterContext input = around_.scheduler_input();
  answer_elsewhere(
      e,
      [unsound = input.unsound, available_for = std::move(input.available_for), request = e.request,
       who = e.who, members = around_.core.membership().view().set(), wall_ms = wall_ms_, loads = loads_now(),
       live = around_.core.live_view(), facts = around_.core.live_facts()](
          const Tree& tree, const std::deque<api::Event>& remembered) -> Result<api::Response> {
        const auto overlay = request.has_why() ? live.overlay(tree) : nullptr;
        const ClusterContext around{
            overlay ? *overlay : tree, members, wall_ms, loads, unsound, available_for, {}, facts};
        api::Response r;
        if (request.has_why()) {
          HOLDFAST_TRY(*r.mutable_explanation(), explain(around, request.why(), remembered));
          live.mark_unknown(tree, r.mutable_explanation());
        } else {
          HOLDFAST_TRY(*r.mutable_forecast(), forecast(around, request.what_if(), who));
        }
        return r;
      });
}

void ApiHandler::recheck(const ApiRequested& e) {
  answer_done(e.client, e.request.id(), {}, Sequence{around_.request_checks(e.request.recheck().group())});
}

void ApiHandler::subscribe(const ApiRequested& e) {
  around_.out->subscriptions.push_back({e.client, e.request.id(), e.request.subscribe(), e.asker});
}

void ApiHandler::transact(const ApiRequested& e) {
  const Tree& tree = around_.core.tree();
  const auto& asked = e.request.transact();
  Transaction transaction = asked.transaction();
  if (auto legal = hold_to_access(tree, e.asker, &transaction); !legal)
    return answer_error(e.client, e.request.id(), legal.error());
  // The author comes from the credentials, never from the request.
  std::string cause = fmt::format("transaction of {}{}", e.who,
                                  asked.cause().empty() ? "" : ": " + in_one_line(asked.cause(), 512));
  if (changes_cluster_keys(transaction))
    return start({.client = e.client,
                  .id = e.request.id(),
                  .plan = planner_of(std::move(transaction), std::move(cause)),
                  .who = e.who});
  around_.updates.submit(
      std::move(transaction), std::move(cause), now_,
      [this, client = e.client, id = e.request.id()](const Status& status, Sequence sequence) {
        answer_done(client, id, status, sequence);
      });
}

void ApiHandler::read_files(const ApiRequested& e) {
  const auto& wanted = e.request.files();
  around_.checkpoints.read(wanted.resource(), wanted.version(),
                           [this, client = e.client, id = e.request.id()](Result<std::string> files) {
                             if (!files) return answer_error(client, id, files.error());
                             api::Response done;
                             done.set_id(id);
                             done.set_files(std::move(*files));
                             answer(client, std::move(done));
                           });
}

void ApiHandler::take_files(const ApiRequested& e) {
  const auto& given = e.request.give_files();
  wire::CheckpointPut put;
  put.set_resource(given.resource());
  put.set_files(given.count());
  put.set_data(given.files());
  *put.mutable_paths() = given.paths();
  put.set_given_by(e.who);
  around_.checkpoints.give(std::move(put), now_,
                           [this, client = e.client, id = e.request.id()](const Status& status) {
                             answer_done(client, id, status, around_.updates.committed());
                           });
}

CommandContext ApiHandler::context(const std::string& who) const {
  const Core& core = around_.core;
  const NodeId self = core.config().self;
  CommandContext out{
      self, core.membership().view().set(), {{self, protocol_version_max}}, wall_ms_, who, around_.load_of};
  for (const auto& [id, peer] : core.membership().peers()) out.version_max[id] = peer.version_max;
  return out;
}

// A dry run of a large file runs outside the core's thread.
void ApiHandler::judge_elsewhere(const ApiRequested& e) {
  CommandContext with = context(e.who);
  with.load_of = loads_now();
  answer_elsewhere(
      e,
      [planner = planner_of(e.request.apply()), with = std::move(with),
       sequence = around_.updates.committed().value](const Tree& tree, const auto&) -> Result<api::Response> {
        HOLDFAST_TRY(const CommandPlan plan, planner(tree, with));
        api::Response r;
        r.set_sequence(sequence);
        r.set_message(plan.remark);
        r.mutable_effects()->Add(plan.effects.begin(), plan.effects.end());
        return r;
      });
}

void ApiHandler::take_command(const ApiRequested& e) {
  const auto& q = e.request;
  if (q.has_apply() && q.apply().only_judge()) return judge_elsewhere(e);
  Call call;
  call.client = e.client;
  call.id = q.id();
  call.command = q.command();
  if (q.has_apply()) call.plan = planner_of(q.apply());
  call.who = e.who;
  call.deadline = now_ + Duration::milliseconds(std::min(q.command().wait_ms(), wait_ms_max));
  start(std::move(call));
}

void ApiHandler::start(Call call) {
  if (call.received.is_never()) call.received = now_;
  call.planned_on = around_.updates.committed();
  CommandContext with = context(call.who);
  if (!call.plan) {
    if (is_in(call.command.verb(),
              std::array{api::Command::NODE_STOP, api::Command::NODE_PAUSE, api::Command::NODE_EVICT}))
      with.live = around_.core.live_facts();
    auto plan = plan_expected_command(around_.core.tree(), call.command, with);
    return order(std::move(call), std::move(plan));
  }
  with.load_of = loads_now();
  const uint64_t number = next_planning_++;
  around_.out->plannings.push_back([number, plan = call.plan, with = std::move(with)](const Tree& tree) {
    return Planned{number, std::make_shared<Result<CommandPlan>>(plan(tree, with))};
  });
  being_planned_.emplace(number, std::move(call));
}

void ApiHandler::on_planned(const Planned& e) {
  auto call = being_planned_.extract(e.call);
  if (call) order(std::move(call.mapped()), std::move(*e.plan));
}

void ApiHandler::order(Call call, Result<CommandPlan> plan) {
  if (plan && !plan->pending_checks.empty() && call.stage != Call::Stage::drained)
    return await_checks(std::move(call), *plan);
  plan_stage(call, plan);
  if (!plan || plan->transaction.changes_size() == 0) {
    if (call.retried) retrying_ = false;
    if (!plan) return answer_error(call.client, call.id, plan.error());
    return committed({std::move(call), std::move(*plan), around_.updates.committed().value});
  }
  // A stream of quick commands would otherwise invalidate a slow plan again and again.
  if (!call.retried && (retrying_ || !conflicted_.empty()) && changes_structure(plan->transaction))
    return conflicted_.push_back({std::move(call), now_});
  Transaction transaction = std::move(plan->transaction);
  std::string cause = plan->cause;
  around_.updates.submit(std::move(transaction), std::move(cause), now_,
                         [this, call = std::move(call), plan = std::move(*plan)](const Status& status,
                                                                                 Sequence sequence) mutable {
                           if (call.retried) retrying_ = false;
                           if (status) return committed({std::move(call), std::move(plan), sequence.value});
                           if (status.error().code == ErrorCode::conflict)
                             return on_conflict(std::move(call), status.error());
                           answer_error(call.client, call.id, status.error());
                         });
}

void ApiHandler::await_checks(Call call, const CommandPlan& plan) {
  if (std::exchange(call.retried, false)) retrying_ = false;
  if (now_ < std::max(call.deadline, call.received + conflict_timeout))
    return unchecked_.push_back({std::move(call), now_});
  answer_error(call.client, call.id,
               {ErrorCode::busy, 0, fmt::format("Cannot {}: {}", plan.cause, plan.pending_checks),
                "Repeat the command with a longer --wait, or add --force"});
}

// A condition that the user gave fails in the next plan, because planning checks it.
void ApiHandler::on_conflict(Call call, const Error& error) {
  if (call.retried && now_ - call.received >= conflict_timeout)
    return answer_error(call.client, call.id,
                        {ErrorCode::conflict, 0,
                         fmt::format("Cannot make the change: other changes kept interfering for {} s ({})",
                                     conflict_timeout.ms() / 1000, error.message),
                         "Repeat the command. Show the other changes with: holdfast log"});
  const auto place = call.retried ? conflicted_.begin() : conflicted_.end();
  conflicted_.insert(place, {std::move(call), now_});
}

// The quorum owner reports a conflict before the other update has committed. Until then, a new plan would be
// the same.
void ApiHandler::retry_conflicted() {
  while (!retrying_ && !conflicted_.empty()) {
    const Conflicted& first = conflicted_.front();
    if (first.call.planned_on == around_.updates.committed() && now_ < first.since + conflict_pause) return;
    Call call = std::move(conflicted_.front().call);
    conflicted_.pop_front();
    call.retried = retrying_ = true;
    retried_stage_ = call.stage;
    start(std::move(call));
  }
}

void ApiHandler::on_time() {
  retry_conflicted();
  while (!unchecked_.empty() && now_ >= unchecked_.front().since + checks_pause) {
    Call call = std::move(unchecked_.front().call);
    unchecked_.pop_front();
    start(std::move(call));
  }
  // A wait may examine all groups, and most steps change nothing that it depends on.
  const StateVersion state_version{around_.updates.committed(), around_.core.membership().view().epoch,
                                   around_.updates.ready()};
  const bool same = std::exchange(judged_on_, state_version) == state_version && around_.updates.ready();
  for (auto it = waiting_.begin(); it != waiting_.end();)
    it = (!same || now_ >= it->check_at) && judge_waiting(*it) ? waiting_.erase(it) : it + 1;
}

Instant ApiHandler::next_deadline() const {
  Instant next = Instant::infinite();
  for (const auto& w : waiting_) next = std::min(next, w.check_at);
  if (!unchecked_.empty()) next = std::min(next, unchecked_.front().since + checks_pause);
  if (!retrying_ && !conflicted_.empty()) next = std::min(next, conflicted_.front().since + conflict_pause);
  return next;
}

bool ApiHandler::is_awaited(Wait::Kind kind) const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [&](const Waiting& w) { return w.plan.wait.kind == kind; });
}

void ApiHandler::close(const std::string& why, bool ended) {
  const auto left = fail(ErrorCode::not_member, fmt::format("this node left the cluster: {}", why));
  for (const auto& [number, call] : being_planned_) answer_error(call.client, call.id, left.error());
  being_planned_.clear();
  for (const auto& [call, since] : conflicted_) answer_error(call.client, call.id, left.error());
  conflicted_.clear();
  for (const auto& [call, since] : std::exchange(unchecked_, {}))
    answer_error(call.client, call.id, left.error());
  end_holds();
  for (auto& w : waiting_)
    if (ended && stops_this_node(w.plan.wait))
      answer_stopped(
          w, judge_with_hold(w, around_.core.membership().view().set() - NodeSet::of(w.plan.wait.node)));
    else
      answer_error(w.call.client, w.call.id, left.error());
  waiting_.clear();
}

}  // namespace holdfast::core
