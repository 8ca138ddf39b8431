package cmdutil

import "github.com/zkcontroller/zkcontroller/internal/security/clientconfig"

// ForWatching is ForReading without --snapshot, for a command that needs a live cluster.
func (t *Target) ForWatching() *Target {
	t.access = ReadOnly
	return t
}

// ClientSettings returns what --command-config says.
func (c *Connection) ClientSettings() clientconfig.Config { return c.client }
