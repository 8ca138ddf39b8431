package nodesecurity

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

func TestOnlyAHiddenControllerUsesKerberos(t *testing.T) {
	base := "security.inter.broker.protocol=SASL_PLAINTEXT|sasl.kerberos.service.name=kafka|" +
		jaasFile(t, `KafkaServer { `+plainEntry+` a.Krb5LoginModule required principal="kafka/h1"; };`) + "|"
	for text, want := range map[string]string{
		"": "map[principal:kafka/h1] to kafka<nil>",
		"listener.name.sasl_plaintext.sasl.kerberos.service.name=own":                                  "to own<nil>",
		"listener.name.sasl_plaintext.gssapi.sasl.jaas.config=a.Krb5LoginModule required principal=p;": "map[principal:p] to",
		"sasl.kerberos.service.name": "set sasl.kerberos.service.name",
		"listeners=PLAINTEXT":        "Kerberos is not supported on a node with a listener",
		"listeners=SASL_PLAINTEXT":   "Kerberos is not supported on a node with a listener",
	} {
		src, got := source(base+text), ""
		src.ControllerOnly = true
		src.Kerberos = func(options map[string]string, name string) (*sasl.Login, error) {
			got = fmt.Sprint(options, " to ", name)
			return new(sasl.Login), nil
		}
		_, err := Load(src)
		if got += fmt.Sprint(err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
}
