// Disables OpenSSL's cleanup at exit. Worker threads are not joined, and may still be using OpenSSL then.
#include <openssl/crypto.h>

namespace {

[[gnu::constructor]] void keep_openssl_to_the_end() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // the first use of OpenSSL reports a failure
}

}  // namespace
