package certtest

import (
	"bytes"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/zkcontroller/zkcontroller/internal/security/certs"
)

// The formats of stores, as in ssl.keystore.type.
const (
	PEM    = "PEM"
	PKCS12 = "PKCS12"
	JKS    = "JKS"
)

// Password protects every PKCS12 and JKS store. PEM files have none.
const Password = "store-s3cr3t"

// TrustStore writes the authority's certificate to a temporary file and returns its path.
func (a *Authority) TrustStore(t testing.TB, format string) string {
	t.Helper()
	switch format {
	case PKCS12:
		data, err := pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{a.root.Leaf}, Password)
		check(t, err)
		return write(t, "truststore.p12", data)
	case JKS:
		store := keystore.New()
		check(t, store.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{Certificate: a.root.jksChain()[0]}))
		return writeJKS(t, "truststore.jks", store)
	}
	return write(t, "truststore.pem", []byte(certs.ChainPEM(a.root.Certificate)))
}

// KeyStore writes the key and its chain to a temporary file and returns its path.
func (id Identity) KeyStore(t testing.TB, format string) string {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(id.PrivateKey)
	check(t, err)
	switch format {
	case PKCS12:
		issuers, err := x509.ParseCertificates(bytes.Join(id.Certificate.Certificate[1:], nil))
		check(t, err)
		data, err := pkcs12.Modern2023.Encode(id.PrivateKey, id.Leaf, issuers, Password)
		check(t, err)
		return write(t, "keystore.p12", data)
	case JKS:
		store := keystore.New()
		check(t, store.SetPrivateKeyEntry("key", keystore.PrivateKeyEntry{PrivateKey: key, CertificateChain: id.jksChain()}, []byte(Password)))
		return writeJKS(t, "keystore.jks", store)
	}
	return write(t, "keystore.pem", []byte(certs.PEM(id.Certificate)))
}

func (id Identity) jksChain() (chain []keystore.Certificate) {
	for _, der := range id.Certificate.Certificate {
		chain = append(chain, keystore.Certificate{Type: "X.509", Content: der})
	}
	return chain
}

func writeJKS(t testing.TB, name string, store keystore.KeyStore) string {
	t.Helper()
	var data bytes.Buffer
	check(t, store.Store(&data, []byte(Password)))
	return write(t, name, data.Bytes())
}

func write(t testing.TB, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(path, data, 0o600))
	return path
}
