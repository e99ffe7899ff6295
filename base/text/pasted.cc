#include "base/text/pasted.h"

namespace holdfast {

std::string trim_pasted(std::string_view text) {
  static constexpr std::string_view blanks[] = {
      " ", "\t", "\r", "\n",
      // No-break, typographic and ideographic spaces
      "\u00a0", "\u2002", "\u2003", "\u2007", "\u2009", "\u202f", "\u3000",
      // Zero-width space, direction marks, word joiner and byte order mark
      "\u200b", "\u200e", "\u200f", "\u2060", "\ufeff"};
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view blank : blanks) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return std::string(text);
}

}  // namespace holdfast
