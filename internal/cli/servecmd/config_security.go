package servecmd

import (
	"cmp"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// nodeSecurity returns the security settings of the controller or brokers that the parts
// contain. checkConfig has already logged their warnings.
func nodeSecurity(c *config.Config, parts configkeys.Parts) (*nodesecurity.Settings, error) {
	src := nodesecurity.Source{Keys: sharedSettings(c, parts), ControllerOnly: parts&configkeys.Brokers == 0}
	if parts&(configkeys.Run|configkeys.OneBroker) != 0 {
		for _, l := range c.Listeners {
			src.Listeners = append(src.Listeners, l.Name)
		}
	}
	if len(src.Listeners) == 0 && !src.ControllerOnly {
		src.Listeners = []string{kafka.Plaintext.String()}
	}
	settings, err := loadSecurity(c, src)
	if err == nil {
		settings.Warnings = append(settings.Warnings, certificateWarnings(settings, c.AdvertisedListeners)...)
	}
	return settings, err
}

// certificateWarnings names the listeners whose certificates clients would refuse.
func certificateWarnings(settings *nodesecurity.Settings, advertised []config.Endpoint) (warnings []string) {
	for _, e := range advertised {
		warnings = append(warnings, settings.CertificateWarnings(e.Name, e.Host)...)
	}
	return warnings
}

// loadSecurity is nodesecurity.Load with the JAAS file of c, all formats of stores,
// and errors that say where a key was set.
func loadSecurity(c *config.Config, src nodesecurity.Source) (*nodesecurity.Settings, error) {
	file := cmdutil.JAASFile(c)
	src.JAASFile, src.Decoder, src.Kerberos = file.Value, java.Decoder{}, cmdutil.KerberosLogin
	settings, err := nodesecurity.Load(src)
	switch e, ok := errors.AsType[*nodesecurity.Error](err); {
	case ok && e.Key == nodesecurity.JAASFileKey:
		return nil, &config.ValueError{Key: file.Key, Value: file.Value, Origin: file.Origin, Reason: e.Reason, Remedy: e.Remedy}
	case ok:
		return nil, cmp.Or(c.Unresolved(e.Key), c.Lookup(e.Key).Refuse(e.Reason, e.Remedy))
	case err != nil:
		return nil, err
	}
	for _, name := range settings.Used {
		if err := c.Unresolved(name); err != nil {
			return nil, err
		}
	}
	return settings, setAdminSecurity(c, settings)
}

// checkBrokerStart returns the reason why broker --config would not start, or nil.
func checkBrokerStart(c *config.Config) error {
	const parts = configkeys.OneBroker | configkeys.Port | configkeys.ZooKeeperClient
	_, err := nodeSecurity(c, parts)
	return cmp.Or(cmdutil.CheckValues(c, parts), checkServerKeys(c, parts), err)
}

// setAdminSecurity applies zkc.admin.listener.
func setAdminSecurity(c *config.Config, s *nodesecurity.Settings) error {
	name := c.Lookup("zkc.admin.listener")
	if name.Value == "" {
		return nil
	}
	// Without a trust store, every public authority could issue a client's certificate.
	if s.Admin = s.Server(name.Value); s.Admin.Protocol() != kafka.SSL || s.Admin.TLS.ClientCAs == nil {
		return name.Refuse("the admin port could not verify clients", "name one of this node's listeners that has the protocol SSL and a trust store")
	}
	return nil
}
