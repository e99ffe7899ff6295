#include "pki/sealed_box.h"

#include <gtest/gtest.h>

#include "pki/openssl.h"

namespace holdfast::pki {
namespace {

const std::string first_key = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n";
const std::string second_key = std::string(64, 'B') + "\n";

BoxKeys keys(const std::string& text) {
  auto out = BoxKeys::parse(text);
  EXPECT_TRUE(out) << out.error().text();
  return out ? *out : BoxKeys();
}
std::string hex(const std::string& bytes) {
  return to_hex(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

// Made by another program (HMAC and AES-GCM of Python). When this fails, old boxes cannot be opened any more.
TEST(SealedBox, TheFormatStaysAsItIs) {
  const auto box = keys(first_key).seal("listen 443;\n");
  ASSERT_TRUE(box) << box.error().text();
  EXPECT_EQ(
      hex(*box),
      "48465345414c4544010000008b688c7bc88d47a5e7f54369d7fa0e50e07630a73cd688990992f4ab39e41f5e215fcbec31c6"
      "e06f083a8d327104cd96");
  EXPECT_EQ(keys(first_key).name(), "8b688c7bc88d47a5");
  EXPECT_EQ(box_key_name(*box), "8b688c7bc88d47a5");
}

TEST(SealedBox, GivesBackWhatWasSealed) {
  const BoxKeys k = keys(first_key);
  std::string large(16 << 20, '\0');
  for (size_t i = 0; i < large.size(); ++i) large[i] = static_cast<char>(i * 7 ^ i >> 11);
  for (const std::string& bytes : {std::string(), std::string("x"), std::string(100, '\0'), large}) {
    const auto box = k.seal(bytes);
    ASSERT_TRUE(box) << box.error().text();
    EXPECT_EQ(box->size(), bytes.size() + box_overhead_bytes);
    EXPECT_TRUE(is_box(*box));
    const auto back = k.open(*box);
    ASSERT_TRUE(back) << back.error().text();
    EXPECT_TRUE(*back == bytes);
    EXPECT_TRUE(*k.seal(bytes) == *box) << "the same bytes give the same box";
    if (bytes.size() > 10) {
      EXPECT_EQ(box->find(bytes.substr(10, 60)), std::string::npos);
    }
  }
}

TEST(SealedBox, OtherBytesGetAnotherNonce) {
  const BoxKeys k = keys(first_key);
  EXPECT_NE(k.seal("a")->substr(20, 12), k.seal("b")->substr(20, 12));
}

TEST(SealedBox, EveryChangedByteIsFound) {
  const BoxKeys k = keys(first_key);
  const std::string box = *k.seal("a password, and another one");
  for (size_t i = 0; i < box.size(); ++i)
    for (int bit = 0; bit < 8; ++bit) {
      std::string changed = box;
      changed[i] = static_cast<char>(changed[i] ^ 1 << bit);
      EXPECT_FALSE(k.open(changed)) << i;
    }
  for (size_t size = 0; size < box.size(); ++size) EXPECT_FALSE(k.open(box.substr(0, size))) << size;
  EXPECT_FALSE(k.open(box + '\0'));
  std::string changed = box;
  changed[40] ^= 1;
  EXPECT_EQ(k.open(changed).error().code, ErrorCode::corrupt);
  EXPECT_EQ(k.open("an archive").error().code, ErrorCode::corrupt);
  changed = box;
  changed[8] = 2;
  EXPECT_EQ(k.open(changed).error().code, ErrorCode::version);
}

TEST(SealedBox, SaysWhichKeyIsMissing) {
  const std::string box = *keys(first_key).seal("x");
  const auto other = keys(second_key).open(box), none = BoxKeys().open(box);
  ASSERT_FALSE(other || none);
  EXPECT_EQ(other.error().code, ErrorCode::not_found);
  EXPECT_NE(other.error().message.find("key 8b688c7bc88d47a5"), std::string::npos);
  EXPECT_TRUE(other.error().message.ends_with(keys(second_key).name()));
  EXPECT_EQ(none.error().code, ErrorCode::not_found);
  EXPECT_NE(none.error().message.find("key 8b688c7bc88d47a5"), std::string::npos);
  EXPECT_TRUE(none.error().message.ends_with("none"));
  EXPECT_EQ(BoxKeys().seal("x").error().code, ErrorCode::not_found);
}

TEST(SealedBox, TheFirstKeySealsAndAllOpen) {
  const std::string old = *keys(first_key).seal("x");
  const BoxKeys both = keys("# since today\n" + second_key + "\n  \n" + first_key);
  EXPECT_EQ(both.name(), keys(second_key).name());
  EXPECT_EQ(*both.open(old), "x");
  EXPECT_EQ(*keys(second_key).open(*both.seal("x")), "x");
}

TEST(SealedBox, AKeyFileThatIsNoneIsRefused) {
  for (const std::string& text : {std::string(), std::string("# nothing\n"), first_key.substr(1),
                                  "0" + first_key, "x" + first_key.substr(1), first_key + "half a k"}) {
    const auto refused = BoxKeys::parse(text);
    ASSERT_FALSE(refused) << text;
    EXPECT_EQ(refused.error().code, ErrorCode::invalid_argument);
  }
  EXPECT_NE(BoxKeys::parse(first_key + "half").error().message.find("line 2"), std::string::npos);
  const std::string fresh = make_box_key();
  EXPECT_FALSE(keys(fresh).empty());
  EXPECT_NE(fresh, make_box_key());
}

}  // namespace
}  // namespace holdfast::pki
