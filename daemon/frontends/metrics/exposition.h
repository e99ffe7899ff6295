// Prometheus' text format, version 0.0.4. The serializer of prometheus-cpp writes through streams, which was
// a third of a scrape of a thousand groups.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::metrics {

class Exposition {
 public:
  struct Label {
    std::string_view name, value;
  };
  using Labels = std::initializer_list<Label>;

  // The family that lines are added to from now on. `help` has neither a backslash nor a line break.
  Exposition& gauge(const char* name, const char* help) { return begin(name, help, "gauge"); }
  Exposition& counter(const char* name, const char* help) { return begin(name, help, "counter"); }
  Exposition& histogram(const char* name, const char* help) { return begin(name, help, "histogram"); }

  void add(Labels labels, double value) { line("", labels, {}, value); }
  // A line for each state, so that a rule can compare.
  void add_state(Labels labels, std::initializer_list<const char*> states, std::string_view now);
  // `within[i]` of the `count` were at most `bounds[i]`.
  void add_histogram(Labels labels, std::span<const double> bounds, std::span<const uint64_t> within,
                     uint64_t count, double sum);
  std::string take() { return std::move(text_); }

 private:
  Exposition& begin(const char* name, const char* help, const char* type);
  void line(std::string_view suffix, Labels labels, Labels more, double value);

  std::string_view family_;
  std::string text_;
};

}  // namespace holdfast::metrics
