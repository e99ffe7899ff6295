// Writes the Prometheus text format 0.0.4. It avoids streams, which would take a third of the time of a large
// scrape.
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

  // Starts a metric family. `help` must contain no backslash or line break.
  Exposition& gauge(const char* name, const char* help) { return begin(name, help, "gauge"); }
  Exposition& counter(const char* name, const char* help) { return begin(name, help, "counter"); }
  Exposition& histogram(const char* name, const char* help) { return begin(name, help, "histogram"); }

  void add(Labels labels, double value) { line("", labels, {}, value); }
  // Adds one sample for each possible state.
  void add_state(Labels labels, std::initializer_list<const char*> states, std::string_view now);
  // `within[i]` is the number of observations up to `bounds[i]`.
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
