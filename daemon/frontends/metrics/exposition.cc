#include "frontends/metrics/exposition.h"

#include <array>
#include <charconv>
#include <utility>

namespace holdfast::metrics {
namespace {

// The shortest text that reads back as the same number.
std::string text_of(double value) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr};
}

void append_quoted(std::string_view value, std::string& out) {
  out += '"';
  for (const char c : value) {
    if (c == '"' || c == '\\' || c == '\n') out += '\\';
    out += c == '\n' ? 'n' : c;
  }
  out += '"';
}

}  // namespace

void Exposition::add_state(Labels labels, std::initializer_list<const char*> states, std::string_view now) {
  for (const char* state : states) line("", labels, {{"state", state}}, now == state ? 1 : 0);
}

void Exposition::add_histogram(Labels labels, std::span<const double> bounds,
                               std::span<const uint64_t> within, uint64_t count, double sum) {
  for (size_t i = 0; i < bounds.size(); ++i)
    line("_bucket", labels, {{"le", text_of(bounds[i])}}, static_cast<double>(within[i]));
  line("_bucket", labels, {{"le", "+Inf"}}, static_cast<double>(count));
  line("_sum", labels, {}, sum);
  line("_count", labels, {}, static_cast<double>(count));
}

Exposition& Exposition::begin(const char* name, const char* help, const char* type) {
  family_ = name;
  text_.append("# HELP ").append(name).append(" ").append(help);
  text_.append("\n# TYPE ").append(name).append(" ").append(type) += '\n';
  return *this;
}

void Exposition::line(std::string_view suffix, Labels labels, Labels more, double value) {
  text_.append(family_).append(suffix);
  char before = '{';
  for (const Labels part : {labels, more})
    for (const Label& label : part) {
      text_ += std::exchange(before, ',');
      text_.append(label.name) += '=';
      append_quoted(label.value, text_);
    }
  if (before == ',') text_ += '}';
  text_.append(" ").append(text_of(value)) += '\n';
}

}  // namespace holdfast::metrics
