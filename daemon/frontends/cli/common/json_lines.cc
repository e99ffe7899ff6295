#include "frontends/cli/common/json_lines.h"

#include <iterator>
#include <nlohmann/json.hpp>
#include <set>
#include <vector>

namespace holdfast::cli {
namespace {

// The parser reports no positions, so this iterator counts the lines that it reads.
struct Counting {
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  const char* at;
  size_t* line;

  reference operator*() const { return *at; }
  Counting& operator++() {
    if (*at++ == '\n' && line != nullptr) ++*line;
    return *this;
  }
  Counting operator++(int) {
    Counting before = *this;
    ++*this;
    return before;
  }
  bool operator==(const Counting& other) const { return at == other.at; }
  bool operator!=(const Counting& other) const { return at != other.at; }
};

}  // namespace

template <typename Kind>
Result<Kind> parse_json(const std::string& text, const std::string& file, Lines* lines) {
  std::vector<std::set<std::string>> names;  // of each open object
  Status unique;
  size_t line = 1;
  std::vector<std::string> path;
  const auto note = [&](int depth, typename Kind::parse_event_t event, Kind& parsed) {
    if (event == Kind::parse_event_t::object_start) names.emplace_back();
    if (event == Kind::parse_event_t::object_end) names.pop_back();
    if (event != Kind::parse_event_t::key) return true;
    path.resize(static_cast<size_t>(depth) - 1);
    path.push_back(parsed.template get<std::string>());
    std::string whole = join(path, ".");
    if (!names.back().insert(path.back()).second && unique)
      unique = fail(ErrorCode::invalid_argument,
                    fmt::format("Cannot read {}: line {} repeats the key '{}' of line {}", file, line, whole,
                                (*lines)[whole]),
                    0, "Merge the two entries");
    (*lines)[whole] = line;
    return true;
  };
  Kind json =
      Kind::parse(Counting{text.data(), &line}, Counting{text.data() + text.size(), nullptr}, note, false);
  RETURN_IF_ERROR(unique);
  return json;
}

template Result<Json> parse_json(const std::string&, const std::string&, Lines*);
template Result<nlohmann::json> parse_json(const std::string&, const std::string&, Lines*);

}  // namespace holdfast::cli
