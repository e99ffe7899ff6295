#include "ops/input/document.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text/nesting.h"
#include "base/text/saved_text.h"
#include "config/toml.h"
#include "model/properties/secret_text.h"

namespace holdfast::ops {
namespace {

std::string shown_value(std::string_view name, std::string_view value) {
  return core::is_secret_name(name) ? "***" : excerpt(core::without_secrets_in(value));
}

using ValueKind = DocumentValue::Kind;

// The JSON parser reports no positions, so this iterator counts the lines that the parser has read.
struct LineCounter {
  // NOLINTBEGIN(readability-identifier-naming): the standard library's names
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;
  // NOLINTEND(readability-identifier-naming)

  const char* at = nullptr;
  size_t* line = nullptr;  // of the last character read
  bool after_newline = false;

  reference operator*() const { return *at; }
  LineCounter& operator++() {
    if (after_newline) ++*line;
    after_newline = *at++ == '\n';
    return *this;
  }
  bool operator==(const LineCounter& other) const { return at == other.at; }
};

class JsonReader : public nlohmann::json::json_sax_t {
 public:
  explicit JsonReader(std::string file) : file_(std::move(file)) {}

  Result<DocumentValue> read(std::string_view text) {
    if (!nlohmann::json::sax_parse(LineCounter{std::to_address(text.begin()), &line_},
                                   LineCounter{std::to_address(text.end())}, this))
      return fail(error_);
    return std::move(root_);
  }

  bool null() override { return add(ValueKind::other, "null"); }
  bool boolean(bool value) override { return add(ValueKind::boolean, value ? "true" : "false"); }
  bool number_integer(int64_t value) override {
    return add(value < 0 ? ValueKind::other : ValueKind::number, std::to_string(value));
  }
  bool number_unsigned(uint64_t value) override { return add(ValueKind::number, std::to_string(value)); }
  bool number_float(double /*value*/, const std::string& spelling) override {
    return add(ValueKind::other, spelling);
  }
  bool string(std::string& value) override { return add(ValueKind::text, value); }
  bool binary(binary_t& /*value*/) override { return add(ValueKind::other, "binary data"); }
  bool start_object(size_t /*size*/) override { return add(ValueKind::table, {}); }
  bool start_array(size_t /*size*/) override { return add(ValueKind::list, {}); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }

  bool key(std::string& name) override {
    name_ = name;
    const auto [first, is_new] = open_.back().lines.emplace(name, line_);
    if (is_new) return true;
    std::string path;
    for (const auto& above : open_) append_item(path, ".", above.value.name);
    append_item(path, ".", name);
    error_ = {ErrorCode::invalid_argument, 0,
              fmt::format("Cannot read {}: line {} repeats the key '{}' of line {}", file_, line_,
                          excerpt(path), first->second),
              "Merge the two entries"};
    return false;
  }

  bool parse_error(size_t /*position*/, const std::string& token,
                   const nlohmann::json::exception& error) override {
    constexpr int number_overflow = 406;
    // "[json.exception…] parse error at line 1, column 9: syntax error while parsing value - unexpected …"
    const std::string_view said = error.what();
    const size_t detail = said.find(" - ");
    std::string problem = detail == std::string_view::npos ? "" : std::string(said.substr(detail + 3));
    // An item of a list has the name of the list.
    const std::string shown =
        shown_value(name_.empty() && !open_.empty() ? open_.back().value.name : name_, token);
    if (const size_t at = problem.find(token); at != std::string::npos)
      problem.replace(at, token.size(), shown);
    if (error.id == number_overflow)
      problem = fmt::format("expected a whole number of at most 19 digits, found {}", shown);
    error_ = error_at(file_, line_, with_reason("invalid JSON", problem));
    return false;
  }

 private:
  struct Open {
    DocumentValue value;
    std::map<std::string, size_t> lines;  // of the names in a table
  };

  bool add(ValueKind kind, std::string text) {
    DocumentValue value{kind, line_, std::exchange(name_, {}), std::move(text), {}};
    if (kind == ValueKind::table || kind == ValueKind::list)
      open_.push_back({std::move(value), {}});
    else
      attach(std::move(value));
    return true;
  }
  bool close() {
    DocumentValue value = std::move(open_.back().value);
    open_.pop_back();
    attach(std::move(value));
    return true;
  }
  void attach(DocumentValue value) {
    (open_.empty() ? root_ : open_.back().value.children.emplace_back()) = std::move(value);
  }

  const std::string file_;
  size_t line_ = 1;
  std::string name_;  // of the next value
  std::vector<Open> open_;
  DocumentValue root_;
  Error error_;
};

// NOLINTNEXTLINE(misc-no-recursion): parse_toml() limits the depth
DocumentValue from_toml(const toml::node& node, std::string_view name) {
  DocumentValue value{ValueKind::other, node.source().begin.line, std::string(name), {}, {}};
  if (const auto* table = node.as_table()) {
    value.kind = ValueKind::table;
    value.children.reserve(table->size());
    for (const auto& [key, member] : *table) value.children.push_back(from_toml(member, key.str()));
  } else if (const auto* array = node.as_array()) {
    value.kind = ValueKind::list;
    value.children.reserve(array->size());
    for (const auto& item : *array) value.children.push_back(from_toml(item, {}));
  } else if (const auto* text = node.as_string()) {
    value.kind = ValueKind::text;
    value.text = text->get();
  } else if (const auto* number = node.as_integer()) {
    value.kind = number->get() < 0 ? ValueKind::other : ValueKind::number;
    value.text = std::to_string(number->get());
  } else {
    value.kind = node.is_boolean() ? ValueKind::boolean : ValueKind::other;
    value.text = toml_spelling(node);
  }
  return value;
}

}  // namespace

const DocumentValue* DocumentValue::find(std::string_view member) const {
  const auto it = std::ranges::find_if(children, [&](const auto& child) { return child.name == member; });
  return it == children.end() ? nullptr : &*it;
}

std::string DocumentValue::found() const {
  if (kind == Kind::table) return "a table";
  if (kind == Kind::list) return "a list";
  return kind == Kind::text ? "\"" + shown_value(name, text) + "\"" : shown_value(name, text);
}

Result<DocumentValue> parse_json_document(std::string_view text, const std::string& file) {
  RETURN_IF_ERROR(check_nesting(text, file));
  return JsonReader(file).read(text);
}

Result<DocumentValue> parse_document(std::string_view text, const std::string& file) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first != std::string_view::npos && text[first] == '{') return parse_json_document(text, file);
  HOLDFAST_TRY(const toml::table table, parse_toml(text, file));
  return from_toml(table, {});
}

}  // namespace holdfast::ops
