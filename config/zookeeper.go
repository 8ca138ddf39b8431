package config

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// mergeZooKeeperTLS puts the zookeeper.ssl.* keys of a properties file over all other sources.
// Like Kafka's tools it ignores the file's other keys.
func (c *Config) mergeZooKeeperTLS(path string) error {
	if path == "" {
		return nil
	}
	var values map[string]string
	raw, err := userfile.Read(path, userfile.Settings)
	if err == nil {
		values, err = propfile.Parse(raw)
	}
	if err != nil {
		return fmt.Errorf("--zk-tls-config-file: %w; give a readable properties file with zookeeper.ssl.* keys", err)
	}
	for key, value := range values {
		if _, known := configkeys.Find(key); known && strings.HasPrefix(key, "zookeeper.ssl.") {
			c.settings[key] = Setting{Key: key, Value: strings.TrimSpace(value), Origin: "file " + path}
		}
	}
	enable := c.Lookup("zookeeper.ssl.client.enable")
	if values[enable.Key] == "" && !strings.EqualFold(enable.Value, "true") {
		return enable.Refuse("the connection would not be encrypted despite --zk-tls-config-file", "set it to true in "+path)
	}
	return nil
}
