package nodesecurity

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/principal"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	clientAuthKey = "ssl.client.auth"
	rulesKey      = "ssl.principal.mapping.rules"
)

func (s scope) serverTLS(server *wire.ServerSecurity) (err error) {
	if server.TLS, err = keystore.Server(keystore.Kafka, s.lookup, s.Decoder); err != nil {
		return s.storeError(err)
	}
	if s.protocol() == kafka.SASLSSL {
		if s.name(clientAuthKey) == clientAuthKey && server.TLS.ClientAuth != tls.NoClientCert {
			server.TLS.ClientAuth = tls.NoClientCert
			s.warn("as in Kafka, " + clientAuthKey + " does not apply to SASL_SSL listeners; set " + s.own(clientAuthKey) + " to ask for certificates there")
		}
		return nil
	}
	if server.Rules, err = principal.ParseRules(s.get(rulesKey)); err != nil {
		return s.refuse(rulesKey, err.Error(), "correct the rule")
	}
	return nil
}

func (s scope) clientTLS(c *wire.ClientSecurity, own *wire.ServerSecurity) (err error) {
	if c.TLS, err = keystore.Client(keystore.Kafka, s.lookup, s.Decoder); err != nil {
		return s.storeError(err)
	}
	if s.protocol() == kafka.SSL {
		// Only messages use a client's rules, and real brokers accept patterns that Go does not.
		c.Rules, _ = principal.ParseRules(s.get(rulesKey))
	}
	if own == nil {
		return nil
	}
	return s.verifyOwnCertificate(own.TLS)
}

// storeError gives an error of package keystore the name under which its key is set.
func (s scope) storeError(err error) error {
	if e, ok := errors.AsType[*keystore.Error](err); ok {
		return s.refuse(e.Key, e.Reason, e.Remedy)
	}
	return err
}

// verifyOwnCertificate checks the key store against the trust store, as Kafka does at startup.
func (s scope) verifyOwnCertificate(c *tls.Config) error {
	const consequence = "brokers could not connect to each other: "
	key := "ssl.keystore.location"
	if s.get(key) == "" {
		key = "ssl.keystore.certificate.chain"
	}
	own := c.Certificates[0]
	options := x509.VerifyOptions{Roots: c.ClientCAs, Intermediates: x509.NewCertPool()}
	issuers, _ := x509.ParseCertificates(bytes.Join(own.Certificate[1:], nil)) // package keystore has parsed them
	for _, issuer := range issuers {
		options.Intermediates.AddCert(issuer)
	}
	if _, err := own.Leaf.Verify(options); err != nil {
		e, _ := errors.AsType[*tlsconn.Error](tlsconn.Explain(&tls.CertificateVerificationError{Err: err}))
		return s.refuse(key, consequence+e.Cause, e.Remedy)
	}
	options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if _, err := own.Leaf.Verify(options); err != nil && c.ClientAuth != tls.NoClientCert {
		return s.refuse(key, consequence+"the certificate is not valid for clients", "issue it with the extended key usages serverAuth and clientAuth")
	}
	return nil
}
