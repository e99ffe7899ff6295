#include "frontends/cli/manual.h"
#include "base/strings.h"

namespace holdfast::cli {
namespace {

const auto every_verb = [](const CLI::App*) { return true; };

// So that a page shows it as it is.
std::string plain(const std::string& text) {
  std::string out;
  for (char c : text) {
    if (c == '\\')
      out += "\\e";
    else if (c == '-')
      out += "\\-";
    else
      out += c;
  }
  return out;
}

// A line that begins with a dot or a quote would be an order.
void add_line(std::string& out, const std::string& text) {
  if (text.starts_with(".") || text.starts_with("'")) out += "\\&";
  out += plain(text) + "\n";
}

std::string line_of(const std::string& path, const CLI::App& verb) {
  std::string out = path;
  for (const CLI::Option* option : verb.get_options()) {
    if (!option->get_positional()) continue;
    std::string name = option->get_name(true);
    if (option->get_items_expected_max() > 1) name += "…";
    out += option->get_required() ? " " + name : " [" + name + "]";
  }
  return out;
}

void add_verb(std::string& out, const std::string& path, const CLI::App& verb) {
  out += ".SS \"" + plain(line_of(path, verb)) + "\"\n";
  add_line(out, verb.get_description() + ".");
  for (const CLI::Option* option : verb.get_options()) {
    if (option->check_name("--help")) continue;
    const bool takes = !option->get_positional() && option->get_items_expected_max() > 0;
    out += ".TP\n.B \"" + plain(option->get_name(option->get_positional())) + (takes ? " …" : "") + "\"\n";
    add_line(out, option->get_description());
  }
  out += ".PP\n.nf\n";
  for (auto& line : split(verb.get_footer(), '\n')) add_line(out, line);
  out += ".fi\n";
}

void add_below(std::string& out, const std::string& path, const CLI::App& app) {
  for (const CLI::App* verb : app.get_subcommands(every_verb)) {
    const std::string name = path + verb->get_name();
    if (verb->get_subcommands(every_verb).empty())
      add_verb(out, name, *verb);
    else
      add_below(out, name + " ", *verb);
  }
}

}  // namespace

std::string manual_of_verbs(const CLI::App& app) {
  std::string out;
  add_below(out, "", app);
  return out;
}

}  // namespace holdfast::cli
