// The parameters and surroundings of a call, typed, with errors that name the parameter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "holdfast/resource.h"

namespace holdfast::sdk {

class Context {
 public:
  explicit Context(const holdfast_context* context) : c_(*context) {}

  std::string resource() const { return c_.resource; }
  uint64_t generation() const { return c_.generation; }
  uint64_t reservation_key() const { return c_.reservation_key; }
  uint64_t victim_key() const { return c_.victim_key; }
  uint64_t gate_token() const { return c_.size > offsetof(holdfast_context, gate_token) ? c_.gate_token : 0; }
  bool handed_over() const {
    return c_.size > offsetof(holdfast_context, handed_over) && c_.handed_over != 0;
  }
  std::string cluster_id() const { return c_.cluster_id; }
  std::string node_name() const { return c_.node_name; }

  std::string text(const char* name, const std::string& otherwise = {}) const;
  Result<std::string> required(const char* name) const;
  // A whole number within [min, max].
  Result<int64_t> number(const char* name, int64_t otherwise, int64_t min, int64_t max) const;
  Result<Duration> milliseconds(const char* name, int64_t otherwise_ms, int64_t min_ms, int64_t max_ms) const;
  // "0"/"1"/"true"/"false"/"yes"/"no".
  Result<bool> boolean(const char* name, bool otherwise) const;
  // A list; a plain value is a list of one.
  std::vector<std::string> list(const char* name) const;
  // What a provider published; with a type only from providers of that type.
  std::optional<std::string> provided(const char* name, const char* type = nullptr) const;
  // The same of every provider.
  std::vector<std::string> all_provided(const char* name, const char* type) const;
  // Returns the names of the providers of this type that have published a value.
  std::vector<std::string> providers(const char* type) const;
  // Returns the value that one provider has published, or an empty string.
  std::string provided_by(const std::string& provider, const char* name) const;
  // In a preflight: what this resource publishes where it is online; empty when it does not.
  std::string of_owner(const char* name) const;
  // The value that this resource published as "Chosen" when it was last online, on any node.
  std::string chosen() const { return of_owner("Chosen"); }

 private:
  const holdfast_parameter* find(const char* name) const;
  const holdfast_context& c_;
};

}  // namespace holdfast::sdk
