// The position of an expat parser, for error messages.
#pragma once

#include <expat.h>

#include <cstddef>

namespace holdfast {

// Newer releases of expat deprecate the older name. The template lets the compiler test for the new name.
template <typename Parser>
size_t current_xml_line(Parser parser) {
  if constexpr (requires { XML_GetCurrentLineNumber64(parser); })
    return XML_GetCurrentLineNumber64(parser);
  else
    return XML_GetCurrentLineNumber(parser);
}

}  // namespace holdfast
