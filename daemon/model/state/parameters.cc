#include "model/state/parameters.h"

#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

void add_parameters(const Tree& tree, const std::string& resource, monitor::Order* order) {
  const Tree::Key* parameters = tree.find(parameters_path(resource));
  if (parameters == nullptr) return;
  const auto add_flag = [&](const char* name) {
    auto* flag = order->add_parameters();
    flag->set_name(name);
    flag->set_value("1");
  };
  if (failover::is_served_whole(tree, resource)) add_flag("ServedWhole");
  if (!failover::mirror_of(tree, resource).empty()) add_flag("MirrorHalf");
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
  auto* first = order->add_parameters();
  first->set_name("FirstStart");
  first->set_value("1");
}

}  // namespace holdfast::core
