// Converts a database value to a property of the API.
#pragma once

#include <string>
#include <string_view>

#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

inline void add_api_property(std::string_view name, const Value& value,
                             google::protobuf::RepeatedPtrField<api::Property>* out) {
  auto* property = out->Add();
  property->set_name(std::string(name));
  property->set_is_list(value.has_list());
  if (value.has_list())
    *property->mutable_list() = value.list().items();
  else
    property->set_value(display(value));
}

}  // namespace holdfast::core
