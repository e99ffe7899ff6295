// Screen: what is written to stdout and stderr. Names, messages and values come from people, programs and
// devices. They must not control a terminal, even if they reach it through a pipe.
#pragma once

#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace holdfast::cli {

class Screen : public std::streambuf {
 public:
  // For as long as it lives, escapes the characters of `stream` with in_one_line(), except newlines and tabs.
  // Only keep_exact() turns that off. On a terminal, tables get the width of the screen (set_line_limit).
  Screen(std::ostream& stream, int descriptor);
  ~Screen() override;
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

 private:
  int overflow(int c) override;
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int sync() override;
  bool show(std::string_view text);

  std::ostream& stream_;
  const bool terminal_;
  std::streambuf* const below_;
  std::string begun_;  // the bytes of an incomplete character
};

}  // namespace holdfast::cli
