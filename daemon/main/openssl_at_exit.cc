// Nobody waits for a lane, which may be at work on a key while the process exits. OpenSSL would free its
// tables under it then.
#include <openssl/crypto.h>

namespace {

[[gnu::constructor]] void keep_openssl_to_the_end() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // if it fails, so does the first use, which says so
}

}  // namespace
