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

Screen::Screen(std::ostream& stream, int descriptor) : stream_(stream) {
  if (isatty(descriptor) == 0) return;
  set_line_limit(stream, columns(descriptor));
  below_ = stream.rdbuf(this);
}

Screen::~Screen() {
  if (below_ == nullptr) return;
  show();
  sync();
  stream_.rdbuf(below_);
}

int Screen::overflow(int c) {
  if (c == traits_type::eof()) return sync() == 0 ? 0 : traits_type::eof();
  const char byte = traits_type::to_char_type(c);
  if (!is_utf8_continuation(byte) && !show()) return traits_type::eof();  // the one before was cut off
  begun_ += byte;
  return begun_.size() < character_bytes(begun_[0]) || show() ? c : traits_type::eof();
}

bool Screen::show() {
  std::string text = std::exchange(begun_, {});
  if (text != "\n" && text != "\t") text = in_one_line(text);
  const auto size = static_cast<std::streamsize>(text.size());
  return below_->sputn(text.data(), size) == size;
}

int Screen::sync() {
  return below_->pubsync();
}

}  // namespace holdfast::cli
