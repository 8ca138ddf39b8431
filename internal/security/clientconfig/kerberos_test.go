package clientconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

func TestKerberosCredentials(t *testing.T) {
	const (
		service = "sasl.kerberos.service.name=svc|"
		entry   = `a.Krb5LoginModule required principal="alice"`
		brokers = `KafkaServer { a.PlainLoginModule required username="b" password="s3cr3t"; a.Krb5LoginModule required principal="kfk/h1@R"; };`
	)
	for _, c := range [][3]string{ // properties, JAAS file, result
		{service + "sasl.jaas.config=" + entry + ";", brokers, "map[principal:alice] to svc."},
		{"sasl.jaas.config=" + entry + " serviceName=x;", "", "to x."},
		{service + "sasl.jaas.config=" + entry + " serviceName=x;", "", "keep one"},
		{"sasl.jaas.config=" + entry + ";", "", "set sasl.kerberos.service.name"},
		{service, brokers + "KafkaClient {" + entry + ";};", "map[principal:alice] to svc."},
		{"", brokers, "map[principal:kfk/h1@R] to kfk.logging in as the brokers"},
		{"sasl.mechanism=PLAIN", brokers, "no credentials for PLAIN"},
		{"sasl.kerberos.keytab=k|sasl.kerberos.principal=p", brokers, "map[keyTab:k principal:p useKeyTab:true] to kafka."},
		{"sasl.mechanisms=GSSAPI", "", "map[useTicketCache:true] to kafka."},
		{"sasl.username=a|sasl.password=s3cr3t", brokers, "not for GSSAPI"},
	} {
		t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+write(t, c[1]))
		var got string
		config, err := ReadWith(write(t, "security.protocol=SASL_PLAINTEXT|"+c[0]), nil, func(options map[string]string, name string) (*sasl.Login, error) {
			got = fmt.Sprint(options, " to ", name, ".")
			return new(sasl.Login), nil
		})
		if got += config.Note + fmt.Sprint(err); !strings.Contains(got, c[2]) || strings.Contains(got, "s3cr3t") || len(config.Ignored) > 0 {
			t.Errorf("%q: %s, ignoring %v; want %q", c[0], got, config.Ignored, c[2])
		}
	}
}
