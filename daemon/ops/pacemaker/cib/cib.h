// Reads the parts of a CIB that all sections share: references, sets of values and nodes. Accepts the
// spellings of the schemas 1.0 to 4.x.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "ops/pacemaker/cib/values.h"
#include "ops/pacemaker/cib/xml.h"

namespace holdfast::pacemaker {

struct Node {
  std::string name, id;
  Values attributes;
};

// Returns a name of a meta-attribute or cluster option in its current spelling, with '-' for '_'.
std::string modern_name(std::string name);

class Cib {
 public:
  // `root` must outlive this object.
  explicit Cib(const Element& root);

  // Fails if the document is not a CIB, or if a resource or constraint has no unique id.
  Status check(const std::string& file) const;

  // Returns a child of <configuration>, or an empty element.
  const Element& section(std::string_view name) const { return configuration_.child(name); }
  // Returns the element with this name and id, or null.
  const Element* find(const std::string& name, const std::string& id);
  // Follows an id-ref. Returns an empty element if the target is missing.
  const Element& resolve(const Element& element);

  // Adds the values of the sets named `kind` in `parent`, by score and then by position. A value that is
  // already in `values` wins. Skips the sets that depend on a rule, and returns false if there are any.
  bool add_values(const Element& parent, std::string_view kind, Values* values);
  // Adds the values that `values` lacks.
  void inherit(const Values& defaults, Values* values);

  // Returns the cluster nodes, without remote nodes.
  std::vector<Node> read_nodes();

  // References, templates, tags, sets and patterns multiply the work that a small file causes. Each expansion
  // calls this first, and does nothing if the result is false. The import then fails.
  bool spend(size_t steps, size_t bytes = 0);
  bool is_exhausted() const { return steps_ > steps_max; }
  static constexpr size_t steps_max = 2'000'000;

 private:
  void add_to_index(const Element& parent);

  const Element& root_;
  const Element& configuration_;
  std::map<std::pair<std::string_view, std::string_view>, const Element*> index_;  // by name and id
  size_t steps_ = 0;
};

}  // namespace holdfast::pacemaker
