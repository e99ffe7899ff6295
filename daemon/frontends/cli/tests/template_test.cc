#include "ops/input/template.h"

#include <gtest/gtest.h>

#include <filesystem>

namespace holdfast::cli {
namespace {

using ops::find_template;
using ops::parse_template;

const std::string packaged = HOLDFAST_SOURCE_DIR "/packaging/templates/";

std::string text(const core::Configuration& c, const std::string& resource, const char* name) {
  return core::display(c.resources.at(resource).at(name));
}

TEST(Templates, ThoseOfThePackageMakeOneGroupEach) {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(packaged)) {
    if (entry.path().filename() == "steps") continue;
    const auto one = find_template(entry.path());
    ASSERT_TRUE(one) << one.error().text();
    EXPECT_FALSE(one->about.empty());
    std::vector<std::string> given;
    for (const auto& parameter : one->parameters)
      if (!parameter.standard)
        given.push_back(parameter.name + (parameter.name == "Address" ? "=192.0.2.80" : "=x"));
    const auto made = fill_in(*one, "shop", given);
    ASSERT_TRUE(made) << made.error().text();
    EXPECT_EQ(made->groups.count("shop"), 1u);
    for (const auto& [name, settings] : made->resources) EXPECT_TRUE(name.starts_with("shop-")) << name;
    ++count;
  }
  EXPECT_GE(count, 4);
}

TEST(Templates, FillsInWhatIsGivenAndItsDefaults) {
  const auto one = find_template(packaged + "postgresql.toml");
  ASSERT_TRUE(one);
  auto made = fill_in(*one, "db",
                      {"Device=naa.6001405", "Address=192.0.2.80", "Version=17", "PreferredOwners=n1,n2"});
  ASSERT_TRUE(made) << made.error().text();
  EXPECT_EQ(text(*made, "db-service", "Unit"), "postgresql@17-main");
  EXPECT_EQ(text(*made, "db-fs", "MountPoint"), "/srv/db");
  EXPECT_EQ(core::display(made->groups.at("db").at("PreferredOwners")), "n1,n2");
  made = fill_in(*one, "db", {"Address=192.0.2.80", "Version=17"});
  ASSERT_FALSE(made);
  EXPECT_NE(made.error().text().find("needs Device"), std::string::npos) << made.error().text();
  made = fill_in(*one, "db", {"Device=naa.6001405", "Address=192.0.2.80", "Version=17", "Verson=16"});
  ASSERT_FALSE(made);
  EXPECT_NE(made.error().text().find("Cannot use 'Verson'"), std::string::npos) << made.error().text();
}

TEST(Templates, TakeTheOnlyInstalledChoice) {
  std::string installed = std::filesystem::temp_directory_path() / "holdfast-choices.XXXXXX";
  ASSERT_NE(mkdtemp(installed.data()), nullptr);
  const auto create = [&] {
    const std::string source = fmt::format(R"([parameters]
Version = {{ help = "version", choices_in = "{}" }}
[groups."{{group}}"]
Description = "{{Version}}")",
                                           installed);
    return fill_in(parse_template(source, "app.toml").value(), "app", {});
  };
  EXPECT_FALSE(create());
  std::filesystem::create_directory(installed + "/17");
  EXPECT_EQ(core::display(create().value().groups.at("app").at("Description")), "17");
  std::filesystem::create_directory(installed + "/15");
  EXPECT_EQ(create().error().hint.find("Add Version=VALUE (installed: 15, 17)"), 0);
  std::filesystem::remove_all(installed);
}

TEST(Templates, TakeTheUnitOfAnotherDistribution) {
  const auto one = find_template(packaged + "postgresql.toml");
  ASSERT_TRUE(one);
  const auto made = fill_in(*one, "db",
                            {"Device=naa.6001405", "Address=192.0.2.80", "Version=16", "Unit=postgresql-16",
                             "DataDirectoryCommand=echo /srv/db/data"});
  ASSERT_TRUE(made) << made.error().text();
  EXPECT_EQ(text(*made, "db-service", "Unit"), "postgresql-16");
  EXPECT_EQ(text(*made, "db-service", "DataDirectoryCommand"), "echo /srv/db/data");
}

TEST(Templates, WhatIsFilledInStaysText) {
  const std::string head = "# An address.\n[parameters]\nAddress = \"one\"\n\n[groups.\"{group}\"]\n";
  const std::string resource =
      "[resources.\"{group}-app\"]\nGroup = \"{group}\"\nType = \"generic-program\"\nCommandLine = ";
  const auto one = parse_template(head + resource + "\"{Address}\"\n", "one.toml");
  ASSERT_TRUE(one) << one.error().text();
  const std::string odd = "a\"] b\\ {group} # c";
  const auto made = fill_in(*one, "g", {"Address=" + odd});
  ASSERT_TRUE(made) << made.error().text();
  EXPECT_EQ(text(*made, "g-app", "CommandLine"), odd);
  const auto wrong = parse_template(head + resource + "\"{Adress}\"\n", "one.toml");
  ASSERT_TRUE(wrong);
  EXPECT_NE(fill_in(*wrong, "g", {"Address=x"}).error().text().find("{Adress}"), std::string::npos);
  EXPECT_FALSE(parse_template("[groups.x]\n", "one.toml"));
  EXPECT_FALSE(parse_template("[parameters\n", "one.toml"));
}

// Returns the CommandLine that a template makes of `line`, or "refused".
std::string filled_command(const std::string& line, const std::string& given, bool force = false) {
  const std::string source = R"([parameters]
Value = { help = "value", default = "" }
Arguments = { help = "arguments", default = "" }
[groups."{group}"]
[resources.app]
Type = "generic-program"
CommandLine = """)" + line + "\"\"\"";
  const auto made = fill_in(parse_template(source, "app.toml").value(), "g", {given}, force);
  return made ? text(*made, "app", "CommandLine") : "refused";
}

TEST(Templates, AValueStaysOneArgument) {
  EXPECT_EQ(filled_command("app '--dir={Value}/x'", "Value=a' 'b"), R"(app '--dir=a'\'' '\''b/x')");
  EXPECT_EQ(filled_command(R"(app "{Value}" x)", R"(Value=$a" 'b\c)"), R"(app "\$a\" 'b\\c" x)");
  EXPECT_EQ(filled_command(R"(app "it's" \\' {Value})", "Value=a;b"), R"(app "it's" \' 'a;b')");
  EXPECT_EQ(filled_command("app {Value}", "Value=/srv/a"), "app /srv/a");
  EXPECT_EQ(filled_command("app {Value}", "Value="), "app ");
  EXPECT_EQ(filled_command("app {Value}", "Value=-a -b"), "refused");
  EXPECT_EQ(filled_command("app {Value}", "Value=-a -b", true), "app -a -b");
  EXPECT_EQ(filled_command("app {Arguments}", "Arguments=-a -b"), "app -a -b");
  const auto in_default = fill_in(find_template(packaged + "postgresql.toml").value(), "db",
                                  {"Device=x", "Address=192.0.2.80", "Version=17", "Cluster=my db"});
  ASSERT_FALSE(in_default);
  EXPECT_NE(in_default.error().message.find("DataDirectoryCommand"), std::string::npos);
}

TEST(Templates, TrimPastedValues) {
  EXPECT_EQ(filled_command("app {Value}", "Value=\u00a0x \r"), "app x");
}

}  // namespace
}  // namespace holdfast::cli
