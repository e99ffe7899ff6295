#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_type_verbs(CLI::App* root, Registry& r) {
  CLI::App* type = r.noun(root, "resource-type", "resource types: what plug-ins can bring online");
  auto o = std::make_shared<ChangeOptions>();
  auto* v = r.verb(type, "set", "change properties of all resources of a type",
                   "  holdfast resource-type set ip-address SeparateMonitor=1      a process of its own\n"
                   "  holdfast resource-type set my-type SeparateMonitor=0 --force  register one of your own",
                   o, resource_type_set);
  v->add_option("TYPE", o->object, "its name")->required();
  v->add_option("PROPERTY", o->properties, "Name=Value");
  one_each_time(v->add_option("--unset", o->unset, "back to the default"));
  v->add_flag("--force", o->force, "also a type that the cluster does not know yet");
  r.here(r.verb(type, "list", "plug-ins on this host, and what is wrong with them",
                "  holdfast resource-type list", std::make_shared<NoOptions>(), resource_type_list));
  auto shown = std::make_shared<TypeShowOptions>();
  v = r.verb(type, "show", "the properties of a type: kind, default, unit and meaning",
             "  holdfast resource-type show ip-address\n"
             "  holdfast resource-type show filesystem --all      with those that every resource has",
             shown, resource_type_show);
  r.here(v);
  v->add_option("TYPE", shown->type, "its name")->required();
  v->add_flag("--all", shown->all, "with the properties that every resource has");
  auto test = std::make_shared<TypeTestOptions>();
  v = r.verb(
      type, "test",
      "does a plug-in keep to its contract? Brings the resource online on this host, outside the cluster",
      "  holdfast resource-type test ./my-type.so --set Path=/tmp/x\n"
      "  holdfast resource-type test ./my-type.so --cycles 1000 --json",
      test, resource_type_test);
  r.here(v);
  v->add_option("FILE", test->file, "the plug-in, my-type.so")->required();
  one_each_time(v->add_option("--set", test->parameters, "NAME=VALUE, a parameter of the resource"));
  v->add_option("--cycles", test->cycles,
                "times from open to close that look for leaks, at most for a minute")
      ->capture_default_str()
      ->check(CLI::Range(0, 1'000'000));
  takes_time(v->add_option("--patience", test->patience_seconds,
                           "seconds after which a call counts as one that never returns, or 5m")
                 ->capture_default_str(),
             "s", 1, 3600);
}

}  // namespace holdfast::cli
