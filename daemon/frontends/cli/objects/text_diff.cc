#include "frontends/cli/objects/text_diff.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

namespace holdfast::cli {
namespace {

constexpr size_t context_lines = 3;
// Texts with more lines that differ are shown as exchanged: nobody reads that, and the search takes its
// square.
constexpr int edits_max = 2000;

using TextLines = std::vector<std::string_view>;

// Each with its newline, which the last one may lack.
TextLines lines_of(std::string_view text) {
  TextLines out;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size() - 1) + 1;
    out.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
  return out;
}

// The fewest edits that lead from `a` to `b`, a sign a line: ' ' is in both, '-' only in a, '+' only in b.
// E. Myers, "An O(ND) Difference Algorithm and Its Variations".
std::string edits(const TextLines& a, const TextLines& b) {
  const int n = static_cast<int>(a.size()), m = static_cast<int>(b.size());
  const int limit = std::min(n + m, edits_max), middle = limit + 1;
  std::vector<int> reached(static_cast<size_t>(2 * limit + 3), 0);  // x, by diagonal x - y
  std::vector<std::vector<int>> before;                             // each edit
  const auto at = [middle](std::vector<int>& all, int diagonal) -> int& {
    return all[static_cast<size_t>(middle + diagonal)];
  };
  const auto downwards = [&](std::vector<int>& all, int edit, int diagonal) {
    return diagonal == -edit || (diagonal != edit && at(all, diagonal - 1) < at(all, diagonal + 1));
  };
  bool found = false;
  for (int edit = 0; edit <= limit && !found; ++edit) {
    before.push_back(reached);
    for (int diagonal = -edit; diagonal <= edit && !found; diagonal += 2) {
      int x = downwards(reached, edit, diagonal) ? at(reached, diagonal + 1) : at(reached, diagonal - 1) + 1;
      int y = x - diagonal;
      while (x < n && y < m && a[static_cast<size_t>(x)] == b[static_cast<size_t>(y)]) ++x, ++y;
      at(reached, diagonal) = x;
      found = x >= n && y >= m;
    }
  }
  if (!found) return std::string(a.size(), '-') + std::string(b.size(), '+');
  std::string out;
  int x = n, y = m;
  for (int edit = static_cast<int>(before.size()) - 1; edit >= 0; --edit) {
    auto& then = before[static_cast<size_t>(edit)];
    const int diagonal = x - y;
    const bool down = downwards(then, edit, diagonal);
    const int from = down ? diagonal + 1 : diagonal - 1;
    const int from_x = edit == 0 ? 0 : at(then, from), from_y = edit == 0 ? 0 : from_x - from;
    while (x > from_x && y > from_y) out += ' ', --x, --y;
    if (edit == 0) break;
    out += down ? '+' : '-';
    x = from_x;
    y = from_y;
  }
  std::reverse(out.begin(), out.end());
  return out;
}

std::string range(size_t first, size_t count) {
  const std::string start = std::to_string(count == 0 ? first : first + 1);
  return count == 1 ? start : start + "," + std::to_string(count);
}

}  // namespace

std::string text_diff(const std::string& before, const std::string& after) {
  TextLines a = lines_of(before), b = lines_of(after);
  const size_t shorter = std::min(a.size(), b.size());
  size_t head = 0, tail = 0;
  while (head < shorter && a[head] == b[head]) ++head;
  while (tail < shorter - head && a[a.size() - 1 - tail] == b[b.size() - 1 - tail]) ++tail;
  const auto part = [&](const TextLines& all) {
    return TextLines(all.begin() + static_cast<std::ptrdiff_t>(head),
                     all.end() - static_cast<std::ptrdiff_t>(tail));
  };
  const std::string signs = std::string(head, ' ') + edits(part(a), part(b)) + std::string(tail, ' ');

  std::string out;
  size_t in_a = 0, in_b = 0, i = 0;  // of the line at signs[i]
  const auto skip = [&](size_t to) {
    for (; i < to; ++i) in_a += signs[i] != '+', in_b += signs[i] != '-';
  };
  for (size_t first; (first = signs.find_first_of("-+", i)) != std::string::npos;) {
    skip(first - std::min(first - i, context_lines));
    size_t last = first;  // changes with little between them are one part
    for (size_t next; (next = signs.find_first_of("-+", last + 1)) != std::string::npos &&
                      next - last <= 2 * context_lines + 1;)
      last = next;
    const size_t end = std::min(last + 1 + context_lines, signs.size());
    const auto from = signs.begin() + static_cast<std::ptrdiff_t>(i),
               to = signs.begin() + static_cast<std::ptrdiff_t>(end);
    const auto added = static_cast<size_t>(std::count(from, to, '+')),
               removed = static_cast<size_t>(std::count(from, to, '-'));
    out += "@@ -" + range(in_a, end - i - added) + " +" + range(in_b, end - i - removed) + " @@\n";
    while (i < end) {
      const std::string_view line = signs[i] == '+' ? b[in_b] : a[in_a];
      out += signs[i];
      out += line;
      if (line.back() != '\n') out += "\n\\ No newline at end of file\n";
      skip(i + 1);
    }
  }
  return out;
}

}  // namespace holdfast::cli
