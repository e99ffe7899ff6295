#include "ops/pacemaker/cib/cib.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/text/saved_text.h"

namespace holdfast::pacemaker {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): parse_xml() limits the depth
Status check_ids(const Element& parent, const std::string& file, std::set<std::string_view>* seen) {
  constexpr auto containers = std::to_array<std::string_view>({"group", "clone", "master", "bundle"});
  for (const Element& element : parent.children) {
    const bool is_container = is_in(element.name, containers);
    if (!is_container && element.name != "primitive" && is_in(parent.name, containers)) continue;
    const char* hint = "Check the file with: crm_verify --xml-file FILE";
    if (element.id().empty())
      return fail(error_at(file, element.line, fmt::format("<{}> has no id", excerpt(element.name)), hint));
    if (!seen->insert(element.id()).second)
      return fail(error_at(file, element.line,
                           fmt::format("the id '{}' is used twice", excerpt(element.id())), hint));
    if (is_container) RETURN_IF_ERROR(check_ids(element, file, seen));
  }
  return {};
}

}  // namespace

std::string modern_name(std::string name) {
  std::ranges::replace(name, '_', '-');
  return name;
}

Cib::Cib(const Element& root)
    : root_(root), configuration_(root.name == "configuration" ? root : root.child("configuration")) {
  add_to_index(configuration_);
}

// NOLINTNEXTLINE(misc-no-recursion): parse_xml() limits the depth
void Cib::add_to_index(const Element& parent) {
  for (const Element& element : parent.children) {
    if (!element.id().empty()) index_.try_emplace({element.name, element.id()}, &element);
    add_to_index(element);
  }
}

Status Cib::check(const std::string& file) const {
  if (configuration_.name.empty() || (root_.name != "cib" && &root_ != &configuration_))
    return fail(
        error_at(file, root_.line,
                 fmt::format("expected <cib> with a <configuration>, found <{}>", excerpt(root_.name)),
                 "Save the whole CIB with: cibadmin --query >cib.xml"));
  const std::string& schema = root_.get("validate-with");
  if (schema.ends_with("-0.6") || schema == "transitional")
    return fail(error_at(file, root_.line, fmt::format("the schema {} is too old", excerpt(schema)),
                         "Convert the CIB with: cibadmin --upgrade --force"));
  std::set<std::string_view> seen;
  for (const char* name : {"resources", "constraints", "tags"})
    RETURN_IF_ERROR(check_ids(section(name), file, &seen));
  return {};
}

const Element* Cib::find(const std::string& name, const std::string& id) {
  if (!spend(1, id.size())) return nullptr;
  const auto found = index_.find({name, id});
  return found == index_.end() ? nullptr : found->second;
}

const Element& Cib::resolve(const Element& element) {
  static const Element missing;
  const std::string& reference = element.get("id-ref");
  if (reference.empty()) return element;
  const Element* target = find(element.name, reference);
  return target == nullptr ? missing : *target;
}

bool Cib::add_values(const Element& parent, std::string_view kind, Values* values) {
  if (!spend(parent.children.size())) return true;
  std::vector<std::pair<int, const Element*>> sets;
  for (const Element& child : parent.children) {
    if (child.name != kind) continue;
    const Element& set = resolve(child);
    if (!spend(set.children.size(), set.get("score").size())) return true;
    sets.emplace_back(set.id() == "cib-bootstrap-options" ? infinity + 1 : parse_score(set.get("score")),
                      &set);
  }
  std::ranges::stable_sort(sets, [](const auto& a, const auto& b) { return a.first > b.first; });
  bool complete = true;
  for (const auto& [score, set] : sets) {
    if (!set->child("rule").name.empty()) {
      complete = false;
      continue;
    }
    for (const Element& child : set->children) {
      const Element& pair = resolve(child);
      // A reference may give the value another name.
      const std::string& name = child.get("name").empty() ? pair.get("name") : child.get("name");
      const std::string& value = pair.get("value");
      if (name.empty() || value == "#default" || !spend(1, name.size() + value.size())) continue;
      values->try_emplace(kind == "instance_attributes" ? name : modern_name(name), value);
    }
  }
  return complete;
}

void Cib::inherit(const Values& defaults, Values* values) {
  for (const auto& [name, value] : defaults) {
    if (!spend(1, name.size() + value.size())) return;
    values->try_emplace(name, value);
  }
}

std::vector<Node> Cib::read_nodes() {
  std::vector<Node> nodes;
  std::set<std::string_view> seen;
  for (const Element& element : section("nodes").children) {
    const std::string& name = element.get("uname");
    if (name.empty() || element.get("type") == "remote" || element.get("type") == "ping" ||
        !seen.insert(name).second)
      continue;
    nodes.push_back({name, element.id(), {}});
    add_values(element, "instance_attributes", &nodes.back().attributes);
  }
  return nodes;
}

bool Cib::spend(size_t steps, size_t bytes) {
  constexpr size_t bytes_per_step = 32;
  steps_ += steps + bytes / bytes_per_step;
  return !is_exhausted();
}

}  // namespace holdfast::pacemaker
