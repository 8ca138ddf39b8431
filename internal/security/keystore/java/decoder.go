package java

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
)

// Decoder implements keystore.Decoder.
type Decoder struct{}

// KeyStore returns the private key and the certificates of a PKCS12 or JKS store.
func (Decoder) KeyStore(data []byte, password, keyPassword string) (any, []*x509.Certificate, error) {
	if keystore.IsJKS(data) {
		return jksKey(data, password, keyPassword)
	}
	key, first, others, err := pkcs12.DecodeChain(data, password)
	return key, append([]*x509.Certificate{first}, others...), explain(err)
}

// TrustStore returns the trusted certificates of a PKCS12 or JKS store.
func (Decoder) TrustStore(data []byte, password string) ([]*x509.Certificate, error) {
	if keystore.IsJKS(data) {
		return jksRoots(data, password)
	}
	roots, err := pkcs12.DecodeTrustStore(data, password)
	return roots, explain(err)
}

// EncryptedKey decrypts a PKCS#8 key.
func (Decoder) EncryptedKey(der []byte, password string) (key any, err error) {
	if old, ok := parsePBE(der); ok {
		return old.privateKey(password)
	}
	defer func() {
		if recover() != nil { // the library panics if the ciphertext or its IV has a wrong length
			err = errDamagedKey
		}
	}()
	key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
	if err != nil && (password == "" || err.Error() == "pkcs8: incorrect password") {
		return nil, keystore.ErrKeyPassword
	}
	return key, err
}

func unusable(reason, remedy string) error { return &keystore.Error{Reason: reason, Remedy: remedy} }

var errNoKey = unusable("has no private key", "give the key store, not the trust store")

// explain translates an error of the libraries, most of which have no type.
func explain(err error) error {
	says := func(text string) bool { return strings.Contains(err.Error(), text) }
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pkcs12.ErrIncorrectPassword), says("got invalid digest"):
		return keystore.ErrPassword
	case says("exactly one key bag"):
		return unusable("has several private keys", "copy one to a new store with keytool -importkeystore -srcalias ALIAS")
	case says("private key missing"):
		return errNoKey
	case says("not marked as trusted"), says("only certificate bags"), says("exactly 1 items in the authenticated safe"):
		return unusable("has entries that are not trusted certificates", "make a trust store with keytool -importcert, or give a PEM file")
	case says("unknown algorithm"):
		return unusable("has a key of an unsupported algorithm such as DSA", "make a key with keytool -genkeypair -keyalg RSA or EC")
	case says("asn1:"), says("EOF"):
		return errors.New("is damaged or of another format")
	}
	return fmt.Errorf("cannot be read (%w)", err)
}
