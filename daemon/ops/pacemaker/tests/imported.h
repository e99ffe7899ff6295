// Builds small CIBs, and gives tests short access to the result of their import.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "checked_import.h"

namespace holdfast::pacemaker::testing {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// `pairs` is "name=value name=value".
inline std::string values(const std::string& pairs, const std::string& kind = "instance_attributes") {
  std::string out;
  for (const auto& pair : split(pairs, ' '))
    out += fmt::format("<nvpair name='{}' value='{}'/>", pair.substr(0, pair.find('=')),
                       pair.substr(pair.find('=') + 1));
  return fmt::format("<{0}>{1}</{0}>", kind, out);
}
inline std::string meta(const std::string& pairs) {
  return values(pairs, "meta_attributes");
}
inline std::string properties(const std::string& pairs) {
  return "<crm_config>" + values(pairs, "cluster_property_set") + "</crm_config>";
}

// `agent` is TYPE for ocf:heartbeat, CLASS:TYPE, or ocf:PROVIDER:TYPE.
inline std::string primitive(
    const std::string& id, const std::string& agent = "Dummy", const std::string& parameters = "",
    const std::string& more = "<operations><op name='monitor' interval='10'/></operations>") {
  auto parts = split(agent, ':');
  if (parts.size() == 1) parts = {"ocf", "heartbeat", agent};
  return fmt::format("<primitive id='{}' class='{}' provider='{}' type='{}'>{}{}</primitive>", id,
                     parts.front(), parts.size() == 3 ? parts[1] : "", parts.back(), values(parameters),
                     more);
}
inline std::string dummies(const std::string& ids) {
  std::string out;
  for (const auto& id : split(ids, ' ')) out += primitive(id);
  return out;
}
inline std::string wrap(const std::string& element, const std::string& id, const std::string& inner) {
  return fmt::format("<{0} id='{1}'>{2}</{0}>", element, id, inner);
}
inline std::string location(const std::string& id, const std::string& resource, const std::string& node,
                            const std::string& score) {
  return fmt::format("<rsc_location id='{}' rsc='{}' node='{}' score='{}'/>", id, resource, node, score);
}
inline std::string colocation(const std::string& id, const std::string& resource, const std::string& with,
                              const std::string& score = "INFINITY") {
  return fmt::format("<rsc_colocation id='{}' rsc='{}' with-rsc='{}' score='{}'/>", id, resource, with,
                     score);
}
inline std::string order(const std::string& id, const std::string& first, const std::string& then,
                         const std::string& more = "") {
  return fmt::format("<rsc_order id='{}' first='{}' then='{}' {}/>", id, first, then, more);
}
inline std::string resource_set(const std::string& ids, const std::string& attributes = "") {
  std::string out;
  for (const auto& id : split(ids, ' ')) out += "<resource_ref id='" + id + "'/>";
  return fmt::format("<resource_set {}>{}</resource_set>", attributes, out);
}

inline std::string cib(const std::string& resources, const std::string& constraints = "",
                       const std::string& more = "") {
  return "<cib><configuration>" + more + "<nodes><node id='1' uname='n1'>" + values("site=east") +
         "</node><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources>" + resources +
         "</resources><constraints>" + constraints + "</constraints></configuration></cib>";
}

// Fails the test unless the import succeeds and the cluster accepts the file.
struct Imported : Import {
  explicit Imported(const std::string& xml, const ImportOptions& options = {}, FakeStorage storage = {}) {
    auto result = import_cib(xml, "cib.xml", options, storage);
    EXPECT_TRUE(result) << result.error().text();
    if (!result) return;
    static_cast<Import&>(*this) = *result;
    auto database = applied(file);
    EXPECT_TRUE(database) << database.error().text() << "\n" << file;
    if (database) configuration = core::configuration_of(*database);
  }

  // These return an empty string for a property that is not set. List items are separated by commas.
  std::string group(const std::string& name, const std::string& property) const {
    return text(configuration.groups.at(name), property);
  }
  std::string resource(const std::string& name, const std::string& property) const {
    return text(configuration.resources.at(name), property);
  }
  std::string cluster(const std::string& property) const { return text(configuration.cluster, property); }

  // Such as "changed lossy: REASONS".
  std::string item(const std::string& id) const {
    for (const auto& one : items)
      if (one.id == id)
        return fmt::format("{}{}: {}", to_string(one.outcome), one.lossy ? " lossy" : "",
                           join(one.reasons, " "));
    return "not reported";
  }
  std::string outcome(const std::string& id) const { return item(id).substr(0, item(id).find(':')); }

  core::Configuration configuration;

 private:
  static std::string text(const core::Settings& settings, const std::string& property) {
    const auto found = settings.find(property);
    if (found == settings.end()) return {};
    return found->second.has_list() ? join(found->second.list().items(), ",") : core::display(found->second);
  }
};

}  // namespace holdfast::pacemaker::testing
