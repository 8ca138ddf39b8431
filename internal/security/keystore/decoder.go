package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
)

// Decoder reads the formats that the standard library cannot; see package java.
// With a nil Decoder only unencrypted PEM is accepted.
//
// An error is ErrPassword, ErrKeyPassword, an *Error without a key, or any other error.
// Its text or reason continues a sentence that begins with the file's path.
type Decoder interface {
	KeyStore(data []byte, password, keyPassword string) (key any, certificates []*x509.Certificate, err error)
	TrustStore(data []byte, password string) ([]*x509.Certificate, error)
	EncryptedKey(der []byte, password string) (key any, err error)
}

// Errors of a Decoder.
var (
	ErrPassword    = errors.New("incorrect store password")
	ErrKeyPassword = errors.New("incorrect key password")
)

// IsJKS reports whether data begins like a JKS store.
func IsJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xFE, 0xED, 0xFE, 0xED}) }
