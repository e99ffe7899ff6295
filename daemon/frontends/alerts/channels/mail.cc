#include "frontends/alerts/channels/mail.h"

#include <cctype>

#include "base/text/utf8.h"

namespace holdfast::alerts {
namespace {

// Of an encoded word: a line that has one is no longer than 76, with "Subject: " (RFC 2047, 2).
constexpr size_t word_max = 54;

// Words of others may be no ASCII, which a header must be. No character is in two words.
std::string encoded(const std::string& text) {
  static constexpr char digits[] = "0123456789ABCDEF";
  std::string out, word, character;
  const auto end_word = [&] {
    if (!word.empty()) out += (out.empty() ? "=?UTF-8?Q?" : "\n =?UTF-8?Q?") + word + "?=";
    word.clear();
  };
  const auto end_character = [&] {
    if (word.size() + character.size() > word_max) end_word();
    word += character;
    character.clear();
  };
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0) != 0x80) end_character();
    if (isalnum(byte) != 0)
      character += c;
    else
      (character += '=') += {digits[byte >> 4], digits[byte & 15]};
  }
  end_character();
  end_word();
  return out;
}

}  // namespace

std::string letter(const std::string& to, const Alert& alert, const Origin& origin) {
  return fmt::format(
      "To: {}\nSubject: {}\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\nContent-Type: text/plain; "
      "charset=UTF-8\nContent-Transfer-Encoding: 8bit\nX-Holdfast-Alert: {}\n\n{}\n\n{}\nSent by node {}.\n",
      to, encoded("[" + origin.cluster + "] " + alert.subject), in_one_line(alert.id), alert.subject,
      alert.text, origin.node);
}

}  // namespace holdfast::alerts
