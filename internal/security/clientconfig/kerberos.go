package clientconfig

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// kerberosLogin takes the credentials from librdkafka's keys, a JAAS entry for clients, the brokers' own
// entry, or the cache of kinit, in that order. named says that the file names the mechanism.
func (p properties) kerberosLogin(c *Config, named bool) (*sasl.Login, error) {
	const keytabKey = "sasl.kerberos.keytab"
	service, keytab := p.get(sasl.ServiceNameKey), p.get(keytabKey)
	source, entries, err := p.credentials()
	var options map[string]string
	switch brokers := brokersEntry(); {
	case keytab != "" && p.get(jaasKey) != "":
		return nil, refuse(keytabKey, jaasKey+" is given too", "keep one of them")
	case keytab != "":
		source, service = keytabKey, cmp.Or(service, "kafka")
		options = map[string]string{"useKeyTab": "true", "keyTab": keytab, "principal": p.get("sasl.kerberos.principal")}
	case err != nil:
		return nil, fmt.Errorf("%s: %w", source, err)
	case len(entries) > 1:
		return nil, refuse(source, "there are several login modules", "keep the one for "+sasl.GSSAPI)
	case len(entries) == 1 && entries[0].Module() != sasl.KerberosModule:
		return nil, refuse(source, "the credentials are not for GSSAPI (Kerberos), the default mechanism", "give a "+sasl.KerberosModule+", or set "+mechanismKey)
	case len(entries) == 1:
		options = entries[0].Options
	case brokers != nil:
		// Unlike a password, a ticket is of no use to a wrong server, so only Kerberos falls back on this section.
		source, options = "section KafkaServer of the JAAS file in KAFKA_OPTS", brokers
		service = cmp.Or(service, options["serviceName"], sasl.ShortName(options["principal"]))
		c.Note = "logging in as the brokers do (" + options["principal"] + "), because the JAAS file has KafkaServer but no KafkaClient"
	case named || service != "":
		source, service, options = "the ticket of kinit", cmp.Or(service, "kafka"), map[string]string{"useTicketCache": "true"}
	default:
		return nil, refuse(mechanismKey, "there are no credentials for GSSAPI (Kerberos), the default",
			"set "+jaasKey+", or give GSSAPI to use the ticket of kinit, or another mechanism")
	}
	login, err := p.kerberos.BrokerLogin(options, service)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return login, nil
}

// brokersEntry returns the options of the Krb5LoginModule in the JAAS file's section KafkaServer, or nil.
func brokersEntry() map[string]string {
	file, _ := jaas.ReadFile(jaas.Property(os.Getenv("KAFKA_OPTS"), jaas.FileProperty)) // credentials reports a bad file
	entries, _ := file.Section("KafkaServer")
	if i := slices.IndexFunc(entries, func(e jaas.Entry) bool { return e.Module() == sasl.KerberosModule }); i >= 0 {
		return entries[i].Options
	}
	return nil
}
