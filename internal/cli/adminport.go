package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/cli/adminclient"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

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

func adminConfigFlag(cmd *cobra.Command) {
	cmd.Flags().String(commandConfig, "", "`FILE` of client properties with the stores for a secured admin port")
}

// adminTransport returns the way to an admin port: with TLS if --command-config is given.
func adminTransport(cmd *cobra.Command) (adminclient.Transport, error) {
	c, err := readCommandConfig(cmd)
	if err == nil && c.File != "" && c.TLS() == nil {
		err = usageError("--command-config %s: an admin port accepts only certificates; give a file with security.protocol=SSL and a key store", c.File)
	}
	return adminclient.Transport{TLS: c.TLS()}, err
}

// adminRefusal returns an error with exit code 4 if err is about certificates or rights, or else nil.
func adminRefusal(address string, err error) error {
	if e, ok := errors.AsType[adminclient.Refusal](err); ok {
		return errkind.Refused.Errorf("--admin %s: %w", address, e)
	}
	return nil
}
