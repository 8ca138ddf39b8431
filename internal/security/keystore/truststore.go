package keystore

import (
	"crypto/tls"
	"crypto/x509"
)

// setRoots leaves the system's roots in use only if no trust store is given.
func (s settings) setRoots(c *tls.Config) (err error) {
	var roots []*x509.Certificate
	switch text, path := s.get("truststore.certificates"), s.get("truststore.location"); {
	case text != "" && path != "":
		return s.refuse("truststore.certificates", s.prefix+"truststore.location is given too", "keep one of them")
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
	if f.isPEM {
		return s.pemCertificates("truststore.location", string(f.data))
	}
	roots, err := s.decoder.TrustStore(f.data, f.password)
	if err == nil && len(roots) == 0 {
		return nil, f.unusable("has no usable certificate", "add the authority's with keytool -importcert")
	}
	return roots, f.explain(err)
}
