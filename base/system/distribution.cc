#include "base/system/distribution.h"

#include <vector>

#include "base/io/read_file.h"
#include "base/strings.h"
#include "build_config.h"

namespace holdfast {
namespace {

constexpr std::string_view distribution_table =
#include "distributions.inc"
    ;

#ifdef __aarch64__
constexpr std::string_view debian_architecture = "arm64";
#else
constexpr std::string_view debian_architecture = "amd64";
#endif

// Returns the key and the cells of a row, or nothing.
std::vector<std::string> distribution_row(std::string_view key) {
  for (const auto& line : split(distribution_table, '\n')) {
    if (line.starts_with('#') || trim(line.substr(0, line.find('|'))) != key) continue;
    auto cells = split(line + " ", '|');
    for (auto& cell : cells) cell = trim(cell);
    return cells;
  }
  return {};
}

std::string os_release_value(std::string_view os_release, const std::string& name) {
  for (const auto& line : split(os_release, '\n')) {
    if (!line.starts_with(name + "=")) continue;
    std::string value = line.substr(name.size() + 1);
    std::erase_if(value, [](char c) { return c == '"' || c == '\''; });
    return trim(value);
  }
  return "";
}

size_t distribution_column(std::string_view os_release) {
  const auto ids = distribution_row("ids");
  const std::string own = os_release_value(os_release, "ID") + " " + os_release_value(os_release, "ID_LIKE");
  for (const auto& id : split(own, ' '))
    for (size_t column = 1; column < ids.size(); ++column)
      if (is_in(id, split(ids[column], ' '))) return column;
  return ids.size() - 1;
}

}  // namespace

Distribution::Distribution(std::string_view os_release) : column_(distribution_column(os_release)) {}

Distribution Distribution::local() {
  auto text = read_file("/etc/os-release");
  if (!text) text = read_file("/usr/lib/os-release");
  return Distribution(text.value_or(""));
}

std::string Distribution::get(std::string_view key) const {
  const auto row = distribution_row(key);
  std::string value = column_ < row.size() && !row[column_].empty() ? row[column_] : std::string(key);
  constexpr std::string_view placeholder = "{arch}";
  if (const size_t at = value.find(placeholder); at != std::string::npos)
    value.replace(at, placeholder.size(), debian_architecture);
  return value;
}

std::string Distribution::install_command(std::string_view needs) const {
  std::string command = get("install");
  for (const auto& need : split(needs, ' ')) append_item(command, " ", get(need));
  return command;
}

std::string distribution_value(std::string_view key) {
  return Distribution::local().get(key);
}

std::string install_command(std::string_view needs) {
  return Distribution::local().install_command(needs);
}

std::string build_module_command(std::string_view kernel) {
  const std::string command = install_command("module-tools headers-of-kernel") +
                              " && dkms install holdfast/" HOLDFAST_RELEASE " -k {kernel}";
  return fmt::format(fmt::runtime(command), fmt::arg("kernel", kernel));
}

}  // namespace holdfast
