// Each probe reads its request from one file, and writes its answer to another.
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>

namespace holdfast::monitor {

// Lowers the priority of the process and reads the request. Prints the cause and returns false after an
// error.
bool read_question(const std::string& file, google::protobuf::MessageLite* question);

// Appended Protobuf messages merge into one. The file is opened by name, because helpers inherit no
// descriptors.
void add_answer(const std::string& file, const google::protobuf::MessageLite& part);

}  // namespace holdfast::monitor
