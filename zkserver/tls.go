package zkserver

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
)

// StoreDecoder reads PKCS12 and JKS stores and encrypted PEM keys. This package has
// none of its own, because that would add third-party modules to every importer. For its methods, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/security/keystore Decoder
type StoreDecoder = keystore.Decoder

// tls reads the ssl.* keys.
func (s *settings) tls() (*tls.Config, error) {
	unsupported := s.certificateChecks()
	names, values := keystore.ZooKeeperNames(), map[string]string{}
	for key, name := range names {
		values[key] = s.take(name)
	}
	if err := cmp.Or(unsupported, s.passwordFile(values, "keyStore"), s.passwordFile(values, "trustStore"), s.clientAuth(values)); err != nil {
		return nil, err
	}
	conf, err := keystore.Server(keystore.ZooKeeper, func(key string) (string, bool) {
		value := values[strings.TrimPrefix(key, keystore.ZooKeeper)]
		return value, value != ""
	}, s.decoder)
	if e, ok := errors.AsType[*keystore.Error](err); ok {
		e.Key = cmp.Or(names[strings.TrimPrefix(e.Key, keystore.ZooKeeper)], e.Key)
	}
	return conf, err
}

// passwordFile replaces a store's password by the contents of its passwordPath, if that is set.
func (s *settings) passwordFile(values map[string]string, store string) error {
	key := "ssl." + store + ".passwordPath"
	path := s.take(key)
	if path == "" {
		return nil
	}
	text, err := userfile.Read(path, userfile.Settings)
	if err != nil {
		return fmt.Errorf("read %s: %w", key, err)
	}
	values[strings.ToLower(store)+".password"] = strings.TrimRight(string(text), "\r\n")
	return nil
}

// clientAuth translates ssl.clientAuth, whose default is need, and checks that the stores it needs are named.
func (s *settings) clientAuth(values map[string]string) error {
	given := cmp.Or(s.take("ssl.clientAuth"), "need")
	mode := map[string]string{"need": "required", "want": "requested", "none": "none"}[strings.ToLower(given)]
	switch {
	case values["keystore.location"] == "":
		return errors.New("ssl.keyStore.location is not set: give a store with the server's key and certificate")
	case mode == "":
		return fmt.Errorf("ssl.clientAuth is %q: it must be need, want or none", given)
	case mode == "none":
		values["truststore.location"], values["truststore.password"] = "", ""
	case values["truststore.location"] == "":
		return errors.New("ssl.trustStore.location is not set, which ssl.clientAuth=need and want ask for: give a trust store, or ssl.clientAuth=none")
	}
	values["client.auth"] = mode
	return nil
}

// certificateChecks rejects keys that ask for certificate checks that this server lacks.
func (s *settings) certificateChecks() error {
	for _, key := range []string{"ssl.crl", "ssl.ocsp", "ssl.clientHostnameVerification"} {
		if on, err := s.enabled(key); err != nil {
			return err
		} else if on {
			return fmt.Errorf("%s=true asks for a check of certificates that this server does not make: remove the key, or use Apache ZooKeeper", key)
		}
	}
	if provider := s.take("ssl.authProvider"); provider != "" && provider != "x509" {
		return fmt.Errorf("ssl.authProvider is %q: only x509 is supported", provider)
	}
	return nil
}
