// A control group that several resources may have frozen at once: it runs again when the last of them lets
// go.
#pragma once

#include <string>

namespace holdfast::units {

class Hold {
 public:
  // Frozen from here on. One that is gone needs no holding.
  explicit Hold(const std::string& group);
  // What is frozen stays so.
  ~Hold();
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

  void let_go();

 private:
  const std::string group_;
  int lock_;  // shared by all who hold it, so that it ends with the process
};

}  // namespace holdfast::units
