package cmdutil

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// AdminConfigFlag adds --command-config to a command that calls an admin port.
func AdminConfigFlag(cmd *cobra.Command) {
	cmd.Flags().String(CommandConfig, "", "client properties `FILE` for a secured admin port")
}

// AdminTransport returns the way to an admin port: with TLS if --command-config is given.
func AdminTransport(cmd *cobra.Command) (AdminPortTransport, error) {
	c, err := ReadCommandConfig(cmd)
	if err == nil && c.File != "" && c.TLS() == nil {
		err = UsageError("--command-config %s: an admin port accepts only certificates; give a file with security.protocol=SSL and a key store", c.File)
	}
	return AdminPortTransport{TLS: c.TLS()}, err
}

// AdminAddress returns HOST:PORT of the admin port that text names. It refuses https:// unless
// the transport has TLS.
func AdminAddress(text string, transport AdminPortTransport) (string, error) {
	e, err := parse.Address(text, parse.NoDefaultPort)
	if err != nil {
		return "", UsageError("--admin %s: %w", text, err)
	}
	if err := e.Check(transport.TLS != nil, false); err != nil {
		return "", UsageError("--admin %s: %w; give --command-config with a client certificate, such as admin.properties of dev --secure", text, err)
	}
	return e.String(), nil
}

// AdminRefusal returns an error with exit code 4 if err is about certificates or rights, or else nil.
func AdminRefusal(address string, err error) error {
	if e, ok := errors.AsType[AdminPortRefusal](err); ok {
		return errkind.Refused.Errorf("--admin %s: %w", address, e)
	}
	return nil
}
