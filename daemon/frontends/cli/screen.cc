#include "frontends/cli/screen.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/text/utf8.h"
#include "frontends/cli/common/cli.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

// COLUMNS counts more than the terminal's word, as for other programs.
size_t columns(int descriptor) {
  constexpr size_t narrowest = 60, usual = 100;
  const char* wanted = getenv("COLUMNS");
  size_t width = wanted != nullptr ? strtoul(wanted, nullptr, 10) : 0;
  winsize screen{};
  if (width == 0 && ioctl(descriptor, TIOCGWINSZ, &screen) == 0) width = screen.ws_col;
  return width == 0 ? usual : std::max(width, narrowest);
}

// Bytes of the character that begins so.
size_t character_bytes(char first) {
  const auto byte = static_cast<unsigned char>(first);
  return byte < 0xc0 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}
}  // namespace

Screen::Screen(std::ostream& stream, int descriptor)
    : stream_(stream), terminal_(isatty(descriptor) != 0), below_(stream.rdbuf(this)) {
  if (terminal_) set_line_limit(stream, columns(descriptor));
}

Screen::~Screen() {
  show(begun_);
  sync();
  stream_.rdbuf(below_);
}

int Screen::overflow(int c) {
  if (c == traits_type::eof()) return sync() == 0 ? 0 : traits_type::eof();
  const char byte = traits_type::to_char_type(c);
  return xsputn(&byte, 1) == 1 ? c : traits_type::eof();
}

std::streamsize Screen::xsputn(const char* text, std::streamsize size) {
  if (!terminal_ && is_exact(stream_)) return below_->sputn(text, size);
  std::string all = std::exchange(begun_, {}).append(text, static_cast<size_t>(size));
  size_t last = all.size();  // the start of the last character
  while (last > 0 && is_utf8_continuation(all[--last])) {
  }
  if (!all.empty() && last + character_bytes(all[last]) > all.size()) {
    begun_ = all.substr(last);
    all.resize(last);
  }
  return show(all) ? size : 0;
}

bool Screen::show(std::string_view text) {
  std::string escaped;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of("\n\t"), text.size());
    escaped.append(in_one_line(text.substr(0, end))).append(text.substr(end, 1));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  const auto size = static_cast<std::streamsize>(escaped.size());
  return below_->sputn(escaped.data(), size) == size;
}

int Screen::sync() {
  return below_->pubsync();
}

}  // namespace holdfast::cli
