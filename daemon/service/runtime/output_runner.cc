#include "service/runtime/output_runner.h"

namespace holdfast {

void run_output(core::Output& o, OutputPorts& ports) {
  if (o.gates) ports.set_gates(*o.gates);
  for (const auto& op : o.lun) ports.execute(op);
  if (o.quorum_device) ports.learn_quorum_device(*o.quorum_device);
  if (o.roster) ports.learn_roster(*o.roster);
  if (o.nodes_changed) ports.nodes_changed();
  if (o.new_epoch) ports.set_epoch(*o.new_epoch);
  for (const auto& d : o.datagrams) ports.send_datagram(d.to, d.payload);
  for (const auto& m : o.messages) ports.send_message(m.to, m.epoch, m.payload);
  if (o.monitors) ports.run_monitors(*o.monitors);
  for (const auto& m : o.monitor) ports.tell_monitor(m);
  for (const auto& order : o.files) ports.keep_files(order);
  for (auto& a : o.answers) ports.answer(a.client, std::move(a.response));
  if (o.set_aside) ports.set_aside(std::move(o.set_aside));
  // Questions are answered by what is told here.
  for (auto& w : o.replica) ports.write_replica(std::move(w));
  for (auto& e : o.events) ports.publish(std::move(e));
  for (auto& q : o.questions) ports.ask(std::move(q));
  for (auto& p : o.plannings) ports.plan(std::move(p));
  for (auto& s : o.subscriptions) ports.subscribe(std::move(s));
  ports.arm(o.next_deadline);
  if (o.log_level) ports.set_log_detail(*o.log_level);
  for (const auto& t : o.trace) ports.trace(t);
  // Last: whoever hears it may end the process, and everything above has been handed on.
  if (o.life_ended) ports.life_ended(*o.life_ended);
}

}  // namespace holdfast
