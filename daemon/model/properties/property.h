// The one table of all properties: what may be set on the cluster, a node, a group, a resource, and the
// private parameters of the resource types of this release. It drives validation, defaults, status and
// docs/reference/properties.md.
//
// A classic property that nothing acts on is in the table as `left_out`: setting it is refused with the
// reason instead of accepted in silence. Values live in the tree under the classic names
// (docs/internals/formats/database.md); absent means default.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::core {

enum class Scope : uint8_t { cluster, node, group, resource, resource_type, parameter };
enum class PropertyType : uint8_t { text, number, boolean, list };
// An `open` property can be set. A `by_command` property is read-only or has its own command. A `left_out`
// property exists only in Windows clusters: setting it fails with a reason, instead of having no effect.
enum class PropertyAccess : uint8_t { open, by_command, left_out };

// Whether a parameter identifies the object that its resource manages, and where that object is unique.
enum class Uniqueness : uint8_t {
  none,
  advisory,  // a second resource for the object causes a warning
  node,      // each node has its own object of that name
  cluster,
};

// Decides which spellings of an identifying parameter name the same object.
enum class NameForm : uint8_t { ignore_case, exact, address, path, service };

struct TypeTraits {
  bool disk_fenced = false;  // a reservation stops its writes, so a new owner need not wait for a lease
  bool fenced_by_provider = false;  // the same, if it depends on a disk-fenced resource
  bool verifies_disks = false;      // receives the values of all disks below it, not only of its dependencies
  bool starts_first = false;        // mostly waits while it starts, so it goes ahead in the start queue
  bool needs_stop_command = false;  // killing its processes may not stop it
  bool provides_no_files = false;   // files that are missing on a standby cannot come from it
  bool is_address = false;          // only leads clients to the other resources, and serves nothing itself
  bool precedes_address = false;    // clients get errors if they reach the node while it is offline
  // It cannot start without a dependency of one of these types, separated by commas, or the property
  // `unless`.
  std::string_view needs = {}, unless = {};
};
// A type from outside this project has no traits.
TypeTraits traits_of(std::string_view type);

struct Property {
  Scope scope = Scope::cluster;
  std::string_view type;  // resource type, of parameters only
  std::string_view name;
  PropertyType kind = PropertyType::text;
  PropertyAccess access = PropertyAccess::open;
  bool live = true;         // takes effect at once; otherwise when the object next comes online
  bool required = false;    // parameters: must be given when the resource is created
  bool has_default = true;  // false: absent means "none"
  bool secret = false;      // only administrators see it
  uint32_t since = 0;       // the minimum functional level of the cluster
  Uniqueness uniqueness = Uniqueness::none;
  NameForm form = NameForm::ignore_case;
  uint64_t default_number = 0;
  std::string_view default_text;
  uint64_t min = 0;
  uint64_t max = UINT32_MAX;
  std::string_view unit;
  std::string_view labels;   // "0=Prevent,1=Allow": names of numbers, accepted and shown
  std::string_view command;  // by_command: the command, or empty if read-only; left_out: the reason
  std::string_view help;     // one line

  // Builders, so that a row of the table reads as a sentence.
  template <typename T>
  constexpr Property with(T Property::*member, T value) const {
    auto p = *this;
    p.*member = value;
    return p;
  }
  constexpr Property range(uint64_t low, uint64_t high) const {
    return with(&Property::min, low).with(&Property::max, high);
  }
  constexpr Property in(std::string_view u) const { return with(&Property::unit, u); }
  constexpr Property named(std::string_view l) const { return with(&Property::labels, l); }
  constexpr Property none() const { return with(&Property::has_default, false); }
  constexpr Property next_online() const { return with(&Property::live, false); }
  constexpr Property at_once() const { return with(&Property::live, true); }
  constexpr Property must() const { return with(&Property::required, true); }
  constexpr Property hidden() const { return with(&Property::secret, true); }
  constexpr Property from_level(uint32_t level) const { return with(&Property::since, level); }
  constexpr Property by(std::string_view c) const {
    return with(&Property::access, PropertyAccess::by_command).with(&Property::command, c);
  }
  constexpr Property left_out(std::string_view why) const {
    return by(why).with(&Property::access, PropertyAccess::left_out);
  }
  constexpr Property identifies(Uniqueness where, NameForm as = NameForm::ignore_case) const {
    return with(&Property::uniqueness, where).with(&Property::form, as);
  }
};

// The whole table, ordered by scope and type.
std::span<const Property> all_properties();
// The resource types whose parameters are in the table.
std::vector<std::string_view> builtin_types();
bool is_builtin_type(std::string_view type);
// "group", and for parameters "parameter".
std::string_view to_string(Scope scope);

// Returns null for an unknown name. Scope::resource includes the parameters of `type`, and the scope of the
// result shows where the value is stored.
const Property* find_property(Scope scope, std::string_view type, std::string_view name);
// Returns the property name that is most similar to `name`, or an empty string if none is close.
std::string_view nearest_property(Scope scope, std::string_view type, std::string_view name);
// Like nearest_property(), for any list of names.
std::string_view nearest_name(std::string_view name, std::span<const std::string_view> known);

// Splits a list such as "n1, n2", and trims blanks around the items.
std::vector<std::string> split_list(std::string_view text);

// The text or list that a client sent.
struct PropertyInput {
  std::string text;
  std::vector<std::string> list;
  bool is_list = false;
};

// Returns the typed value to store. A Value without a kind means that the value must be removed. Parameters
// are stored as text or lists, as plug-ins receive them, and an unknown type accepts any parameter. Fails
// with `not_found` for an unknown name, `unsupported` for left_out, `permission` for by_command, and
// `invalid_argument` for a wrong type or range.
Result<Value> parse_property(Scope scope, std::string_view type, std::string_view name,
                             const PropertyInput& input);
// Like parse_property(), but ignores PropertyAccess, so that a command can set a `by_command` property.
Result<Value> parse_value(const Property& property, const PropertyInput& input);

// Formats a value for users: "2 RestartNotify", "1000 ms", "none".
std::string display_property(const Property& property, const Value& value);
// Returns the default in a form that parse_property() accepts.
Value default_value(const Property& property);

std::string_view to_string(PropertyType kind);  // "number"
// Returns one row of a Markdown table, with '|' escaped in the cells.
std::string properties_markdown();

}  // namespace holdfast::core
