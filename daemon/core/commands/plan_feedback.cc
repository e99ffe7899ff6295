// Plans feedback, by which an application rates the nodes.
#include "core/commands/planner.h"
#include "model/properties/fields.h"

namespace holdfast::core {

std::string feedback_key(std::string_view resource, NodeId node) {
  return resource_path(resource) + "/Feedback/" + std::to_string(node.value);
}

Status Planner::resource_feedback() {
  RETURN_IF_ERROR(only_properties({feedback::Score, feedback::Veto, feedback::Text, "Seconds"}));
  RETURN_IF_ERROR(need_resource(object_));
  HOLDFAST_TRY(const NodeRecord node, need_node(command_.target()));
  const std::string key = feedback_key(object_, node.id);
  if (command_.properties().empty()) {
    if (tree_.exists(key)) edit_.remove(key);
    return {};
  }
  HOLDFAST_TRY(const bool veto, flag(feedback::Veto, false));
  if (veto == (given(feedback::Score) != nullptr))
    return refuse(ErrorCode::invalid_argument,
                  veto ? "a veto has no score" : "neither a score nor a veto is given",
                  "Specify either a Score from 0 to 100, or Veto=1");
  const auto number = [&](std::string_view name, uint64_t most) -> Result<uint64_t> {
    Property property;
    property.name = name, property.kind = PropertyType::number, property.max = most;
    auto value = parse_value(property, input_of(*given(name)));
    if (!value) return refuse(value.error());
    return value->number();
  };
  edit_.require_key(resource_path(object_)).require_key(node.key);
  if (veto) {
    put(key, feedback::Veto, 1);
    drop(key, feedback::Score);
  } else {
    HOLDFAST_TRY(const uint64_t score, number(feedback::Score, score_best));
    put(key, feedback::Score, score);
    drop(key, feedback::Veto);
  }
  if (given(feedback::Text) != nullptr)
    put(key, feedback::Text, given(feedback::Text)->value().substr(0, feedback_bytes_max));
  else
    drop(key, feedback::Text);
  uint64_t seconds = 0;
  if (given("Seconds") != nullptr) {
    HOLDFAST_TRY(seconds, number("Seconds", UINT32_MAX));
  }
  if (seconds != 0)
    put(key, feedback::Until, context_.wall_time_ms + seconds * 1000);
  else
    drop(key, feedback::Until);
  return {};
}

}  // namespace holdfast::core
