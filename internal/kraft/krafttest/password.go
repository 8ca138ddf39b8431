package krafttest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
)

const (
	// EncoderSecret is the brokers' password.encoder.secret.
	EncoderSecret = "secret-of-the-brokers"
	// PasswordKey is the key of broker 1 that has an encoded password in some trees.
	PasswordKey = "listener.name.ssl.ssl.key.password"
	// Password is the value of PasswordKey before it is encoded.
	Password = "open-sesame"
)

// EncodedPassword returns Password as a broker with EncoderSecret stores it. The
// salt is fixed, so that a wrong secret fails in the same way each time.
func EncodedPassword() string {
	salt, iv := bytes.Repeat([]byte("salt"), 64), bytes.Repeat([]byte("iv"), aes.BlockSize/2)
	block := must(aes.NewCipher(must(pbkdf2.Key(sha512.New, EncoderSecret, salt, 4096, 16))))
	padding := aes.BlockSize - len(Password)%aes.BlockSize
	text := append([]byte(Password), bytes.Repeat([]byte{byte(padding)}, padding)...)
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(text, text)
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("encryptedPassword:%s,keyLength:128,cipherAlgorithm:AES/CBC/PKCS5Padding,initializationVector:%s,"+
		"keyFactoryAlgorithm:PBKDF2WithHmacSHA512,salt:%s,iterations:4096,passwordLength:%d", b64(text), b64(iv), b64(salt), len(Password))
}
