#include "frontends/cli/common/actions.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_alert_verbs(CLI::App* root, Registry& r) {
  CLI::App* alert = r.noun(root, "alert", "Manage alert recipients");
  auto o = std::make_shared<AlertOptions>();
  auto* v =
      r.verb(alert, "add", "Add an alert recipient",
             "  holdfast alert add ops --mail ops@example.com --level error\n  holdfast alert add chat "
             "--slack - <url         # read the secret URL from standard input\n  holdfast alert add traps "
             "--snmp 192.0.2.9\n  holdfast alert add own --program /usr/local/bin/notify --to on-duty",
             o, alert_add);
  v->add_option("NAME", o->name, "Name of the recipient")->required();
  const auto way = [&](const char* name, const char* help) {
    v->add_option_function<std::string>(
        std::string("--") + name,
        [o, name](const std::string& to) {
          o->way += (o->way.empty() ? "" : " and ") + std::string(name);
          o->to = to;
        },
        help);
  };
  way("mail", "Send mail to ADDRESS with the local sendmail");
  way("webhook", "Post to URL in the webhook format of Alertmanager");
  way("slack", "Post to the incoming webhook URL of Slack or Mattermost");
  way("alertmanager", "Post to the Alertmanager at URL");
  way("snmp", "Send traps to HOST[:PORT]; --to sets the community");
  way("program", "Run the program at PATH, such as a Pacemaker alert agent");
  v->add_option("--to", o->argument, "Pass this recipient to the program");
  v->add_option("--level", o->level, "Send alerts of this level and higher: info, warning or error")
      ->capture_default_str();
  r.verb(alert, "list", "List the alert recipients", "  holdfast alert list", std::make_shared<NoOptions>(),
         alert_list);
  const auto one = [&](const char* name, const char* help, const char* example,
                       int (*action)(Context&, const AlertOptions&)) {
    auto about = std::make_shared<AlertOptions>();
    r.verb(alert, name, help, example, about, action)
        ->add_option("NAME", about->name, "Name of the recipient")
        ->required();
  };
  one("test", "Send a test alert from this node", "  holdfast alert test ops", alert_test);
  one("remove", "Remove an alert recipient", "  holdfast alert remove ops", alert_remove);
}

}  // namespace holdfast::cli
