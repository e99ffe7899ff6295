#include "meta_data.h"

#include <expat.h>

#include <charconv>
#include <cstring>
#include <memory>

#include "base/text/utf8.h"
#include "base/text/xml_line.h"

namespace holdfast::ocf {
namespace {

constexpr std::string_view last_tag = "</resource-agent>";

std::string attribute(const char** attributes, const char* name) {
  for (; *attributes != nullptr; attributes += 2)
    if (strcmp(attributes[0], name) == 0) return attributes[1];
  return "";
}

bool is_true(const std::string& text) {
  return text == "1" || text == "true" || text == "yes";
}

struct ParserState {
  MetaData meta;
  std::string text;  // since the last start tag
};

void add_text(void* data, const char* text, int size) {
  static_cast<ParserState*>(data)->text.append(text, static_cast<size_t>(size));
}

// The description of the agent precedes its parameters. The first language wins.
void end_element(void* data, const char* element) {
  auto& [meta, text] = *static_cast<ParserState*>(data);
  std::string& summary = meta.parameters.empty() ? meta.summary : meta.parameters.back().summary;
  if (strcmp(element, "shortdesc") == 0 && summary.empty()) summary = text;
}

void begin_element(void* data, const char* element, const char** attributes) {
  auto& [out, text] = *static_cast<ParserState*>(data);
  text.clear();
  const std::string name = attribute(attributes, "name");
  if (strcmp(element, "parameter") == 0 && !name.empty()) {
    out.parameters.push_back({name, is_true(attribute(attributes, "required"))});
  } else if (strcmp(element, "content") == 0 && !out.parameters.empty()) {
    out.parameters.back().default_value = attribute(attributes, "default");
    if (!out.parameters.back().default_value.empty()) out.parameters.back().required = false;
  } else if (strcmp(element, "action") == 0) {
    const std::string role = attribute(attributes, "role");
    if (role == "Master" || role == "Promoted") return;
    out.actions.push_back({name, atoi(attribute(attributes, "depth").c_str()),
                           parse_interval(attribute(attributes, "timeout")),
                           parse_interval(attribute(attributes, "interval"))});
  }
}

}  // namespace

Duration MetaData::timeout(const std::string& action, Duration otherwise, int depth) const {
  for (const auto& a : actions)
    if (a.name == action && a.depth == depth && a.timeout && a.timeout->ns > 0) return *a.timeout;
  return otherwise;
}

std::optional<Duration> parse_interval(const std::string& text) {
  int64_t number = 0;
  const char* end = text.data() + text.size();
  auto [unit, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || number < 0 || number > 1'000'000'000) return std::nullopt;
  while (unit < end && *unit == ' ') ++unit;
  const std::string_view rest(unit, static_cast<size_t>(end - unit));
  if (rest.empty() || rest == "s" || rest == "sec") return Duration::seconds(number);
  if (rest == "ms" || rest == "msec") return Duration::milliseconds(number);
  if (rest == "m" || rest == "min") return Duration::seconds(number * 60);
  if (rest == "h" || rest == "hr") return Duration::seconds(number * 3600);
  return std::nullopt;
}

Result<MetaData> parse_meta_data(const std::string& text) {
  size_t begin = text.find("<?xml");
  if (begin == std::string::npos) begin = text.find("<resource-agent");
  const size_t end = text.rfind(last_tag);
  if (begin == std::string::npos || end == std::string::npos || end < begin)
    return fail(ErrorCode::corrupt, "the meta-data does not describe a resource agent", 0,
                "Check that Agent names an OCF resource agent");
  const std::string xml = to_utf8(text.substr(begin, end + last_tag.size() - begin));
  std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate("UTF-8"), XML_ParserFree);
  if (!parser)
    return fail(ErrorCode::internal, "Cannot read the meta-data of the agent: this node is out of memory", 0,
                "Check the memory with: free -h");
  ParserState state;
  XML_SetUserData(parser.get(), &state);
  XML_SetElementHandler(parser.get(), begin_element, end_element);
  XML_SetCharacterDataHandler(parser.get(), add_text);
  if (XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), 1) != XML_STATUS_OK)
    return fail(ErrorCode::corrupt,
                fmt::format("the meta-data is invalid: {} in line {}",
                            XML_ErrorString(XML_GetErrorCode(parser.get())), current_xml_line(parser.get())),
                0, "Correct or reinstall the agent");
  return std::move(state.meta);
}

}  // namespace holdfast::ocf
