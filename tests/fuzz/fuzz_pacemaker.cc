// A Pacemaker CIB: the report names every resource and constraint, and the cluster accepts the file.
#include <cstdio>
#include <set>

#include "ops/pacemaker/cib/xml.h"
#include "ops/pacemaker/tests/checked_import.h"
#include "target.h"

using namespace holdfast;

namespace {

void check_reported(const pacemaker::Element& parent, const std::set<std::string>& reported) {
  for (const auto& element : parent.children) HOLDFAST_ASSERT(reported.contains(element.id()));
}

// The cluster of the test has the nodes n1 to n3 and their addresses.
bool fits_the_cluster(const pacemaker::Element& configuration, std::string_view text) {
  const auto& nodes = configuration.child("nodes").children;
  for (size_t i = 0; i < nodes.size(); ++i)
    if (nodes[i].get("uname") != "n" + std::to_string(i + 1) || !nodes[i].get("type").empty()) return false;
  return nodes.size() == 3 && text.find("f::") == std::string_view::npos;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = fuzz::as_text(data, size);
  pacemaker::testing::FakeStorage storage;
  const auto result = pacemaker::import_cib(text, "fuzz", {}, storage);
  if (!result) {
    HOLDFAST_ASSERT(result.error().code == ErrorCode::invalid_argument);
    return 0;
  }
  std::set<std::string> reported;
  for (const auto& item : result->items) {
    HOLDFAST_ASSERT(reported.insert(item.id).second && !item.reasons.empty());
    HOLDFAST_ASSERT(item.lossy || item.outcome != pacemaker::Outcome::refused);
  }
  const auto root = pacemaker::parse_xml(text, "fuzz");
  const auto& configuration = root->child("configuration");
  check_reported(configuration.child("resources"), reported);
  check_reported(configuration.child("constraints"), reported);
  HOLDFAST_ASSERT(parse_toml(result->file, "fuzz"));
  if (!fits_the_cluster(configuration, text)) return 0;
  const auto database = pacemaker::testing::applied(result->file);
  if (!database) fprintf(stderr, "%s\n", database.error().text().c_str());
  HOLDFAST_ASSERT(database);
  return 0;
}

namespace holdfast::fuzz {

std::vector<std::string> seeds() {
  const auto cib = [](const std::string& resources, const std::string& constraints,
                      const std::string& more = "") {
    return "<cib><configuration><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' "
           "uname='n3'/></nodes><resources>" +
           resources + "</resources><constraints>" + constraints + "</constraints>" + more +
           "</configuration></cib>";
  };
  const auto primitive = [](const char* id, const char* type,
                            const std::map<std::string, std::string>& parameters = {},
                            const char* standard = "ocf") {
    std::string pairs;
    for (const auto& [name, value] : parameters)
      pairs += fmt::format("<nvpair name='{}' value='{}'/>", name, value);
    return fmt::format(
        "<primitive id='{}' class='{}' provider='heartbeat' "
        "type='{}'><instance_attributes>{}</instance_attributes></primitive>",
        id, standard, type, pairs);
  };
  return {
      cib("<group id='g'>" + primitive("a", "Raid1", {{"raiddev", "/dev/md0"}}) +
              primitive("b", "crypt",
                        {{"crypt_dev", "v"}, {"encrypted_dev", "/dev/md0"}, {"key_file", "/k"}}) +
              primitive("c", "LVM", {{"volgrpname", "w"}}) +
              primitive("d", "Filesystem", {{"device", "/dev/w/x"}, {"directory", "/x"}}) + "</group>",
          "<rsc_order id='o' first='a' then='d'/>"),
      cib(primitive("a", "IPaddr2", {{"ip", "192.0.2.7"}, {"cidr_netmask", "24"}}) + "<clone id='c'>" +
              primitive("p", "ping", {{"host_list", "192.0.2.1"}}) + "</clone>",
          "<rsc_location id='l' rsc-pattern='^a+'><rule id='r' score='-INFINITY' boolean-op='or'><expression "
          "attribute='pingd' operation='lt' value='1'/>"
          "<expression attribute='#uname' operation='eq' value='n1'/></rule></rsc_location>"),
      cib(primitive("a", "Dummy") + primitive("b", "x", {}, "lsb") + "<clone id='c'>" +
              primitive("d", "y", {}, "systemd") + "</clone>",
          "<rsc_colocation id='1' rsc='a' with-rsc='b' score='INFINITY'/><rsc_colocation id='2' rsc='b' "
          "with-rsc='c' score='INFINITY'/>"
          "<rsc_colocation id='3' score='-5'><resource_set><resource_ref id='a'/><resource_ref "
          "id='t'/></resource_set></rsc_colocation>"
          "<rsc_location id='4' rsc='a' node='n1' score='-1'/><rsc_order id='5' first='c' then='a' "
          "kind='Optional'/>",
          "<tags><tag id='t'><obj_ref id='b'/></tag></tags>"),
      cib("<template id='t' class='lsb' type='x'><operations id='o'><op name='monitor' interval='PT5S' "
          "timeout='9m' on-fail='stop'/></operations></template>"
          "<primitive id='a' template='t'><operations id-ref='o'/></primitive>" +
              primitive("f", "fence_apc", {{"pcmk_host_map", "n1:1;n2:2"}, {"password", "x"}}, "stonith"),
          "",
          "<fencing-topology><fencing-level id='l' target='n1' index='1' devices='f'/></fencing-topology>")};
}

}  // namespace holdfast::fuzz
