// Screen: what is written to a terminal. Names, messages and values come from people, programs and devices:
// they are shown there, and never drive it.
#pragma once

#include <ostream>
#include <streambuf>
#include <string>

namespace holdfast::cli {

class Screen : public std::streambuf {
 public:
  // For as long as it lives, and only if `descriptor` is a terminal: characters that are not what they seem
  // are spelled out (in_one_line), but the end of a line and the tabulator, and lines of tables have the
  // width of the screen (set_line_limit).
  Screen(std::ostream& stream, int descriptor);
  ~Screen() override;
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

 private:
  int overflow(int c) override;
  int sync() override;
  bool show();

  std::ostream& stream_;
  std::streambuf* below_ = nullptr;  // null: it is no terminal
  std::string begun_;                // the bytes of a character that are there
};

}  // namespace holdfast::cli
