package config

import (
	"fmt"
	"maps"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// readZooKeeperTLS returns the zookeeper.ssl.* keys of a properties file, which override all other
// sources. Like Kafka's tools it ignores the file's other keys.
func readZooKeeperTLS(path string) (values map[string]string, err error) {
	if path == "" {
		return nil, nil
	}
	raw, err := userfile.Read(path, userfile.Settings)
	if err == nil {
		values, err = propfile.Parse(raw)
	}
	if err != nil {
		return nil, fmt.Errorf("--zk-tls-config-file: %w; give a readable properties file with zookeeper.ssl.* keys", err)
	}
	maps.DeleteFunc(values, func(key, _ string) bool {
		_, known := configkeys.Find(key)
		return !known || !strings.HasPrefix(key, "zookeeper.ssl.")
	})
	return values, nil
}

// checkZooKeeperTLS refuses a --zk-tls-config-file while TLS is off, unless that file itself turns it off.
func (c *Config) checkZooKeeperTLS(path string, values map[string]string) error {
	enable := c.Lookup("zookeeper.ssl.client.enable")
	if path != "" && values[enable.Key] == "" && !strings.EqualFold(enable.Value, "true") {
		return enable.Refuse("the connection would not be encrypted despite --zk-tls-config-file", "set it to true in "+path)
	}
	return nil
}
