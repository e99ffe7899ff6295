#include "model/state/parameters.h"

#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

void add_parameter(const char* name, const std::string& value, monitor::Order* order) {
  auto* parameter = order->add_parameters();
  parameter->set_name(name);
  parameter->set_value(value);
}

void add_parameters(const Tree& tree, const std::string& resource, monitor::Order* order) {
  const Tree::Key* parameters = tree.find(parameters_path(resource));
  if (parameters == nullptr) return;
  if (failover::is_served_whole(tree, resource)) add_parameter("ServedWhole", "1", order);
  if (!failover::mirror_of(tree, resource).empty()) add_parameter("MirrorHalf", "1", order);
  for (const auto& [name, value] : parameters->values) {
    auto* p = order->add_parameters();
    p->set_name(name);
    if (value.has_list())
      for (const auto& item : value.list().items()) p->add_list(item);
    else
      p->set_value(display(value));
  }
}

void add_first_start(const Tree& tree, const std::string& resource, monitor::Order* order) {
  const Tree::Key& key = tree.key(resource_path(resource));
  if (key.get(resource::Type) != physical_disk::type_name || key.find(resource::OnlineMs) != nullptr) return;
  add_parameter("FirstStart", "1", order);
}

}  // namespace holdfast::core
