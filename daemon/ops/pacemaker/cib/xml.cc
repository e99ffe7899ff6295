#include "ops/pacemaker/cib/xml.h"

#include <expat.h>

#include <memory>
#include <optional>

#include "base/io/user_file.h"
#include "base/text/saved_text.h"
#include "base/text/xml_line.h"

namespace holdfast::pacemaker {
namespace {

constexpr size_t xml_depth_max = 32;
constexpr size_t xml_elements_max = 200'000;
constexpr size_t xml_attributes_max = 64;

// Ids, scores and names are short, so that they are cheap to compare many times.
size_t attribute_kib_max(std::string_view name) {
  constexpr size_t free_text_kib_max = 64;
  const bool is_free_text =
      name == "value" || name == "description" || name == "options" || name == "run-command";
  return is_free_text ? free_text_kib_max : 1;
}

class XmlReader {
 public:
  explicit XmlReader(std::string file) : file_(std::move(file)) {}

  Result<Element> read(std::string_view text) {
    if (!parser_) return fail(ErrorCode::internal, fmt::format("Cannot read {}: out of memory", file_));
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(
        parser_.get(),
        [](void* self, const char* name, const char** attributes) {
          static_cast<XmlReader*>(self)->begin(name, attributes);
        },
        [](void* self, const char*) { static_cast<XmlReader*>(self)->end(); });
    XML_SetStartDoctypeDeclHandler(parser_.get(), [](void* self, const char*, const char*, const char*, int) {
      static_cast<XmlReader*>(self)->stop("a CIB cannot have a document type declaration or entities");
    });
    if (XML_Parse(parser_.get(), text.data(), static_cast<int>(text.size()), 1) != XML_STATUS_OK && !error_)
      error_ = problem(fmt::format("invalid XML: {}", XML_ErrorString(XML_GetErrorCode(parser_.get()))));
    if (error_) return fail(*error_);
    return std::move(root_);
  }

 private:
  Error problem(const std::string& text) const {
    return error_at(file_, current_xml_line(parser_.get()), text,
                    "Save the CIB with: cibadmin --query >cib.xml");
  }

  void stop(const std::string& text) {
    error_ = problem(text);
    XML_StopParser(parser_.get(), XML_FALSE);
  }

  void begin(std::string_view name, const char** attributes) {
    if (error_) return;
    if (open_.size() + skipped_ == xml_depth_max)
      return stop(fmt::format("the elements are nested more than {} levels deep", xml_depth_max));
    if (skipped_ != 0 || (open_.size() == 1 && name == "status")) {
      ++skipped_;
      return;
    }
    if (++elements_ > xml_elements_max)
      return stop(fmt::format("the configuration has more than {} elements", xml_elements_max));
    Element element{std::string(name), current_xml_line(parser_.get()), {}, {}};
    for (; *attributes != nullptr; attributes += 2) {
      if (element.attributes.size() == xml_attributes_max)
        return stop(fmt::format("an element has more than {} attributes", xml_attributes_max));
      const auto& [key, value] = element.attributes.emplace_back(attributes[0], attributes[1]);
      if (value.size() > attribute_kib_max(key) << 10U)
        return stop(
            fmt::format("the attribute {} is longer than {} KiB", excerpt(key), attribute_kib_max(key)));
    }
    open_.push_back(std::move(element));
  }

  void end() {
    if (error_) return;
    if (skipped_ != 0) {
      --skipped_;
      return;
    }
    Element element = std::move(open_.back());
    open_.pop_back();
    (open_.empty() ? root_ : open_.back().children.emplace_back()) = std::move(element);
  }

  const std::string file_;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_{XML_ParserCreate("UTF-8"),
                                                                        XML_ParserFree};
  std::vector<Element> open_;
  Element root_;
  size_t skipped_ = 0;  // open elements in the status section
  size_t elements_ = 0;
  std::optional<Error> error_;
};

}  // namespace

const std::string& Element::get(std::string_view attribute) const {
  static const std::string missing;
  for (const auto& [key, value] : attributes)
    if (key == attribute) return value;
  return missing;
}

const Element& Element::child(std::string_view child_name) const {
  static const Element missing;
  for (const Element& element : children)
    if (element.name == child_name) return element;
  return missing;
}

Result<Element> parse_xml(std::string_view text, const std::string& file) {
  if (text.size() > document_bytes_max)
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot read {}: the limit is 64 MiB", file));
  return XmlReader(file).read(text);
}

}  // namespace holdfast::pacemaker
