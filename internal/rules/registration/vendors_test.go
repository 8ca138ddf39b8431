package registration_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestOtherVendorsProtocols(t *testing.T) {
	for payload, want := range map[string]string{
		`{"version":3,"host":null,"port":-1,"endpoints":["PLAINTEXTSASL://h:1","SSL://h:2"]}`:            "PLAINTEXTSASL=SASL_PLAINTEXT SSL=SSL ",
		`{"version":4,"endpoints":["A://h:1"],"listener_security_protocol_map":{"A":"PLAINTEXTSASL"}}`:   "A=SASL_PLAINTEXT ",
		`{"version":2,"endpoints":["SSLSASL://h:1"]}`:                                                    "SSLSASL=SASL_SSL ",
		`{"version":2,"endpoints":["TRACESSL://h:1"]}`:                                                   "TRACESSL=SSL ",
		`{"version":3,"endpoints":["A://h:1"],"listener_security_protocol_map":{"A":"PLAINTEXTSASL"}}`:   "A=SASL_PLAINTEXT ",
		`{"version":3,"endpoints":["INTERNAL://h:1"]}`:                                                   "",
		`{"version":3,"endpoints":["PLAINTEXTSASL://h:1","INTERNAL://h:2"]}`:                             "",
		`{"version":4,"endpoints":["INTERNAL_SSL://h:1"]}`:                                               "",
		`{"version":4,"endpoints":["PLAINTEXTSASL://h:1"],"listener_security_protocol_map":{"B":"SSL"}}`: "",
		`null`: "",
		"\ufeff" + `{"version":2,"endpoints":["SSLSASL://h:1"]}`: "SSLSASL=SASL_SSL ",
	} {
		r, err := registration.DecodeAnyBroker(1, []byte(payload))
		got := ""
		for _, e := range r.Endpoints {
			got += e.Listener + "=" + e.Protocol.String() + " "
		}
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", payload, got, err, want)
		}
		if _, err := zkpaths.DecodeBroker(1, []byte(payload)); err == nil {
			t.Errorf("%s: the controller's decoder accepts it", payload)
		}
	}
}
