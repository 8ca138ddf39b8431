package cmdutil

import (
	"os"

	"github.com/zkcontroller/zkcontroller/internal/security/kerberos"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// KerberosLogin is the program's sasl.Kerberos.
func KerberosLogin(options map[string]string, service string) (*sasl.Login, error) {
	client, err := kerberos.New(options, os.Getenv("KAFKA_OPTS"))
	if err != nil {
		return nil, err
	}
	return sasl.NewLogin(client.Mechanism(client.BrokerName(service)), client.Principal()), nil
}

// zooKeeperKerberos returns the login to ZooKeeper for the options of a Krb5LoginModule.
func zooKeeperKerberos(options map[string]string) (*sasl.Login, error) {
	flags := os.Getenv("KAFKA_OPTS")
	client, err := kerberos.New(options, flags)
	if err != nil {
		return nil, err
	}
	return sasl.NewLogin(client.Mechanism(client.ZooKeeperName(flags)), client.Principal()), nil
}
