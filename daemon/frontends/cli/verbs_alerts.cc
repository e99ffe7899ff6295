#include "frontends/cli/common/actions.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {

void add_alert_verbs(CLI::App* root, Registry& r) {
  CLI::App* alert = r.noun(root, "alert", "who is told what happens to the cluster");
  auto o = std::make_shared<AlertOptions>();
  auto* v =
      r.verb(alert, "add", "tell somebody, or something: one message for each failover",
             "  holdfast alert add ops --mail ops@example.com --level error\n"
             "  holdfast alert add chat --slack - <url         a line of standard input: it is a secret\n"
             "  holdfast alert add traps --snmp 192.0.2.9\n"
             "  holdfast alert add own --program /usr/local/bin/tell --to on-duty",
             o, alert_add);
  v->add_option("NAME", o->name, "of the recipient")->required();
  const auto way = [&](const char* name, const char* help) {
    v->add_option_function<std::string>(
        std::string("--") + name,
        [o, name](const std::string& to) {
          o->way += (o->way.empty() ? "" : " and ") + std::string(name);
          o->to = to;
        },
        help);
  };
  way("mail", "ADDRESS, through the sendmail of the node");
  way("webhook", "URL that takes what Alertmanager sends");
  way("slack", "URL of an incoming webhook: Slack, Mattermost and others");
  way("alertmanager", "URL of an Alertmanager");
  way("snmp", "HOST[:PORT] for traps; --to is the community");
  way("program", "PATH, on every node; alert agents of Pacemaker run as they are");
  v->add_option("--to", o->argument, "whom the program tells");
  v->add_option("--level", o->level, "what is graver is told too: info, warning or error")
      ->capture_default_str();
  r.verb(alert, "list", "who is told", "  holdfast alert list", std::make_shared<NoOptions>(), alert_list);
  const auto one = [&](const char* name, const char* help, const char* example,
                       int (*action)(Context&, const AlertOptions&)) {
    auto about = std::make_shared<AlertOptions>();
    r.verb(alert, name, help, example, about, action)
        ->add_option("NAME", about->name, "of the recipient")
        ->required();
  };
  one("test", "tell one something now, from this node", "  holdfast alert test ops", alert_test);
  one("remove", "tell one nothing any more", "  holdfast alert remove ops", alert_remove);
}

}  // namespace holdfast::cli
