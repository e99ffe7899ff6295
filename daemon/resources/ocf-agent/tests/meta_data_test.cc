#include "resources/ocf-agent/meta_data.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "resources/ocf-agent/agent.h"
#include "resources/ocf-agent/parameters.h"
#include "resources/ocf-agent/return_codes.h"

namespace holdfast::ocf {
namespace {

const char* text = R"(warning: something on stderr
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Thing" version="1.0">
<longdesc lang="en">It &lt;serves&gt; &amp; is </longdesc>
<parameters>
<parameter name="ip" unique="1" required="1"><content type="string" default=""/></parameter>
<parameter name="port" required="1"><content type="integer" default="80" /></parameter>
<parameter name="options"><longdesc>x</longdesc><content type="string"/></parameter>
</parameters>
<actions>
<action name="start" timeout="90s"/>
<action name="stop" timeout="2min" />
<action name="monitor" depth="0" timeout="20" interval="10s"/>
<action name="monitor" depth="0" timeout="5" interval="9s" role="Promoted"/>
<action name="monitor" depth="10" timeout="45s" interval="30s"/>
</actions>
</resource-agent>
done
)";

TEST(MetaData, TellsParametersAndTimes) {
  auto meta = parse_meta_data(text);
  ASSERT_TRUE(meta) << meta.error().text();
  ASSERT_EQ(meta->parameters.size(), 3u);
  EXPECT_TRUE(meta->parameters[0].required);
  EXPECT_FALSE(meta->parameters[1].required) << "it has a default";
  EXPECT_EQ(meta->timeout("start", {}).ms(), 90'000);
  EXPECT_EQ(meta->timeout("stop", {}).ms(), 120'000);
  EXPECT_EQ(meta->timeout("monitor", {}).ms(), 20'000);
  EXPECT_EQ(meta->timeout("monitor", {}, 10).ms(), 45'000);
  EXPECT_EQ(meta->timeout("validate-all", Duration::seconds(7)).ms(), 7'000);
  EXPECT_EQ(meta->actions.size(), 4u) << "without the promoted role";
}

TEST(MetaData, WhatIsNoneIsRefused) {
  for (std::string bad : {"", "usage: thing {start|stop}", "</resource-agent><resource-agent>",
                          "<resource-agent><parameters></resource-agent>"})
    EXPECT_EQ(parse_meta_data(bad).error().code, ErrorCode::corrupt) << bad;
}

TEST(MetaData, ReadsIntervals) {
  EXPECT_EQ(parse_interval("500ms")->ms(), 500);
  EXPECT_EQ(parse_interval("3 min")->ms(), 180'000);
  for (const char* bad : {"", "s", "-1", "5 years", "99999999999999999999"})
    EXPECT_FALSE(parse_interval(bad));
}

TEST(Parameters, AreCheckedAgainstTheMetaData) {
  const MetaData meta = *parse_meta_data(text);
  auto good = read_parameters({"ip=10.0.0.1", "options=rw", "noatime", "port="}, meta);
  ASSERT_TRUE(good) << good.error().text();
  EXPECT_EQ((*good)["options"], "rw,noatime");
  // As the commas of "options=rw,data=ordered" cut it.
  using List = std::vector<std::string>;
  for (const List& cut :
       {List{"ip=1", "options=rw\\", "data=ordered"}, List{"ip=1", "options=\"rw", "data=ordered\""},
        List{"ip=1", "options='rw", "data=ordered'"}})
    EXPECT_EQ(read_parameters(cut, meta).value()["options"], "rw,data=ordered") << cut[1];
  EXPECT_EQ(read_parameters({"ip=\"1\"", "port=C:\\", "options=rw"}, meta).value()["ip"], "\"1\"")
      << "as it was set";
  EXPECT_NE(read_parameters({"ip=1", "opions=x"}, meta).error().text().find("Did you mean options?"),
            std::string::npos);
  EXPECT_NE(read_parameters({"port=1"}, meta).error().text().find("requires the parameter ip"),
            std::string::npos);
  EXPECT_NE(read_parameters({"ip"}, meta).error().text().find("not NAME=VALUE"), std::string::npos);
}

TEST(Parameters, UndeclaredOnesArePassedOn) {
  const MetaData meta = *parse_meta_data(text);
  auto read = read_parameters({"ip=1", "trace_ra=1", "vendor_flag=x"}, meta).value();
  EXPECT_EQ(read["trace_ra"], "1");
  EXPECT_EQ(read["vendor_flag"], "x");
  EXPECT_NE(undeclared_warning(read, meta).find(": vendor_flag ("), std::string::npos);
  read.erase("vendor_flag");
  EXPECT_EQ(undeclared_warning(read, meta), "");
  EXPECT_TRUE(read_parameters({"ip=1", "port=1", "port2=2"}, meta)) << "not a misspelling of port";
}

TEST(Parameters, UtilizationIsNotReportedUnlessRequested) {
  const MetaData meta{.parameters = {{"autoset_utilization_cpu"}}};
  EXPECT_EQ(read_parameters({}, meta).value()["autoset_utilization_cpu"], "false");
  EXPECT_EQ(read_parameters({"autoset_utilization_cpu=1"}, meta).value()["autoset_utilization_cpu"], "1");
}

TEST(ReturnCodes, AreSentences) {
  auto said = [](const char* action, int status, std::vector<std::string> lines = {}) {
    const Status verdict = judge("ocf:x:y", action, {status, std::move(lines)});
    return verdict ? std::string("good") : verdict.error().text();
  };
  EXPECT_EQ(said("monitor", 0), "good");
  EXPECT_EQ(said("monitor", 190), "good");
  EXPECT_EQ(said("stop", 7), "good");
  EXPECT_EQ(said("monitor", 7), "ocf:x:y: monitor returned 7, the service does not run");
  EXPECT_EQ(said("start", 6, {"INFO: looking", "ocf-exit-reason:no such file"}),
            "ocf:x:y: start returned 6, the service is not configured properly: no such file");
  EXPECT_NE(said("start", 137).find("killed by signal KILL"), std::string::npos);
  EXPECT_NE(said("start", 77).find("does not define"), std::string::npos);
  for (int promoted : {8, 9, 191})
    EXPECT_NE(said("monitor", promoted).find("without promotion"), std::string::npos);
  EXPECT_EQ(judge("a", "monitor", {7, {}}).error().code, ErrorCode::not_found);
}

TEST(Agents, AreFoundOrProposed) {
  char name[] = "/tmp/holdfast-ocf-XXXXXX";
  const std::string root = mkdtemp(name), directory = root + "/resource.d/heartbeat";
  std::filesystem::create_directories(directory);
  std::ofstream(directory + "/IPaddr2") << "#!/bin/sh\n";
  chmod((directory + "/IPaddr2").c_str(), 0755);
  for (const char* good : {"ocf:heartbeat:IPaddr2", "heartbeat:IPaddr2"}) {
    auto agent = Agent::find(good, root);
    ASSERT_TRUE(agent) << agent.error().text();
    EXPECT_EQ(agent->name(), "ocf:heartbeat:IPaddr2");
  }
  EXPECT_NE(Agent::find("heartbeat:IPadr2", root).error().text().find("Did you mean heartbeat:IPaddr2?"),
            std::string::npos);
  EXPECT_NE(Agent::find("hartbeat:IPaddr2", root).error().text().find("Did you mean heartbeat:IPaddr2?"),
            std::string::npos);
  for (const char* bad : {"", "IPaddr2", "ocf:heartbeat", "lsb:a:b", "heartbeat:../../x", "a:"})
    EXPECT_EQ(Agent::find(bad, root).error().code, ErrorCode::invalid_argument) << bad;
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace holdfast::ocf
