#include "frontends/metrics/scrape_handler.h"

#include <optional>
#include <regex>
#include <string>
#include <utility>

#include <zlib.h>

namespace holdfast::metrics {
namespace {

// Returns nothing if memory runs out. The lines are so similar that the fastest level is enough.
std::optional<std::string> gzip(const std::string& text) {
  constexpr int with_gzip_header = MAX_WBITS + 16, default_memory = 8;
  z_stream stream{};
  if (deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, with_gzip_header, default_memory, Z_DEFAULT_STRATEGY) !=
      Z_OK)
    return std::nullopt;
  std::string packed(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<const Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  const bool whole = deflate(&stream, Z_FINISH) == Z_STREAM_END;
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return whole ? std::optional(std::move(packed)) : std::nullopt;
}

// A weight of 0 refuses the encoding (RFC 9110, 12.4.2).
bool takes_gzip(const mg_connection* connection) {
  static const std::regex gzip_offered(R"(\bgzip\b(?!\s{0,8};\s{0,8}q=0(\.0{0,3})?\s{0,8}(,|$)))",
                                       std::regex::icase);
  const char* accepted = mg_get_header(connection, "Accept-Encoding");
  return accepted != nullptr && std::regex_search(accepted, gzip_offered);
}

}  // namespace

bool ScrapeHandler::handleGet(CivetServer* /*server*/, mg_connection* connection) {
  std::unique_lock slot(query_slots_.at(requests_++ % query_slots_.size()));
  const std::string text = source_.collect();
  slot.unlock();
  const auto packed = takes_gzip(connection) ? gzip(text) : std::nullopt;
  const std::string& body = packed ? *packed : text;
  // Write errors are ignored. A client detects a partial answer by its length.
  mg_printf(connection,
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
            "%sContent-Length: %zu\r\nConnection: close\r\n\r\n",
            packed ? "Content-Encoding: gzip\r\n" : "", body.size());
  mg_write(connection, body.data(), body.size());
  return true;
}

}  // namespace holdfast::metrics
