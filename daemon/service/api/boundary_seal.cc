#include "service/api/boundary_seal.h"

#include <asio/io_context.hpp>

namespace holdfast {

BoundarySeal::BoundarySeal(asio::io_context& io, const std::string& tls_dir)
    : seal_(std::make_shared<FileSeal>(tls_dir)), worker_("seal", io) {}

template <typename T>
void BoundarySeal::run(std::function<Result<T>(FileSeal&)> work, std::function<void(Result<T>)> then) {
  worker_.run(
      [seal = seal_, work = std::move(work)] {
        // What is wrong with the key file counts when the right key is missing; the file keeper tells it
        // anyway.
        (void)seal->refresh();
        return work(*seal);
      },
      std::move(then));
}

void BoundarySeal::seal(api::Request request, std::function<void(Result<api::Request>)> then) {
  auto given = std::make_shared<api::Request>(std::move(request));
  run<api::Request>(
      [given](FileSeal& seal) -> Result<api::Request> {
        HOLDFAST_TRY(*given->mutable_give_files()->mutable_files(), seal.seal(given->give_files().files()));
        return std::move(*given);
      },
      std::move(then));
}

void BoundarySeal::open(api::Response response, std::function<void(Result<api::Response>)> then) {
  auto stored = std::make_shared<api::Response>(std::move(response));
  run<api::Response>(
      [stored](FileSeal& seal) -> Result<api::Response> {
        stored->set_sealed_with(pki::box_key_name(stored->files()));
        HOLDFAST_TRY(*stored->mutable_files(), seal.open(stored->files()));
        return std::move(*stored);
      },
      std::move(then));
}

AsyncEnrollHandler BoundarySeal::with_key(AsyncEnrollHandler enroll) {
  return [this, enroll = std::move(enroll)](const pki::EnrollAsk& ask, EnrollDone reply) {
    run<std::string>([](FileSeal& seal) { return seal.text(); },
                     [enroll, ask, reply = std::move(reply)](Result<std::string> key) {
                       if (!key) return reply(fail(key.error()));
                       enroll(ask, [reply, key = std::move(*key)](Result<pki::EnrollAnswer> answer) {
                         if (answer) answer->checkpoint_key = key;
                         reply(std::move(answer));
                       });
                     });
  };
}

}  // namespace holdfast
