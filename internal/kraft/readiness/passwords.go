package readiness

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	keyEncoderSecret = "password.encoder.secret"
	maxIterations    = 1 << 20 // bounds the time that a damaged value takes
)

// passwordSuffixes are the dynamic broker settings that Kafka stores encrypted.
var passwordSuffixes = []string{"sasl.jaas.config", "ssl.key.password", "ssl.keystore.password", "ssl.keystore.key",
	"ssl.keystore.certificate.chain", "ssl.truststore.password", "ssl.truststore.certificates"}

func isPassword(key string) bool {
	return slices.ContainsFunc(passwordSuffixes, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}

func findPasswordEncoded(l *look) {
	if l.needs(zkpaths.ConfigBrokers); l.Redacted {
		l.omit(withoutSecrets)
		return
	}
	for _, c := range l.configs(zkpaths.ConfigBrokers) {
		keys := c.keys(func(key, _ string) bool { return isPassword(key) })
		if len(keys) == 0 {
			continue
		}
		const use = "copy the brokers' " + keyEncoderSecret + " into the file of every controller"
		controllers := l.files(Controller, keyEncoderSecret)
		if without := where(controllers, func(f *File) bool { return f.get(keyEncoderSecret) == "" }); len(without) > 0 {
			l.addNode(c.Path, c.Stat, "an encrypted "+shownKeys(keys),
				"without "+keyEncoderSecret+" in "+report.Names(paths(without))+", the encrypted text becomes the password").advise("", use)
		}
		wrong := where(controllers, func(f *File) bool {
			secret := f.get(keyEncoderSecret)
			return secret != "" && slices.ContainsFunc(keys, func(key string) bool { return l.wrongSecret(secret, c.values[key]) })
		})
		if len(wrong) > 0 {
			l.addNode(c.Path, c.Stat, shownKeys(keys)+", which the "+keyEncoderSecret+" of "+report.Names(paths(wrong))+" does not decrypt", diesInCopy).
				advise("", use).
				advise("this broker has a secret of its own", "restart it with the common one, and its own as password.encoder.old.secret").
				repair("this broker is gone for good", "delete its configuration", l.delete(c.Path, c.Stat))
		}
	}
}

// wrongSecret tries the secret on a value. If it cannot, it compares it with the brokers'.
func (l *look) wrongSecret(secret, value string) bool {
	p, ok := parsePassword(value)
	if !ok {
		return true
	}
	if fits, tried := p.try(secret); tried {
		return !fits
	}
	return slices.ContainsFunc(l.files(Broker, keyEncoderSecret), func(f *File) bool { return f.get(keyEncoderSecret) != secret })
}

// password is a value that Kafka's PasswordEncoder has written.
type password struct {
	keyFactory, cipher          string
	salt, iv, encrypted         []byte
	keyBits, iterations, length int
}

func parsePassword(value string) (password, bool) {
	parts, ok := splitPairs(value, ":")
	number := func(name string) int {
		n, err := strconv.Atoi(parts[name])
		ok = ok && err == nil
		return n
	}
	binary := func(name string) []byte {
		data, valid := decodeBase64(parts[name])
		ok = ok && valid
		return data
	}
	p := password{parts["keyFactoryAlgorithm"], parts["cipherAlgorithm"], binary("salt"), binary("initializationVector"), binary("encryptedPassword"),
		number("keyLength"), number("iterations"), number("passwordLength")}
	return p, ok
}

var keyFactories = map[string]func() hash.Hash{"PBKDF2WithHmacSHA1": sha1.New, "PBKDF2WithHmacSHA256": sha256.New, "PBKDF2WithHmacSHA512": sha512.New}

// try reports whether secret decrypts p. It tries only Kafka's default cipher.
func (p password) try(secret string) (fits, tried bool) {
	digest := keyFactories[p.keyFactory]
	if digest == nil || p.cipher != "AES/CBC/PKCS5Padding" || p.iterations > maxIterations || p.keyBits > 256 {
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
