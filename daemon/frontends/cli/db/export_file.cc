#include "frontends/cli/db/export_file.h"

#include "base/text/saved_text.h"
#include "ops/input/document.h"

namespace holdfast::cli {
namespace {

using ops::DocumentValue;

// More than any database, including those of earlier releases. A short file can imply many parent keys.
constexpr size_t export_bytes_max = size_t{16} << 20;

class ExportReader {
 public:
  explicit ExportReader(std::string file) : file_(std::move(file)) {}

  Status add(const DocumentValue& key, DatabaseExport* to) const {
    if (key.kind != Kind::table)
      return refuse(key, fmt::format("key '{}'", excerpt(key.name)), "an object of values");
    RETURN_IF_ERROR(commit(core::Edit().create(key.name), key, &to->tree));
    for (const auto& member : key.children) {
      HOLDFAST_TRY(auto value, value_of(member, key.name));
      RETURN_IF_ERROR(commit(core::Edit().set(key.name, member.name, std::move(value)), member, &to->tree));
    }
    to->listed.insert(key.name);
    return {};
  }

 private:
  using Kind = DocumentValue::Kind;

  std::unexpected<Error> refuse(const DocumentValue& at, const std::string& what,
                                const char* expected) const {
    return fail(
        error_at(file_, at.line, fmt::format("{}: expected {}, found {}", what, expected, at.found())));
  }

  Status commit(const core::Edit& edit, const DocumentValue& at, core::Tree* tree) const {
    if (at.name.size() > core::TreeLimits::path_bytes_max)
      return fail(error_at(
          file_, at.line,
          fmt::format("'{}' has {} bytes, but the limit is {} for a key and {} for a name", excerpt(at.name),
                      at.name.size(), core::TreeLimits::path_bytes_max, core::TreeLimits::name_bytes_max)));
    // An empty tree checks only the change itself. holdfastd decides whether the database has room.
    if (const Status valid = core::Tree().check(edit.done()); !valid)
      return fail(error_at(file_, at.line, valid.error().message, valid.error().hint));
    tree->apply(edit.done(), Sequence{}, core::Tree::NoticeDetail::nothing);
    if (tree->bytes() <= export_bytes_max) return {};
    return fail(
        error_at(file_, at.line,
                 fmt::format("the keys and values exceed the limit of {} MiB. Remove some keys from the file",
                             export_bytes_max >> 20)));
  }

  Result<tree::Value> value_of(const DocumentValue& from, const std::string& key) const {
    const auto wrong = [&](const DocumentValue& at, const char* expected) {
      return refuse(at, fmt::format("'{}' of '{}'", excerpt(from.name), key), expected);
    };
    if (from.kind == Kind::text) return core::text_value(from.text);
    if (const auto number = to_number<uint64_t>(from.text); number && from.kind == Kind::number)
      return core::number_value(*number);
    if (from.kind == Kind::list) {
      tree::Value list = core::list_value({});
      for (const auto& item : from.children) {
        if (item.kind != Kind::text) return wrong(item, "a string in the list");
        list.mutable_list()->add_items(item.text);
      }
      return list;
    }
    const DocumentValue* digits = from.children.size() == 1 ? from.find("binary") : nullptr;
    if (digits == nullptr)
      return wrong(from, R"(a string, a whole number from 0, a list of strings or {"binary": "HEX"})");
    tree::Value binary;
    std::string& bytes = *binary.mutable_binary();
    for (size_t i = 0; i + 1 < digits->text.size(); i += 2)
      if (const auto byte = to_number<uint8_t>(std::string_view(digits->text).substr(i, 2), 16))
        bytes += static_cast<char>(*byte);
    if (digits->kind != Kind::text || 2 * bytes.size() != digits->text.size())
      return wrong(*digits, "a string with two hexadecimal digits for each byte");
    return binary;
  }

  const std::string file_;
};

}  // namespace

bool DatabaseExport::covers(std::string_view path) const {
  while (!listed.contains(path)) {
    const size_t slash = path.rfind('/');
    if (slash == std::string_view::npos) return false;
    path = path.substr(0, slash);
  }
  return true;
}

std::string DatabaseExport::common_root() const {
  std::string root = listed.empty() ? "" : *listed.begin();
  for (const auto& path : listed)
    while (!core::at_or_below(path, root)) root = core::parent_path(root);
  return root;
}

Result<DatabaseExport> parse_export(std::string_view text, const std::string& file) {
  const bool blank = text.find_first_not_of(" \t\n") == std::string_view::npos;
  HOLDFAST_TRY(const DocumentValue root, blank ? DocumentValue() : ops::parse_json_document(text, file));
  if (root.kind != DocumentValue::Kind::table)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot import {}: the file is not a database export", file), 0,
                "Create an export with: holdfast db export");
  const ExportReader reader(file);
  DatabaseExport read;
  for (const auto& key : root.children) RETURN_IF_ERROR(reader.add(key, &read));
  return read;
}

}  // namespace holdfast::cli
