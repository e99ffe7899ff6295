#include "frontends/dbus/calls.h"

#include <cctype>
#include <memory>

#include "base/threads/thread_pool.h"
#include "frontends/dbus/as_user.h"
#include "frontends/dbus/polkit.h"
#include "model/properties/secret_text.h"

namespace holdfast::dbus {
namespace {

constexpr Duration answer_max = Duration::seconds(30);
// Each has a thread and a connection to the cluster service, which gives 192 to users other than
// administrators.
constexpr size_t calls_of_users_max = 96;
constexpr size_t calls_of_user_max = 16;

// "not-found" is NotFound. Of the standard's AccessDenied busctl and systemctl would not show the text, which
// says who may.
std::string error_name(ErrorCode code) {
  if (code == ErrorCode::invalid_argument) return SD_BUS_ERROR_INVALID_ARGS;
  std::string out = "org.holdfast.Cluster1.Error.";
  bool begins = true;
  for (char c : to_string(code)) {
    if (c != '-') out += begins ? static_cast<char>(toupper(c)) : c;
    begins = c == '-';
  }
  return out;
}

Result<api::Response> put(const Question& question, uid_t user, const std::string& program) {
  if (!question.operation) {
    const Duration wait = answer_max + Duration::milliseconds(question.request.command().wait_ms());
    return ask_as(user, program, question.request, wait);
  }
  api::Response out;
  HOLDFAST_TRY(*out.mutable_text(), run_as(user, program, question.operation));
  return out;
}

}  // namespace

int set_error(sd_bus_error* out, const Error& error) {
  Error shown = error;
  shown.message = core::without_secrets_in(error.message);
  return sd_bus_error_set(out, error_name(error.code).c_str(), shown.text().c_str());
}

int Calls::begin(sd_bus_message* call, Question question, sd_bus_error* error) {
  sd_bus_creds* sender = nullptr;
  uid_t user = 0;
  int r = sd_bus_query_sender_creds(call, SD_BUS_CREDS_EUID, &sender);
  if (r >= 0) r = sd_bus_creds_get_euid(sender, &user);
  sd_bus_creds_unref(sender);
  if (r < 0) return r;
  size_t mine = 0, of_users = 0;
  for (const auto& [id, other] : calls_) {
    mine += other.user == user;
    of_users += other.user != 0;
  }
  if (user != 0 && (mine >= calls_of_user_max || of_users >= calls_of_users_max))
    return sd_bus_error_set(error, SD_BUS_ERROR_LIMITS_EXCEEDED,
                            "Too many calls are in progress. Wait for their answers");
  const uint64_t id = next_++;
  calls_.emplace(id, Call{sd_bus_message_ref(call), user, std::move(question)});
  ask(id);
  return 1;
}

void Calls::ask(uint64_t id) {
  const Call& call = calls_.at(id);
  // The thread gets copies: messages of sd-bus count their owners for one thread only.
  WorkerThread("dbus call")
      .post([this, id, user = call.user, allowed = call.allowed, question = call.question] {
        const std::string program = allowed ? "D-Bus for " + user_name(user) : "D-Bus";
        auto answer = std::make_shared<Result<api::Response>>(
            question.needs_root && !allowed ? ask_as(user, program, access_probe(), answer_max)
                                            : put(question, allowed ? 0 : user, program));
        mailbox_.post([this, id, answer] { on_answer(id, *answer); });
      });
}

void Calls::on_answer(uint64_t id, const Result<api::Response>& answer) {
  Call& call = calls_.at(id);
  if (!answer) {
    const Error& error = answer.error();
    if (error.code == ErrorCode::permission && call.question.change && !call.allowed && call.user != 0) {
      ask_polkit(call.message, call.question.may_prompt, [this, id, error](const Refusal* refusal) {
        if (refusal == nullptr) {
          calls_.at(id).allowed = true;
          ask(id);
          return;
        }
        const std::string name = refusal->needs_dialogue ? SD_BUS_ERROR_INTERACTIVE_AUTHORIZATION_REQUIRED
                                                         : error_name(error.code);
        sd_bus_error out = SD_BUS_ERROR_NULL;
        sd_bus_error_set(&out, name.c_str(), (error.text() + "; " + refusal->why).c_str());
        end(id, &out);
      });
      return;
    }
    sd_bus_error out = SD_BUS_ERROR_NULL;
    set_error(&out, error);
    end(id, &out);
    return;
  }
  if (call.question.needs_root && !call.allowed) {
    call.allowed = true;
    ask(id);
    return;
  }
  sd_bus_message* reply = nullptr;
  int r = sd_bus_message_new_method_return(call.message, &reply);
  if (r >= 0) r = call.question.answer(reply, *answer);
  if (r >= 0) r = sd_bus_send(nullptr, reply, nullptr);
  sd_bus_message_unref(reply);
  sd_bus_error out = SD_BUS_ERROR_NULL;
  if (r < 0) sd_bus_error_set_errnof(&out, r, "Cannot encode the answer of holdfastd for D-Bus");
  end(id, r < 0 ? &out : nullptr);
}

void Calls::end(uint64_t id, sd_bus_error* error) {
  sd_bus_message* message = calls_.at(id).message;
  if (error != nullptr)
    sd_bus_reply_method_error(message, error);  // fails only when nobody is there any more
  sd_bus_error_free(error);
  sd_bus_message_unref(message);
  calls_.erase(id);
}

}  // namespace holdfast::dbus
