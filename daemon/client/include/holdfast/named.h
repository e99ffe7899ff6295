// Finds an object of the API by its name.
#pragma once

#include <algorithm>
#include <string>

namespace holdfast::client {

// `all` is a repeated field, such as status.groups(). Returns null if no object has that name.
template <typename Objects>
const typename Objects::value_type* find_named(const Objects& all, const std::string& name) {
  const auto it = std::find_if(all.begin(), all.end(), [&](const auto& one) { return one.name() == name; });
  return it == all.end() ? nullptr : &*it;
}

}  // namespace holdfast::client
