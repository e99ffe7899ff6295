#include <gtest/gtest.h>

#include <map>

#include <chrono>

#include "model/properties/property.h"
#include "model/properties/timing.h"

namespace holdfast::core {
namespace {

PropertyInput in(std::string text) {
  return {std::move(text), {}, false};
}
PropertyInput in(std::vector<std::string> list) {
  return {{}, std::move(list), true};
}

std::string refusal(Scope scope, std::string_view type, std::string_view name, const PropertyInput& input) {
  auto value = parse_property(scope, type, name, input);
  return value ? "accepted: " + display(*value) : value.error().text();
}

TEST(Properties, AnItemWithoutAnEqualsSignContinuesTheValue) {
  const auto items = [](std::string_view type, std::string_view name, const PropertyInput& input) {
    return join(parse_property(Scope::resource, type, name, input).value().list().items(), "|");
  };
  EXPECT_EQ(items("ocf-agent", "Parameters", in("text=Hello, world")), "text=Hello, world");
  EXPECT_EQ(items("ocf-agent", "Parameters", in("a=1 , 2,,3 , b=4")), "a=1 , 2,,3|b=4");
  EXPECT_EQ(items("script", "Environment", in("HOSTS=a,b,PORT=1")), "HOSTS=a,b|PORT=1");
  EXPECT_EQ(items("script", "Environment", in(std::vector<std::string>{"A=1", "b"})), "A=1|b") << "as stored";
  EXPECT_EQ(items("script", "CheckpointFiles", in("/srv/a=1, /srv/b")), "/srv/a=1|/srv/b");
}

TEST(Properties, ParsesByType) {
  EXPECT_EQ(parse_property(Scope::group, "", "FailoverThreshold", in("nodes-1"))->number(), 0xFFFFFFFFu);
  EXPECT_EQ(parse_property(Scope::group, "", "FailoverThreshold", in("0xA"))->number(), 10u);
  EXPECT_EQ(parse_property(Scope::resource, "", "RestartAction", in("restartnonotify"))->number(), 1u);
  EXPECT_EQ(parse_property(Scope::resource, "ip-address", "FailOnCarrierLoss", in("yes"))->text(), "1");
  EXPECT_EQ(parse_property(Scope::group, "", "PreferredOwners", in("n1,n2"))->list().items_size(), 2);
  EXPECT_EQ(parse_property(Scope::group, "", "PreferredOwners", in(""))->list().items_size(), 0);
  EXPECT_EQ(parse_property(Scope::group, "", "FailbackWindowStart", in("-1"))->kind_case(),
            Value::KIND_NOT_SET);
  auto parameter = parse_property(Scope::resource, "ip-address", "ProbeCount", in("0x3"));
  EXPECT_EQ(parameter->text(), "3") << "plug-ins get text";
  EXPECT_EQ(parse_property(Scope::resource, "my-type", "Anything", in("x"))->text(), "x");
  EXPECT_EQ(parse_property(Scope::resource, "my-type", "Any", in(std::vector<std::string>{"x"}))
                ->list()
                .items_size(),
            1);
}

TEST(Properties, RefusalsNameTheWayOut) {
  struct Case {
    Scope scope;
    const char* type;
    const char* name;
    PropertyInput input;
    const char* text;
  };
  const Case cases[] = {
      {Scope::cluster, "", "HeartbeatInterval", in("5"),
       "a cluster has no property 'HeartbeatInterval' (Did you mean HeartbeatIntervalMs?)"},
      {Scope::cluster, "", "HeartbeatIntervalMs", in("5"),
       "Invalid value '5' for HeartbeatIntervalMs: expected 20 to 2000 ms, or a time such as 30s, 5m, 2h"},
      {Scope::cluster, "", "HeartbeatIntervalMs", in("soon"),
       "Invalid value 'soon' for HeartbeatIntervalMs: expected 20 to 2000 ms, or a time such as 30s, 5m, 2h"},
      {Scope::cluster, "", "HeartbeatIntervalMs", in("-1"),
       "Invalid value '-1' for HeartbeatIntervalMs: expected 20 to 2000 ms, or a time such as 30s, 5m, 2h"},
      {Scope::cluster, "", "HeartbeatIntervalMs", in("99999999999999999999"),
       "Invalid value '99999999999999999999' for HeartbeatIntervalMs: expected 20 to 2000 ms, or a time such "
       "as 30s, 5m, 2h"},
      {Scope::cluster, "", "Name", in("x"), "Name cannot be set as a property (Use instead: a new cluster)"},
      {Scope::cluster, "", "SecurityLevel", in("2"),
       "Property SecurityLevel is not supported: traffic between nodes is always encrypted"},
      {Scope::group, "", "RestartAction", in("1"),
       "a group has no property 'RestartAction' (RestartAction is a property of a resource)"},
      {Scope::group, "", "AutoFailbackType", in("2"),
       "Invalid value '2' for AutoFailbackType: expected 0 to 1 (0=Prevent,1=Allow)"},
      {Scope::group, "", "Zzzzz", in("2"),
       "a group has no property 'Zzzzz' (/usr/share/doc/holdfast/reference/properties.md lists all "
       "properties)"},
      {Scope::resource, "ip-address", "Zzzzz", in("2"),
       "a resource of type 'ip-address' has no property 'Zzzzz' (List the properties: holdfast resource-type "
       "show ip-address --all)"},
      {Scope::group, "", "Description", in("a\nb"),
       "Invalid value 'a\nb' for Description: expected text without control characters"},
      {Scope::resource, "filesystem", "MountPint", in("/x"),
       "a resource of type 'filesystem' has no property 'MountPint' (Did you mean MountPoint?)"},
      {Scope::resource, "my-type", "RestartThreshhold", in("1"),
       "a resource of type 'my-type' has no property 'RestartThreshhold' (Did you mean RestartThreshold?)"},
      {Scope::resource, "ip-address", "FailOnCarrierLoss", in("2"),
       "Invalid value '2' for FailOnCarrierLoss: expected 0 or 1"},
      {Scope::resource, "", "PossibleOwners", in("n1,,n2"),
       "Invalid value '' for PossibleOwners: expected a list of non-empty items without control characters"},
  };
  for (const auto& c : cases) EXPECT_EQ(refusal(c.scope, c.type, c.name, c.input), c.text);
}

TEST(Properties, DefaultsPassTheirOwnCheck) {
  for (const auto& p : all_properties()) {
    if (!p.has_default || p.access != PropertyAccess::open) continue;
    Value value = default_value(p);
    PropertyInput input{value.has_list() ? "" : display(value), {}, value.has_list()};
    auto parsed = parse_value(p, input);
    ASSERT_TRUE(parsed) << p.name << ": " << parsed.error().text();
    EXPECT_TRUE(same_value(*parsed, value)) << p.name;
  }
}

TEST(Properties, Display) {
  auto show = [](Scope s, const char* name, uint64_t n) {
    return display_property(*find_property(s, "", name), number_value(n));
  };
  EXPECT_EQ(show(Scope::resource, "RestartAction", 2), "2 RestartNotify");
  EXPECT_EQ(show(Scope::group, "FailoverThreshold", 0xFFFFFFFF), "4294967295 nodes-1");
  EXPECT_EQ(show(Scope::cluster, "LeaseMarginMs", 300), "300 ms");
  EXPECT_EQ(display_property(*find_property(Scope::group, "", "FailbackWindowEnd"), Value()), "none");
}

// The whole cluster waits while the locker searches for a spelling suggestion.
TEST(Properties, NoNameIsTooLongToBeRefusedQuickly) {
  const auto begin = std::chrono::steady_clock::now();
  auto refused = parse_property(Scope::resource, "", std::string(2'000'000, 'x'), in("1"));
  EXPECT_FALSE(refused);
  EXPECT_LT(std::chrono::steady_clock::now() - begin, std::chrono::seconds(1));
}

TEST(Properties, NumbersStayInTheirRange) {
  Tree tree;
  tree.apply(Edit().set("cluster", "HeartbeatIntervalMs", UINT64_MAX).done(), Sequence{1});
  EXPECT_EQ(tree.get("cluster", cluster::HeartbeatIntervalMs), 2000u);
  EXPECT_EQ(timing_from(tree).heartbeat_interval, Duration::milliseconds(2000));
  tree.apply(Edit().set("cluster", "HeartbeatIntervalMs", uint64_t{0}).done(), Sequence{2});
  EXPECT_EQ(tree.get("cluster", cluster::HeartbeatIntervalMs), 20u);
}

TEST(Properties, TimesMayHaveAUnit) {
  const auto stored = [](Scope scope, const char* name, const std::string& text) -> std::string {
    const auto value = parse_property(scope, "", name, {text, {}, false});
    return value ? display(*value) : "refused";
  };
  for (const auto& [text, ms] : std::map<std::string, std::string>{{"30s", "30000"},
                                                                   {"5m", "300000"},
                                                                   {"5 min", "300000"},
                                                                   {"2h", "7200000"},
                                                                   {"1d", "86400000"},
                                                                   {"250ms", "250"},
                                                                   {"250", "250"},
                                                                   {"0x10", "16"},
                                                                   {"30x", "refused"},
                                                                   {"s", "refused"},
                                                                   {"-5s", "refused"},
                                                                   {"99999999999999999999d", "refused"},
                                                                   {"999999999999999999d", "refused"}})
    EXPECT_EQ(stored(Scope::resource, "PendingTimeout", text), ms) << text;
  EXPECT_EQ(stored(Scope::group, "FailoverPeriod", "2d"), "48") << "in its own unit, hours";
  EXPECT_EQ(stored(Scope::group, "FailoverPeriod", "90m"), "refused");
  EXPECT_EQ(stored(Scope::group, "FailbackWindowStart", "22h"), "refused") << "an hour of the day is no time";
}

}  // namespace
}  // namespace holdfast::core
