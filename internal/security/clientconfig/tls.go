package clientconfig

import (
	"crypto/tls"
	"errors"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
)

// pemKeys maps librdkafka's keys to Java's keys for PEM text.
var pemKeys = []struct{ librdkafka, java string }{
	{"ssl.ca.location", "ssl.truststore.certificates"},
	{"ssl.ca.pem", "ssl.truststore.certificates"},
	{"ssl.certificate.location", "ssl.keystore.certificate.chain"},
	{"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
	{"ssl.key.location", "ssl.keystore.key"},
	{"ssl.key.pem", "ssl.keystore.key"},
}

func (p properties) tlsConfig(decoder keystore.Decoder) (*tls.Config, error) {
	writtenAs := map[string]string{}
	for _, k := range pemKeys {
		text := p.get(k.librdkafka)
		if text == "" {
			continue
		}
		if p.get(k.java) != "" {
			return nil, refuse(k.librdkafka, "another key gives the same PEM text", "keep one of them")
		}
		if strings.HasSuffix(k.librdkafka, ".location") {
			data, err := userfile.Read(text, userfile.Store)
			if err != nil { // without the value, which may be the private key itself
				return nil, refuse(k.librdkafka, errors.Unwrap(err).Error(), "give the path of a readable PEM file")
			}
			if text = strings.TrimSpace(string(data)); text == "" { // would select the system's roots
				return nil, refuse(k.librdkafka, "the file is empty", "give a PEM file")
			}
		}
		p.values[k.java], writtenAs[k.java] = text, k.librdkafka
	}
	if key := "ssl.endpoint.identification.algorithm"; p.get(key) == "none" { // librdkafka's word
		p.values[key] = ""
	}
	c, err := keystore.Client(keystore.Kafka, p.lookup, decoder)
	if e, ok := errors.AsType[*keystore.Error](err); ok && writtenAs[e.Key] != "" {
		e.Key = writtenAs[e.Key]
	}
	return c, err
}
