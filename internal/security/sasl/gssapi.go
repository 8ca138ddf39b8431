package sasl

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	franz "github.com/twmb/franz-go/pkg/sasl"
)

// Kerberos's mechanism, which only clients support, with its login module and the key that names the brokers' service.
const (
	GSSAPI         = "GSSAPI"
	KerberosModule = "Krb5LoginModule"
	ServiceNameKey = "sasl.kerberos.service.name"
)

// TicketRemedy is the remedy if a broker refuses a ticket.
const TicketRemedy = "check that " + ServiceNameKey + " and the broker's host name give its principal, that its keytab is current, and that the clocks agree"

// Kerberos returns the Login for the options of a Krb5LoginModule and the brokers' service name. It is
// passed in from above, so that programs that only use zktest do not link a Kerberos library.
type Kerberos func(options map[string]string, service string) (*Login, error)

// NewLogin returns a Login for a mechanism of another package.
func NewLogin(mechanism franz.Mechanism, user string) *Login {
	return &Login{mechanism: mechanism, user: user}
}

// BrokerLogin returns the Login for brokers. service is the value of ServiceNameKey. k may be nil.
func (k Kerberos) BrokerLogin(options map[string]string, service string) (*Login, error) {
	switch option := options["serviceName"]; {
	case k == nil:
		return nil, errors.New("only the zkcontroller program can log in with Kerberos; use another mechanism")
	case service == "" && option == "":
		return nil, errors.New("the brokers' Kerberos service has no name; set " + ServiceNameKey + ", usually to kafka")
	case service != "" && option != "" && service != option:
		return nil, fmt.Errorf("serviceName is %q, but %s is %q; keep one of them", option, ServiceNameKey, service)
	default:
		return k(options, cmp.Or(service, option))
	}
}

// ShortName returns the first part of a principal, which Kafka's rule DEFAULT makes the user's name.
func ShortName(principal string) string {
	return principal[:strings.IndexAny(principal+"@", "/@")]
}
