package stores

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// setRoots leaves the system's roots in use only if no trust store is given.
func (s settings) setRoots(c *tls.Config) (err error) {
	var roots []*x509.Certificate
	switch text, path := s.get("truststore.certificates"), s.get("truststore.location"); {
	case text != "" && path != "":
		return s.refuse("truststore.location", s.prefix+"truststore.certificates is given too", "keep one of them")
	case text != "":
		roots, err = s.pemCertificates("truststore.certificates", text)
	case path != "":
		roots, err = s.readTrustStore()
	case s.get("truststore.password") != "":
		return s.refuse("truststore.password", "there is no trust store", "set "+s.prefix+"truststore.location")
	default:
		return nil
	}
	c.RootCAs = x509.NewCertPool()
	for _, root := range roots {
		c.RootCAs.AddCert(root)
	}
	return err
}

func (s settings) readTrustStore() ([]*x509.Certificate, error) {
	f, err := s.open("truststore")
	if err != nil {
		return nil, err
	}
	var roots []*x509.Certificate
	switch f.format {
	case formatPEM:
		roots, err = s.pemCertificates("truststore.location", string(f.data))
	case formatJKS:
		roots, err = f.jksRoots()
	case formatPKCS12:
		if roots, err = pkcs12.DecodeTrustStore(f.data, f.password); err != nil {
			err = f.explain(err)
		}
	}
	if err == nil && len(roots) == 0 {
		err = f.unusable("has no usable certificate", "add the authority's with keytool -importcert")
	}
	return roots, err
}

// jksRoots returns what Java trusts: certificate entries, and the first certificate of each key.
// It skips those that Go cannot parse, which copies of Java's cacerts contain.
func (f file) jksRoots() ([]*x509.Certificate, error) {
	store, err := f.loadJKS()
	if err != nil {
		return nil, err
	}
	var roots []*x509.Certificate
	for _, alias := range store.Aliases() {
		var trusted keystore.Certificate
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
