#include "service/transport/enroll_server.h"

#include <asio/read.hpp>
#include <asio/write.hpp>

#include "base/io/frame.h"
#include "pki/enroll.h"

#include <utility>

namespace holdfast::transport {
namespace {

// People enroll nodes one by one; more at once is a mistake or an attack, and must not cost a cluster its
// memory. Counted by address, so that a stranger takes no place of a new node.
constexpr size_t of_one_address_max = 4, enrolling_max = 256;
constexpr Duration enroll_timeout = Duration::seconds(10);
constexpr size_t request_bytes_max = 64 << 10;
constexpr size_t node_name_bytes_max = 64;  // fits the common name of a certificate

std::string address_of(const std::string& remote) {
  return remote.substr(0, remote.rfind(':'));
}

class Enrollment : public std::enable_shared_from_this<Enrollment> {
 public:
  Enrollment(std::shared_ptr<Context> context, std::shared_ptr<TlsStream> stream, std::string remote)
      : context_(std::move(context)),
        stream_(std::move(stream)),
        timer_(context_->io),
        remote_(std::move(remote)),
        place_(context_->enrolling.insert(address_of(remote_))) {}
  ~Enrollment() { context_->enrolling.erase(place_); }
  Enrollment(const Enrollment&) = delete;
  Enrollment& operator=(const Enrollment&) = delete;

  void start() {
    timer_.expires_after(std::chrono::nanoseconds(enroll_timeout.ns));
    timer_.async_wait([weak = weak_from_this()](const asio::error_code& error) {
      if (auto self = weak.lock(); self && !error) self->close();
    });
    bytes_.resize(frame_prefix_bytes);
    asio::async_read(*stream_, asio::buffer(bytes_),
                     [self = shared_from_this()](const asio::error_code& error, size_t) {
                       if (error) return;
                       size_t size = frame_length(self->bytes_);
                       if (size > request_bytes_max) return self->close();
                       self->bytes_.resize(size);
                       self->read_request();
                     });
  }

 private:
  void read_request() {
    asio::async_read(*stream_, asio::buffer(bytes_),
                     [self = shared_from_this()](const asio::error_code& error, size_t) {
                       EnrollRequest request;
                       if (error || !request.ParseFromString(self->bytes_)) return self->close();
                       self->ask(request);
                     });
  }

  void ask(const EnrollRequest& request) {
    auto reply = [self = shared_from_this(), done = false](Result<pki::EnrollAnswer> answer) mutable {
      if (!std::exchange(done, true)) self->answer(answer);
    };
    // Checked here, not at the connection, so that the asker is told.
    if (context_->stopped || !context_->enrollment)
      return reply(fail(ErrorCode::unsupported, "the contacted node does not have the CA key, or is stopping",
                        0, "Try again. List the nodes with the key: holdfast cluster authority"));
    if (context_->enrolling.count(*place_) > of_one_address_max)
      return reply(fail(ErrorCode::busy, "too many nodes are joining at once; try again"));
    if (request.node_name().size() > node_name_bytes_max)
      return reply(
          fail(ErrorCode::invalid_argument,
               fmt::format("the node name is too long; the limit is {} bytes", node_name_bytes_max)));
    pki::EnrollAsk ask{
        request.node_name(), NodeId{request.node()}, request.secret(), request.csr_pem(), {remote_}};
    context_->enrollment(ask, std::move(reply));
  }

  void answer(const Result<pki::EnrollAnswer>& result) {
    EnrollReply reply;
    if (result) {
      if (!context_->stopped) context_->count("enrolled");
      reply.set_certificate_pem(result->certificate_pem);
      reply.set_authority_pem(result->authority_pem);
      reply.set_config_text(result->config_text);
      reply.set_checkpoint_key(result->checkpoint_key);
    } else {
      if (!context_->stopped)
        context_->refused("enrollment", fmt::format("a joining node at {}", remote_), result.error().text());
      reply.set_error(static_cast<uint32_t>(result.error().code));
      reply.set_message(result.error().text());
    }
    bytes_ = make_frame(reply.SerializeAsString());
    asio::async_write(*stream_, asio::buffer(bytes_),
                      [self = shared_from_this()](const asio::error_code& error, size_t) {
                        if (error) return;
                        asio::error_code ignored;
                        self->stream_->next_layer().shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
                      });
  }

  void close() {
    asio::error_code ignored;
    stream_->next_layer().close(ignored);
  }

  std::shared_ptr<Context> context_;
  std::shared_ptr<TlsStream> stream_;
  asio::steady_timer timer_;
  std::string remote_, bytes_;
  std::multiset<std::string>::iterator place_;
};

}  // namespace

void serve_enrollment(Context& context, std::shared_ptr<TlsStream> stream, const std::string& remote) {
  if (context.enrolling.size() >= enrolling_max ||
      context.enrolling.count(address_of(remote)) >= 2 * of_one_address_max)
    return;  // not even an answer
  std::make_shared<Enrollment>(context.shared_from_this(), std::move(stream), remote)->start();
}

}  // namespace holdfast::transport
