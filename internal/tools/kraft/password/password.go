package password

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	defaultCipher = "AES/CBC/PKCS5Padding"
	maxIterations = 1 << 20 // bounds the time that a damaged value takes
)

// keySuffixes are the dynamic broker settings that Kafka stores encrypted.
var keySuffixes = []string{"sasl.jaas.config", "ssl.key.password", "ssl.keystore.password", "ssl.keystore.key",
	"ssl.keystore.certificate.chain", "ssl.truststore.password", "ssl.truststore.certificates"}

// IsKey reports whether Kafka encrypts the value of a dynamic setting.
func IsKey(key string) bool {
	return slices.ContainsFunc(keySuffixes, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}

// Encoded is a value that Kafka's PasswordEncoder has written.
type Encoded struct {
	keyFactory, cipher          string
	salt, iv, encrypted         []byte
	keyBits, iterations, length int
}

// Parse returns the parts of value and reports whether it is well-formed.
func Parse(value string) (Encoded, bool) {
	parts, ok := SplitPairs(value, ":")
	number := func(name string) int {
		n, err := strconv.Atoi(parts[name])
		ok = ok && err == nil
		return n
	}
	binary := func(name string) []byte {
		data, valid := DecodeBase64(parts[name])
		ok = ok && valid
		return data
	}
	p := Encoded{parts["keyFactoryAlgorithm"], parts["cipherAlgorithm"], binary("salt"), binary("initializationVector"), binary("encryptedPassword"),
		number("keyLength"), number("iterations"), number("passwordLength")}
	return p, ok
}

var keyFactories = map[string]func() hash.Hash{"PBKDF2WithHmacSHA1": sha1.New, "PBKDF2WithHmacSHA256": sha256.New, "PBKDF2WithHmacSHA512": sha512.New}

// Try reports whether secret decrypts p. It tries only Kafka's default cipher.
func (p Encoded) Try(secret string) (fits, tried bool) {
	digest := keyFactories[p.keyFactory]
	if digest == nil || p.cipher != defaultCipher || p.iterations > maxIterations || p.keyBits > 256 {
		return false, false
	}
	key, err := pbkdf2.Key(digest, secret, p.salt, p.iterations, p.keyBits/8)
	if err != nil {
		return false, false
	}
	block, err := aes.NewCipher(key)
	if err != nil || len(p.iv) != aes.BlockSize || len(p.encrypted) == 0 || len(p.encrypted)%aes.BlockSize != 0 {
		return false, true
	}
	plain := make([]byte, len(p.encrypted))
	cipher.NewCBCDecrypter(block, p.iv).CryptBlocks(plain, p.encrypted)
	last := plain[len(plain)-1]
	plain, padded := bytes.CutSuffix(plain, bytes.Repeat([]byte{last}, int(last)))
	return padded && last > 0 && utf8.Valid(plain) && len(utf16.Encode(bytes.Runes(plain))) == p.length, true
}

// Length returns the length of the password that p claims, in UTF-16 code units.
func (p Encoded) Length() int { return p.length }

// Plausible reports whether the ciphertext can hold a password of that length.
func (p Encoded) Plausible() bool { return p.length >= 0 && p.length <= len(p.encrypted) }

// Encoder encrypts with Kafka's default algorithms.
type Encoder struct {
	Secret string
	Salt   []byte
	IV     [aes.BlockSize]byte
	// BadPadding makes decryption fail in the way that it does with a wrong secret.
	BadPadding bool
}

// Encode returns the value that a broker would store for plain.
func (e Encoder) Encode(plain string) string {
	const iterations, keyBits = 4096, 128
	salt, iv, length := e.Salt, e.IV[:], len(utf16.Encode([]rune(plain)))
	key, _ := pbkdf2.Key(sha512.New, e.Secret, salt, iterations, keyBits/8) // these sizes are valid
	block, _ := aes.NewCipher(key)
	padding := aes.BlockSize - len(plain)%aes.BlockSize
	text := append([]byte(plain), bytes.Repeat([]byte{byte(padding)}, padding)...)
	if e.BadPadding {
		text[len(text)-1] = 0
	}
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(text, text)
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("encryptedPassword:%s,keyLength:%d,cipherAlgorithm:%s,initializationVector:%s,"+
		"keyFactoryAlgorithm:PBKDF2WithHmacSHA512,salt:%s,iterations:%d,passwordLength:%d", b64(text), keyBits, defaultCipher, b64(iv), b64(salt), iterations, length)
}
