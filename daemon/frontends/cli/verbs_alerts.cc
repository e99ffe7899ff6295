#include "frontends/cli/cluster/alert.h"
#include "frontends/cli/verbs.h"

namespace holdfast::cli {
namespace {

void add_snmp_options(CLI::App* v, AlertAddOptions* o) {
  alerts::SnmpSettings& snmp = o->recipient.snmp;
  v->add_flag("--snmp-inform", snmp.inform, "Send informs, which the receiver must acknowledge");
  v->add_option("--snmp-oid", snmp.oid, "Use this base OID for the trap and its values");
  v->add_option("--snmp-user", snmp.user, "Use SNMPv3 with this user");
  v->add_option("--snmp-auth-file", o->auth_file, "Read the SNMPv3 authentication password from this file");
  v->add_option("--snmp-auth", snmp.auth_protocol, "Use this authentication protocol (default: SHA-256)");
  v->add_option("--snmp-privacy-file", o->privacy_file, "Read the SNMPv3 privacy password from this file");
  v->add_option("--snmp-privacy", snmp.privacy_protocol, "Use this privacy protocol (default: AES)");
  v->add_option("--snmp-engine-id", snmp.engine_id,
                "Send SNMPv3 traps with this engine id (default: derived from the cluster id)");
}

}  // namespace

void add_alert_verbs(CLI::App* root, Registry& r) {
  CLI::App* alert = r.noun(root, "alert", "Manage alert recipients");
  auto o = std::make_shared<AlertAddOptions>();
  auto* v =
      r.verb(alert, "add", "Add an alert recipient",
             "  holdfast alert add ops --mail ops@example.com --level error\n  holdfast alert add chat "
             "--slack - <url         # read the secret URL from standard input\n  holdfast alert add traps "
             "--snmp 192.0.2.9\n  holdfast alert add own --program /usr/local/bin/notify --to on-duty",
             o, alert_add);
  v->add_option("NAME", o->recipient.name, "Name of the recipient")->required();
  const auto way = [&](const char* name, const char* help) {
    v->add_option_function<std::string>(
        std::string("--") + name,
        [o, name](const std::string& to) {
          o->recipient.way += (o->recipient.way.empty() ? "" : " and ") + std::string(name);
          o->recipient.to = to;
        },
        help);
  };
  way("mail", "Send mail to ADDRESS with the local sendmail");
  way("webhook", "Post to URL in the webhook format of Alertmanager");
  way("slack", "Post to the incoming webhook URL of Slack or Mattermost");
  way("alertmanager", "Post to the Alertmanager at URL");
  way("snmp", "Send traps to HOST[:PORT]; --to sets the community");
  way("program", "Run the program at PATH, such as a Pacemaker alert agent");
  v->add_option("--to", o->recipient.argument,
                "Pass this recipient to the program, or use this SNMP community");
  one_each_time(
      v->add_option("--env", o->recipient.environment, "Set NAME=VALUE in the environment of the program"));
  one_each_time(v->add_option("--env-from-file", o->environment_files,
                              "Set NAME=FILE: like --env, with a secret value from FILE"));
  v->add_option("--proxy", o->recipient.proxy, "Post through the proxy at URL");
  add_snmp_options(v, o.get());
  v->add_option("--level", o->level, "Send alerts of this level and higher: info, warning or error")
      ->capture_default_str();
  r.verb(alert, "list", "List the alert recipients and their delivery failures", "  holdfast alert list",
         std::make_shared<NoOptions>(), alert_list);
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
