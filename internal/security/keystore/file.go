package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

const convert = "give a PEM, PKCS12 or JKS file (keytool -importkeystore converts others)"

// file is the contents of a store.
type file struct {
	settings
	kind           string // keystore or truststore
	path, password string
	isPEM          bool
	data           []byte
}

func (s settings) open(kind string) (file, error) {
	f := file{settings: s, kind: kind, path: s.get(kind + ".location"), password: s.get(kind + ".password")}
	var err error
	f.data, err = userfile.Read(f.path, userfile.Store)
	switch {
	case err != nil:
		return f, s.refuse(kind+".location", err.Error(), "give the path of a readable file")
	case !IsJKS(f.data) && bytes.Contains(f.data, []byte("-----BEGIN ")):
		f.isPEM = true
	case !IsJKS(f.data) && !bytes.HasPrefix(f.data, []byte{0x30}):
		return f, f.unusable("is not a key or trust store", convert)
	case s.decoder == nil:
		return f, f.unusable("is a PKCS12 or JKS store, which only the zkcontroller command reads", "give a PEM file")
	}
	return f, nil
}

func (f file) unusable(reason, remedy string) error {
	return f.refuse(f.kind+".location", f.path+" "+reason, remedy)
}

// explain adds the key and the path to an error of the Decoder.
func (f file) explain(err error) error {
	switch e, hasRemedy := errors.AsType[*Error](err); {
	case err == nil:
		return nil
	case hasRemedy:
		return f.unusable(e.Reason, e.Remedy)
	case errors.Is(err, ErrPassword) && f.password == "":
		return f.refuse(f.kind+".password", f.path+" needs a password", "set this key to the store's password")
	case errors.Is(err, ErrPassword):
		return f.refuse(f.kind+".password", "the password of "+f.path+" is incorrect", "give the store's password")
	case errors.Is(err, ErrKeyPassword):
		remedy := "set this key to the private key's password"
		if f.prefix == ZooKeeper {
			remedy = "give the private key the store's password with keytool -keypasswd"
		}
		return f.refuse(f.keyPassword(), "the private key in "+f.path+" has another password", remedy)
	}
	return f.unusable(err.Error(), convert)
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

// hasEscapedLineBreaks reports whether PEM text was copied from a JSON string or the like.
func hasEscapedLineBreaks(text string) bool {
	return strings.Contains(text, `-----\n`) || strings.Contains(text, `-----\r\n`)
}

func (s settings) refuseEscapedLineBreaks(name string) error {
	return s.refuse(name, `the PEM text has the two characters \n in place of line breaks`, "replace each by a line break")
}

// pemCertificates returns at least one certificate from the text that the named key gives.
func (s settings) pemCertificates(name, text string) ([]*x509.Certificate, error) {
	const remedy = "give certificates from BEGIN CERTIFICATE to END CERTIFICATE"
	var certificates []*x509.Certificate
	for i, block := range pemBlocks(text, "CERTIFICATE") {
		if block.Bytes == nil && hasEscapedLineBreaks(text) {
			return nil, s.refuseEscapedLineBreaks(name)
		}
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
