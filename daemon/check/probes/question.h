// What the monitor program has in common with itself when it is started to answer one question: a file with
// the question, and one for the answer.
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>

namespace holdfast::monitor {

// Steps back behind the service, which is in a hurry, and reads the question. False: stderr says why not.
bool read_question(const std::string& file, google::protobuf::MessageLite* question);

// Messages that follow each other are one message with all that they hold. By the name of the file: helpers
// have none of this process's descriptors.
void add_answer(const std::string& file, const google::protobuf::MessageLite& part);

}  // namespace holdfast::monitor
