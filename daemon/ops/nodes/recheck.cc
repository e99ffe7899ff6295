#include "ops/nodes/recheck.h"

#include "base/time/clock.h"
#include "model/condition/start_problem.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"
#include "ops/nodes/preflight.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

constexpr Duration recheck_timeout = Duration::seconds(20);

}  // namespace

Recheck::Recheck(const Context& context, const api::GroupStatus& group)
    : deadline_(uptime_now() + recheck_timeout) {
  if (group.owner().empty() || group.state_text() == "Offline") return;
  api::Request request;
  request.mutable_recheck()->set_group(group.name());
  const auto answer = connect_to(context, group.owner()).and_then([&](auto owner) {
    return owner.call(request, service_timeout);
  });
  if (answer)
    number_ = answer->sequence();
  else if (answer.error().code != ErrorCode::invalid_argument)  // the refusal of an earlier release
    problem_ = "Cannot repeat the checks of the owner, using its last results: " + answer.error().text();
}

Result<core::Tree> Recheck::await(client::Client& client, const std::string& resource) const {
  for (;; sleep_for(Duration::milliseconds(50))) {
    HOLDFAST_TRY(auto tree, read_database(client, core::resource_path(resource)));
    if (is_answered(tree, resource) || uptime_now() >= deadline_) return tree;
  }
}

bool Recheck::is_answered(const core::Tree& tree, const std::string& resource) const {
  const core::Tree::Key& key = tree.key(core::resource_path(resource));
  const auto published = key.get(core::resource::Published);
  const bool runs = key.get(core::resource::State) == static_cast<uint64_t>(core::ResourceState::online) &&
                    published_value(published, published_name::failed_check).empty();
  return !runs ||
         to_number<uint64_t>(published_value(published, published_name::checked)).value_or(number_) >=
             number_;
}

Result<std::vector<std::string>> current_start_problems(Context& context, client::Client& client,
                                                        const api::GroupStatus& group) {
  std::vector<std::string> services, problems;
  for (const auto& name : group.resources()) {
    HOLDFAST_TRY(const auto tree, read_database(client, core::resource_path(name)));
    if (!published_value(tree.get(core::resource_path(name), core::resource::Published),
                         published_name::checked)
             .empty())
      services.push_back(name);
  }
  if (services.empty()) return problems;
  const Recheck recheck(context, group);
  if (!recheck.problem().empty()) print_warning(context, recheck.problem());
  for (const auto& name : services) {
    HOLDFAST_TRY(const auto tree, recheck.await(client, name));
    const auto state =
        static_cast<core::ResourceState>(tree.get(core::resource_path(name), core::resource::State));
    if (auto problem = core::start_problem_of(tree, name);
        !problem.empty() && state == core::ResourceState::online)
      problems.push_back(std::move(problem));
  }
  return problems;
}

}  // namespace holdfast::ops
