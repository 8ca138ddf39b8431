package java

import (
	"bytes"
	"crypto/sha1"
	"crypto/x509"
	"errors"
	"slices"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"

	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
)

func loadJKS(data []byte, password string) (jks.KeyStore, error) {
	store := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	return store, explain(store.Load(bytes.NewReader(data), jksPassword(password)))
}

// withEmptyPassword gives a store the digest of the empty password. Java checks no digest if it has no password,
// but the library always does. It returns a damaged store as it is.
func withEmptyPassword(data []byte) []byte {
	rest := bytes.NewReader(data)
	if err := jks.New().Load(rest, nil); !errors.Is(explain(err), keystore.ErrPassword) {
		return data
	}
	entries := data[:len(data)-rest.Len()-sha1.Size]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), entries)) // the format's fixed salt
	return slices.Concat(entries, digest[:])
}

// jksPassword returns Latin-1, because the library takes each byte for one Java character.
func jksPassword(password string) []byte {
	if latin, err := charmap.ISO8859_1.NewEncoder().String(password); err == nil {
		password = latin
	}
	return []byte(password)
}

// jksKey returns the first private key and its chain.
func jksKey(data []byte, password, keyPassword string) (key any, chain []*x509.Certificate, err error) {
	store, err := loadJKS(data, password)
	if err != nil {
		return nil, nil, err
	}
	aliases := store.Aliases()
	i := slices.IndexFunc(aliases, store.IsPrivateKeyEntry)
	if i < 0 {
		return nil, nil, errNoKey
	}
	entry, err := store.GetPrivateKeyEntry(aliases[i], jksPassword(keyPassword))
	if err != nil {
		return nil, nil, keystore.ErrKeyPassword
	}
	if key, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
		return nil, nil, explain(err)
	}
	for _, stored := range entry.CertificateChain {
		c, err := x509.ParseCertificate(stored.Content)
		if err != nil {
			return nil, nil, explain(err)
		}
		chain = append(chain, c)
	}
	return key, chain, nil
}

// jksRoots returns what Java trusts: certificate entries, and the first certificate of each key.
// It skips those that Go cannot parse, which copies of Java's cacerts contain.
// Like Java, it needs no password.
func jksRoots(data []byte, password string) ([]*x509.Certificate, error) {
	if password == "" {
		data = withEmptyPassword(data)
	}
	store, err := loadJKS(data, password)
	if err != nil {
		return nil, err
	}
	var roots []*x509.Certificate
	for _, alias := range store.Aliases() {
		var trusted jks.Certificate
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			trusted = entry.Certificate
		} else if chain, _ := store.GetPrivateKeyEntryCertificateChain(alias); len(chain) > 0 {
			trusted = chain[0]
		}
		if root, err := x509.ParseCertificate(trusted.Content); err == nil {
			roots = append(roots, root)
		}
	}
	return roots, nil
}
