package krafttest

import (
	"bytes"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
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
	return password.Encoder{Secret: EncoderSecret, Salt: bytes.Repeat([]byte("salt"), 64), IV: [16]byte(bytes.Repeat([]byte("iv"), 8))}.Encode(Password)
}
