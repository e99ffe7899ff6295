#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_type_verbs(CLI::App* root, Registry& r) {
  CLI::App* type = r.noun(root, "resource-type", "List, configure and test resource types");
  auto o = std::make_shared<ChangeOptions>();
  auto* v = r.verb(type, "set", "Change properties of all resources of a type",
                   "  holdfast resource-type set ip-address SeparateMonitor=1      use a separate process\n  "
                   "holdfast resource-type set my-type SeparateMonitor=0 --force   register a custom type",
                   o, resource_type_set);
  v->add_option("TYPE", o->object, "Name of the resource type")->required();
  v->add_option("PROPERTY", o->properties, "Name=Value");
  one_each_time(v->add_option("--unset", o->unset, "Return this property to its default"));
  v->add_flag("--force", o->force, "Accept a resource type that the cluster does not know yet");
  r.here(r.verb(type, "list", "List the plug-ins on this host, with any load errors",
                "  holdfast resource-type list", std::make_shared<NoOptions>(), resource_type_list));
  auto shown = std::make_shared<TypeShowOptions>();
  v = r.verb(type, "show", "Show the properties of a type with default, unit and meaning",
             "  holdfast resource-type show ip-address\n  holdfast resource-type show filesystem --all      "
             "include the common properties",
             shown, resource_type_show);
  r.here(v);
  v->add_option("TYPE", shown->type, "Name of the resource type")->required();
  v->add_flag("--all", shown->all, "Include the properties that all resources share");
  auto test = std::make_shared<TypeTestOptions>();
  v = r.verb(type, "test", "Test a plug-in by starting its resource on this host, outside the cluster",
             "  holdfast resource-type test ./my-type.so --set Path=/tmp/x\n"
             "  holdfast resource-type test ./my-type.so --cycles 1000 --json",
             test, resource_type_test);
  r.here(v);
  v->add_option("FILE", test->file, "The plug-in file, such as my-type.so")->required();
  one_each_time(v->add_option("--set", test->parameters, "Set the resource parameter NAME=VALUE"));
  v->add_option("--cycles", test->cycles, "Run this many cycles to find leaks, for at most a minute")
      ->capture_default_str()
      ->check(CLI::Range(0, 1'000'000));
  takes_time(v->add_option("--patience", test->patience_seconds,
                           "Treat a call as hung after this many seconds, or after a time such as 5m")
                 ->capture_default_str(),
             "s", 1, 3600);
}

}  // namespace holdfast::cli
