#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/io/read_file.h"
#include "frontends/alerts/channels/mail.h"
#include "frontends/alerts/deliver.h"

namespace holdfast::alerts {
namespace {

using ::testing::HasSubstr;

TEST(Deliver, AnAgentOfPacemakerFindsItsVariables) {
  const std::string program = testing::TempDir() + "agent-" + std::to_string(getpid()),
                    answer = program + ".out";
  std::ofstream(program)
      << "#!/bin/sh\necho \"$CRM_alert_kind $CRM_alert_node $CRM_alert_desc $CRM_alert_recipient\" >"
      << answer << "\necho \"$HOLDFAST_ALERT_SUBJECT\" >>" << answer << "\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  const Recipient r{"own", "program", program, "me", Level::info};
  const Alert alert{"id", Level::warning, "node", "n1", "n1 is \"down\" $(x)", "", false};
  ASSERT_TRUE(deliver(r, alert, {"prod", "n2"}));
  EXPECT_EQ(*read_file(answer), "node n1 lost me\nn1 is \"down\" $(x)\n");
  std::ofstream(program) << "#!/bin/sh\necho no line; exit 3\n";
  const auto refused = deliver(r, alert, {"prod", "n2"});
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().text(), HasSubstr("no line"));
  // Its pipes end as they do in a shell, though holdfast-alert ignores this signal.
  signal(SIGPIPE, SIG_IGN);
  std::ofstream(program) << "#!/bin/sh\nkill -PIPE $$\n";
  EXPECT_FALSE(deliver(r, alert, {"prod", "n2"}));
  signal(SIGPIPE, SIG_DFL);
  std::filesystem::remove(program);
  std::filesystem::remove(answer);
  EXPECT_EQ(deliver(r, alert, {"prod", "n2"}).error().code, ErrorCode::not_found);
}

TEST(Deliver, WrongRecipientsAreRefused) {
  EXPECT_TRUE(check({"a", "mail", "ops@example.com", "", Level::info}));
  for (const Recipient& wrong :
       {Recipient{"a", "mail", "ops", "", Level::info},
        Recipient{"a", "mail", "ops@example.com\nBcc: x@example.com", "", Level::info},
        Recipient{"a", "slack", "example.com/x", "", Level::info},
        Recipient{"a", "program", "tell", "", Level::info}, Recipient{"a", "pigeon", "x", "", Level::info}})
    EXPECT_FALSE(check(wrong)) << wrong.way << " " << wrong.to;
}

TEST(Deliver, UnreachableAddressesAreRefused) {
  for (const char* name : {"", "ops/night", " ops", "a\nb", ".."})
    EXPECT_FALSE(check({name, "program", "/bin/true", ""})) << name;
  for (const char* url :
       {"http://", "https:///x", "http://host:0", "http://host:99999", "http://a b/", "http://h/a b"})
    EXPECT_FALSE(check({"a", "webhook", url, ""})) << url;
  for (const char* url : {"http://host", "https://u:p@host:8443/a@b?c#d", "http://[::1]:9093/"})
    EXPECT_TRUE(check({"a", "webhook", url, ""})) << url;
  for (const char* host : {"", "-V", "a b", "host:trap", "host:70000", "udp:", "http://host"})
    EXPECT_FALSE(check({"a", "snmp", host, ""})) << host;
  for (const char* host : {"host", "192.0.2.9:1162", "tcp:host:162", "udp6:[::1]:162", "2001:db8::1"})
    EXPECT_TRUE(check({"a", "snmp", host, ""})) << host;
  for (const char* address : {"@", "ops@", "@example.com"})
    EXPECT_FALSE(check({"a", "mail", address, ""})) << address;
  EXPECT_FALSE(check({"a", "webhook", "http://host/" + std::string(100'000, 'x'), ""}));
  EXPECT_TRUE(check({"a", "webhook", "http://host/" + std::string(4000, 'x'), ""}));
}

TEST(Deliver, SettingsMustFitTheChannelAndTheFunctionalLevel) {
  Recipient v3{"a", "snmp", "host", ""};
  EXPECT_TRUE(check_functional_level(v3, 2));
  v3.snmp = {"user", "SHA", "long enough", "AES", "long enough", "0x8000000001", "1.3.6.1.4.1.5"};
  EXPECT_TRUE(check(v3));
  EXPECT_TRUE(check_functional_level(v3, 4));
  EXPECT_FALSE(check_functional_level(v3, 3));
  const std::vector<std::function<void(Recipient&)>> mistakes{
      [](auto& r) { r.snmp.user = ""; },
      [](auto& r) { r.snmp.auth_password = "short"; },
      [](auto& r) { r.snmp.auth_password = ""; },
      [](auto& r) { r.snmp.privacy_password = "two\nlines of text"; },
      [](auto& r) { r.snmp.auth_protocol = "CRC"; },
      [](auto& r) { r.snmp.engine_id = "0x80"; },
      [](auto& r) { r.snmp.inform = true; },
      [](auto& r) { r.snmp.oid = "enterprises.5"; },
      [](auto& r) { r.argument = "public"; },
      [](auto& r) { r.proxy = "http://proxy"; },
      [](auto& r) { r.environment = {"A=1"}; }};
  for (size_t i = 0; i < mistakes.size(); ++i) {
    Recipient wrong = v3;
    mistakes[i](wrong);
    EXPECT_FALSE(check(wrong)) << i;
  }
}

TEST(Deliver, TextStaysTextAndErrorsHideSecrets) {
  const std::string program = testing::TempDir() + "echo-" + std::to_string(getpid());
  std::ofstream(program)
      << "#!/bin/sh\necho \"$CRM_alert_recipient $KEY $HOLDFAST_ALERT_SUBJECT\"; cat; exit 1\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  const Recipient r{"own", "program", program, "hidden1", Level::info, "", {"KEY=hidden2"}};
  const auto sent = deliver(r, {"id", Level::warning, "group", "g", "a\nb", "\033[31mred\n"}, {"prod", "n1"});
  std::filesystem::remove(program);
  ASSERT_FALSE(sent);
  EXPECT_THAT(sent.error().message, HasSubstr("*** *** a\\nb\\n\\x1b[31mred"));
}

// tests/cluster/test_alert_ways.py reads one as a mail program does.
TEST(Mail, ALongSubjectIsFolded) {
  Alert alert;
  for (int i = 0; i < 40; ++i) alert.subject += "grün ";
  const std::string mail = letter("ops@example.com", alert, {"prod", "n1"});
  std::istringstream lines(mail.substr(0, mail.find("\n\n")));
  std::string decoded;
  for (std::string line; std::getline(lines, line);) {
    EXPECT_LE(line.size(), 78u) << line;
    const size_t word = line.find("=?UTF-8?Q?");
    if (word == std::string::npos) continue;
    for (size_t at = word + 10; line.substr(at, 2) != "?="; ++at) {
      if (line[at] == '=')
        decoded += static_cast<char>(std::stoi(line.substr(at + 1, 2), nullptr, 16)), at += 2;
      else
        decoded += line[at];
    }
  }
  EXPECT_EQ(decoded, "[prod] " + alert.subject);
}

}  // namespace
}  // namespace holdfast::alerts
