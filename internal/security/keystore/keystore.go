package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
)

// identity is a private key and the certificates stored with it, in any order.
type identity struct {
	key          any
	certificates []*x509.Certificate
}

func (s settings) setCertificate(c *tls.Config) (err error) {
	var id identity
	source := "keystore.location"
	key, chain := s.get("keystore.key"), s.get("keystore.certificate.chain")
	switch inline, path := key != "" || chain != "", s.get(source); {
	case inline && path != "":
		text := "keystore.key"
		if key == "" {
			text = "keystore.certificate.chain"
		}
		return s.refuse(text, s.prefix+source+" is given too", "keep one of them")
	case inline:
		source = "keystore.certificate.chain"
		id, err = s.pemIdentity("keystore.key", key, source, chain)
	case path != "":
		id, err = s.readKeyStore()
	case s.get("keystore.password") != "":
		return s.refuse("keystore.password", "there is no key store", "set "+s.prefix+source)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	certificate, ok := id.chain()
	if !ok {
		return s.refuse(source, "no certificate matches the private key", "give the certificate that was issued for this key")
	}
	c.Certificates = []tls.Certificate{certificate}
	return nil
}

// chain returns the key's certificate followed by its issuers. A PKCS12 file also has
// unrelated and repeated certificates, which a Java server would refuse.
func (id identity) chain() (tls.Certificate, bool) {
	out, rest := tls.Certificate{PrivateKey: id.key}, slices.Clone(id.certificates)
	signer, ok := id.key.(crypto.Signer)
	if !ok {
		return out, false
	}
	i := slices.IndexFunc(rest, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && public.Equal(signer.Public())
	})
	for i >= 0 {
		last := rest[i]
		out.Leaf, out.Certificate = cmp.Or(out.Leaf, last), append(out.Certificate, last.Raw)
		rest = slices.DeleteFunc(rest, last.Equal)
		i = slices.IndexFunc(rest, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
	}
	return out, out.Leaf != nil
}

func (s settings) readKeyStore() (identity, error) {
	f, err := s.open("keystore")
	switch {
	case err != nil:
		return identity{}, err
	case f.isPEM:
		return s.pemIdentity("keystore.location", string(f.data), "keystore.location", string(f.data))
	}
	key, certificates, err := s.decoder.KeyStore(f.data, f.password, cmp.Or(s.get(s.keyPassword()), f.password))
	return identity{key, certificates}, f.explain(err)
}

// keyPassword returns the name of the key that decrypts a private key. ZooKeeper has no separate one.
func (s settings) keyPassword() string {
	if s.prefix == ZooKeeper {
		return "keystore.password"
	}
	return "key.password"
}

// pemIdentity reads two texts. The names are the keys that gave them.
func (s settings) pemIdentity(keyName, keyText, chainName, chainText string) (id identity, err error) {
	// Kafka may share the file, and does not read OpenSSL's default scheme.
	const reencode = "convert a copy of an RSA or EC key with openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES, which Kafka reads too"
	if s.prefix == Kafka && s.get("keystore.password") != "" {
		return id, s.refuse("keystore.password", "a PEM key store has no password", "remove the key; an encrypted private key needs ssl.key.password")
	}
	blocks := pemBlocks(keyText, "PRIVATE KEY")
	if len(blocks) != 1 {
		return id, s.refuse(keyName, "there is no PEM private key, or more than one", "give one private key and its certificates")
	}
	if blocks[0].Bytes == nil && hasEscapedLineBreaks(keyText) {
		return id, s.refuseEscapedLineBreaks(keyName)
	}
	if blocks[0].Bytes == nil && strings.Contains(keyText, "Proc-Type:") {
		return id, s.refuse(keyName, "the private key is encrypted in OpenSSL's traditional format", reencode)
	}
	switch der := blocks[0].Bytes; blocks[0].Type {
	case "RSA PRIVATE KEY":
		id.key, err = x509.ParsePKCS1PrivateKey(der)
	case "EC PRIVATE KEY":
		id.key, err = x509.ParseECPrivateKey(der)
	case "ENCRYPTED PRIVATE KEY":
		if s.decoder == nil {
			return id, s.refuse(keyName, "the private key is encrypted, which only the zkcontroller command reads", "decrypt a copy with openssl pkey")
		}
		if id.key, err = s.decoder.EncryptedKey(der, s.get(s.keyPassword())); errors.Is(err, ErrKeyPassword) {
			return id, s.refuse(s.keyPassword(), "the password of the encrypted private key is missing or incorrect", "set this key to its password")
		}
	default:
		id.key, err = x509.ParsePKCS8PrivateKey(der)
	}
	if err != nil {
		return id, s.refuse(keyName, "the private key is damaged, a DSA key, or encrypted with an unsupported cipher such as RC2", reencode)
	}
	id.certificates, err = s.pemCertificates(chainName, chainText)
	return id, err
}
