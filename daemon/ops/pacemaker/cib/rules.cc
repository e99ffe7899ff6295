#include "ops/pacemaker/cib/rules.h"

#include <regex.h>

#include <algorithm>
#include <cstdlib>

namespace holdfast::pacemaker {
namespace {

template <typename T>
int three_way(const T& a, const T& b) {
  return static_cast<int>(b < a) - static_cast<int>(a < b);
}

std::vector<uint64_t> version_parts(const std::string& text) {
  std::vector<uint64_t> parts;
  for (const auto& part : split(text, '.')) parts.push_back(to_number<uint64_t>(part).value_or(0));
  while (!parts.empty() && parts.back() == 0) parts.pop_back();
  return parts;
}

std::optional<double> to_decimal(const std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  return end == text.c_str() ? std::nullopt : std::optional(number);
}

int compare_values(const std::string& a, const std::string& b, const std::string& type) {
  if (type == "version") return three_way(version_parts(a), version_parts(b));
  if (type == "number" || type == "integer")
    if (const auto x = to_decimal(a), y = to_decimal(b); x && y) return three_way(*x, *y);
  return three_way(to_lower_ascii(a), to_lower_ascii(b));
}

Result<bool> expression_matches(Cib& cib, const Element& expression, const AttributeLookup& lookup) {
  const std::string& source = expression.get("value-source");
  if (!source.empty() && source != "literal")
    return fail(ErrorCode::unsupported, "The rule compares a node attribute with a value of the resource.");
  HOLDFAST_TRY(const auto value, lookup(expression.get("attribute")));
  cib.spend(0, (value ? value->size() : 0) + expression.get("value").size());
  const std::string& operation = expression.get("operation");
  if (operation == "defined" || operation == "not_defined")
    return value.has_value() == (operation == "defined");
  if (!value) return operation == "ne";

  const bool tests_equality = operation == "eq" || operation == "ne";
  const std::string& type = expression.get("type");
  const int order =
      compare_values(*value, expression.get("value"), type.empty() && !tests_equality ? "number" : type);
  if (tests_equality) return (order == 0) == (operation == "eq");
  return order == 0 ? operation.ends_with('e') : operation.starts_with(order < 0 ? 'l' : 'g');
}

// NOLINTNEXTLINE(misc-no-recursion): `depth` limits the recursion, also for a rule that refers to itself
Result<bool> rule_matches(Cib& cib, const Element& rule, const AttributeLookup& lookup, size_t depth) {
  constexpr size_t depth_max = 32;
  if (depth > depth_max || rule.name != "rule" || !cib.spend(1 + rule.children.size()))
    return fail(ErrorCode::unsupported, "The rule refers to itself or to a missing rule.");
  const bool any = rule.get("boolean-op") == "or";
  bool result = !any;
  for (const Element& child : rule.children) {
    if (child.name != "rule" && child.name != "expression")
      return fail(ErrorCode::unsupported,
                  "The rule depends on the time. Holdfast has only failback windows.");
    HOLDFAST_TRY(const bool matches, child.name == "rule"
                                         ? rule_matches(cib, cib.resolve(child), lookup, depth + 1)
                                         : expression_matches(cib, child, lookup));
    result = any ? result || matches : result && matches;
  }
  return result;
}

// regcomp() copies a subexpression for each '+' and '{', and a back-reference needs a search.
bool is_cheap_pattern(const std::string& pattern) {
  constexpr size_t bytes_max = 128;
  constexpr ptrdiff_t repeats_max = 4;
  for (size_t i = 0; i + 1 < pattern.size(); ++i)
    if (pattern[i] == '\\' && is_alphanumeric(pattern.substr(i + 1, 1), "<>`'")) return false;
  return pattern.size() <= bytes_max && pattern.find('{') == std::string::npos &&
         std::ranges::count_if(pattern, [](char c) { return c == '+' || c == '*' || c == '?'; }) <=
             repeats_max;
}

}  // namespace

Result<std::optional<int>> score_of_rule(Cib& cib, const Element& rule, const AttributeLookup& lookup) {
  HOLDFAST_TRY(const bool matches, rule_matches(cib, rule, lookup, 0));
  if (!matches) return std::nullopt;
  const std::string& attribute = rule.get("score-attribute");
  if (attribute.empty()) return parse_score(rule.get("score"));
  HOLDFAST_TRY(const auto value, lookup(attribute));
  return value ? parse_score(*value) : -infinity;
}

Result<std::vector<std::string>> ids_matching(Cib& cib, const std::string& pattern,
                                              const std::vector<std::string>& ids) {
  constexpr size_t compile_steps = 1000;
  const bool inverted = pattern.starts_with('!');
  regex_t compiled{};
  if (!is_cheap_pattern(pattern) || !cib.spend(compile_steps) ||
      regcomp(&compiled, pattern.c_str() + (inverted ? 1 : 0), REG_EXTENDED | REG_NOSUB) != 0)
    return fail(ErrorCode::unsupported, "The pattern is invalid or too complex.");
  std::vector<std::string> matches;
  for (const auto& id : ids) {
    if (!cib.spend(1 + id.size() / 4, id.size() * id.size())) break;
    if ((regexec(&compiled, id.c_str(), 0, nullptr, 0) == 0) != inverted) matches.push_back(id);
  }
  regfree(&compiled);
  return matches;
}

}  // namespace holdfast::pacemaker
