// Cleans values that users copy from web pages, mail and spreadsheets.
#pragma once

#include <string>
#include <string_view>

namespace holdfast {

// Removes white space and invisible characters, such as a no-break space, from both ends of UTF-8 text.
std::string trim_pasted(std::string_view text);

}  // namespace holdfast
