// holdfast-manual TEMPLATE: prints the manual page, with all verbs where the template has a line ".VERBS".
#include <fstream>
#include <iostream>

#include "frontends/cli/manual.h"
#include "frontends/cli/verbs.h"

int main(int argc, char** argv) {
  std::ifstream page(argc == 2 ? argv[1] : "");
  if (!page) {
    std::cerr << "usage: holdfast-manual TEMPLATE\n";
    return 2;
  }
  holdfast::cli::Context context{.out = std::cout, .err = std::cerr, .in = std::cin};
  holdfast::cli::Registry registry{context, {}, nullptr, {}};
  CLI::App app;
  holdfast::cli::declare(app, registry);
  for (std::string line; std::getline(page, line);)
    std::cout << (line == ".VERBS" ? holdfast::cli::manual_of_verbs(app) : line + "\n");
  return std::cout.flush() ? 0 : 1;
}
