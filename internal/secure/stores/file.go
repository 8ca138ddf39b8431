package stores

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
	"software.sslmate.com/src/go-pkcs12"
)

const (
	convert      = "give a PEM, PKCS12 or JKS file (keytool -importkeystore converts others)"
	maxStoreSize = 16 << 20
)

type format int

const (
	formatPEM format = iota
	formatPKCS12
	formatJKS
)

// file is the contents of a store.
type file struct {
	settings
	kind           string // keystore or truststore
	path, password string
	format         format
	data           []byte
}

func (s settings) open(kind string) (file, error) {
	f := file{settings: s, kind: kind, path: s.get(kind + ".location"), password: s.get(kind + ".password")}
	r, err := os.Open(f.path)
	if err == nil {
		defer r.Close()
		f.data, err = io.ReadAll(io.LimitReader(r, maxStoreSize))
	}
	switch {
	case err != nil:
		return f, s.refuse(kind+".location", err.Error(), "give the path of a readable file")
	case bytes.HasPrefix(f.data, []byte{0xFE, 0xED, 0xFE, 0xED}):
		f.format = formatJKS
	case bytes.Contains(f.data, []byte("-----BEGIN ")):
		f.format = formatPEM
	case bytes.HasPrefix(f.data, []byte{0x30}):
		f.format = formatPKCS12
	default:
		return f, f.unusable("is not a key or trust store", convert)
	}
	return f, nil
}

func (f file) unusable(reason, remedy string) error {
	return f.refuse(f.kind+".location", f.path+" "+reason, remedy)
}

// explain translates an error of the libraries, most of which have no type.
func (f file) explain(err error) error {
	says := func(text string) bool { return strings.Contains(err.Error(), text) }
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword), says("got invalid digest"):
		if f.password == "" {
			return f.refuse(f.kind+".password", f.path+" needs a password", "set this key to the store's password")
		}
		return f.refuse(f.kind+".password", "the password of "+f.path+" is incorrect", "give the store's password")
	case says("exactly one key bag"):
		return f.unusable("has several private keys", "copy one to a new store with keytool -importkeystore -srcalias ALIAS")
	case says("private key missing"):
		return f.noKey()
	case says("not marked as trusted"), says("only certificate bags"), says("exactly 1 items in the authenticated safe"):
		return f.unusable("has entries that are not trusted certificates", "make a trust store with keytool -importcert, or give a PEM file")
	case says("unknown algorithm"):
		return f.unusable("has a key of an unsupported algorithm such as DSA", "make a key with keytool -genkeypair -keyalg RSA or EC")
	case says("asn1:"), says("EOF"):
		return f.unusable("is damaged or of another format", convert)
	}
	return f.unusable(fmt.Sprintf("cannot be read (%v)", err), convert)
}

func (f file) noKey() error {
	return f.unusable("has no private key", "give the key store, not the trust store")
}

// loadJKS reads a trust store even without a password, as Java does.
func (f file) loadJKS() (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	err := store.Load(bytes.NewReader(f.data), jksPassword(f.password))
	if err == nil || f.kind == "truststore" && f.password == "" && err.Error() == "got invalid digest" {
		return store, nil
	}
	return store, f.explain(err)
}

// jksPassword returns Latin-1, because the library takes each byte for one Java character.
func jksPassword(password string) []byte {
	if latin, err := charmap.ISO8859_1.NewEncoder().String(password); err == nil {
		password = latin
	}
	return []byte(password)
}

var pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END `)

// pemBlocks returns the blocks whose type ends in suffix; Bytes is nil if one is not base64.
// Unlike pem.Decode it needs no line breaks, which a properties file removes.
func pemBlocks(text, suffix string) []pem.Block {
	var blocks []pem.Block
	for _, m := range pemBlock.FindAllStringSubmatch(text, -1) {
		if !strings.HasSuffix(m[1], suffix) {
			continue
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(m[2]), ""))
		if err != nil {
			der = nil
		}
		blocks = append(blocks, pem.Block{Type: m[1], Bytes: der})
	}
	return blocks
}

// pemCertificates returns at least one certificate from the text that the named key gives.
func (s settings) pemCertificates(name, text string) ([]*x509.Certificate, error) {
	const remedy = "give certificates from BEGIN CERTIFICATE to END CERTIFICATE"
	var certificates []*x509.Certificate
	for i, block := range pemBlocks(text, "CERTIFICATE") {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, s.refuse(name, fmt.Sprintf("certificate %d cannot be read (%v)", i+1, err), remedy)
		}
		certificates = append(certificates, c)
	}
	if len(certificates) == 0 {
		return nil, s.refuse(name, "there is no PEM certificate", remedy)
	}
	return certificates, nil
}
