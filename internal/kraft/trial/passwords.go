package trial

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/kraft/readiness"
)

// passwords replaces encrypted passwords so that the JVM's made-up secret
// decrypts exactly those that the operator's secret decrypts.
type passwords struct {
	real, madeUp string
	trust        bool     // the operator gave no file, so the secret counts as right
	redacted     bool     // a snapshot has emptied the values
	rejected     []string // znodes for which the check found the secret wrong

	unverified []string // znodes for which the secret was assumed to be right
}

// replace returns what stands for value, which is from the znode at path.
func (p *passwords) replace(path, value string) string {
	length, wellFormed := readiness.PasswordLength(value)
	if !wellFormed && (!p.redacted || value != "") {
		return scrambleFields(value)
	}
	var fits, tried bool
	if wellFormed && !p.trust {
		fits, tried = readiness.Decrypts(p.real, value)
	}
	if !tried && p.madeUp != "" && !slices.Contains(p.rejected, path) {
		fits, p.unverified = true, append(p.unverified, path)
	}
	return encryptedPassword(p.madeUp, length, fits)
}

// encryptedPassword returns a random password in Kafka's default encoding. Unless
// fits is set, decrypting it fails on the padding, as it does with a wrong secret.
func encryptedPassword(secret string, length int, fits bool) string {
	const iterations, keyBits = 4096, 128
	salt, iv := []byte(randomText(256)), []byte(randomText(aes.BlockSize))
	key, _ := pbkdf2.Key(sha512.New, secret, salt, iterations, keyBits/8) // these sizes are valid
	block, _ := aes.NewCipher(key)
	padding := aes.BlockSize - length%aes.BlockSize
	text := append([]byte(randomText(length)), bytes.Repeat([]byte{byte(padding)}, padding)...)
	if !fits {
		text[len(text)-1] = 0
	}
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(text, text)
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("encryptedPassword:%s,keyLength:%d,cipherAlgorithm:AES/CBC/PKCS5Padding,initializationVector:%s,"+
		"keyFactoryAlgorithm:PBKDF2WithHmacSHA512,salt:%s,iterations:%d,passwordLength:%d", b64(text), keyBits, b64(iv), b64(salt), iterations, length)
}
