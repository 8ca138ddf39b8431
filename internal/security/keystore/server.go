package keystore

import (
	"crypto/tls"
	"strings"
)

// Server is like Client for a listener. It requires a key store, and reads client.auth.
func Server(prefix string, lookup func(key string) (value string, given bool), decoder Decoder) (*tls.Config, error) {
	s := settings{prefix, lookup, decoder}
	c, err := s.config(s.setClientAuth)
	if err != nil {
		return nil, err
	}
	if len(c.Certificates) == 0 {
		return nil, s.refuse("keystore.location", "a TLS listener needs a key store", "give a store with the server's private key and certificate")
	}
	c.ClientCAs, c.RootCAs = c.RootCAs, nil
	return c, nil
}

func (s settings) setClientAuth(c *tls.Config) error {
	switch strings.ToLower(s.get("client.auth")) {
	case "", "none":
	case "requested":
		c.ClientAuth = tls.VerifyClientCertIfGiven
	case "required":
		c.ClientAuth = tls.RequireAndVerifyClientCert
	default:
		return s.refuse("client.auth", "unknown value", "give none, requested or required")
	}
	return nil
}
