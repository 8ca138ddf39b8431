package registration

import (
	"encoding/json"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DecodeAnyBroker is zkpaths.DecodeBroker for tools, which also meet other vendors' clusters.
// It accepts their names of security protocols, such as Hortonworks' PLAINTEXTSASL.
// Apache Kafka's controller does not, so neither does ours.
func DecodeAnyBroker(id kafka.BrokerID, data []byte) (zkpaths.Registration, error) {
	r, err := zkpaths.DecodeBroker(id, data)
	if err != nil {
		if standard, again := zkpaths.DecodeBroker(id, StandardRegistration(data)); again == nil {
			return standard, nil
		}
	}
	return r, err
}

// StandardRegistration returns a broker's payload with Apache Kafka's names of the
// security protocols. It returns data itself if there is nothing to translate.
func StandardRegistration(data []byte) []byte {
	var fields map[string]json.RawMessage
	var r struct {
		Version   int
		Endpoints []string
		Protocols map[string]string `json:"listener_security_protocol_map"`
	}
	text := jsonerr.TrimMark(data)
	if json.Unmarshal(text, &fields) != nil || json.Unmarshal(text, &r) != nil {
		return data
	}
	if r.Protocols == nil && r.Version < 4 { // a listener is named after its protocol
		r.Protocols = map[string]string{}
		for _, e := range r.Endpoints {
			name, _, _ := strings.Cut(strings.ToUpper(e), "://")
			r.Protocols[name] = name
		}
	}
	translated := false
	for listener, name := range r.Protocols {
		if standard, ok := vendorProtocol(name); ok {
			r.Protocols[listener], translated = standard.String(), true
		}
	}
	if !translated {
		return data
	}
	fields["listener_security_protocol_map"], _ = json.Marshal(r.Protocols) // strings and valid JSON cannot fail
	standard, _ := json.Marshal(fields)
	return standard
}

// vendorProtocol returns the protocol that a name other than Kafka's is made of.
func vendorProtocol(name string) (kafka.SecurityProtocol, bool) {
	if _, err := kafka.ParseSecurityProtocol(name); err == nil {
		return 0, false
	}
	has := func(word string) bool { return strings.Contains(strings.ToUpper(name), word) }
	switch {
	case has("SASL") && has("SSL"):
		return kafka.SASLSSL, true
	case has("SASL"):
		return kafka.SASLPlaintext, true
	case has("SSL"):
		return kafka.SSL, true
	}
	return kafka.Plaintext, has("PLAINTEXT")
}
