package zkmeta

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// At startup, a broker decodes the configuration of every topic, broker, client, user and ip, whether or not it concerns
// that broker. It takes a payload of any other wrong form for no settings, but exits over a value that is not a JSON string.

// UnquotedConfig is a configuration znode that has such values.
type UnquotedConfig struct {
	Path string
	Stat zkpaths.Stat
	// Strings has the other settings, and Unquoted these values as JSON text.
	Strings, Unquoted map[string]string
	// Secret is set if the znode may have a secret. Strings is then nil, and Unquoted has only keys.
	Secret bool
}

// HasUnquoted reports whether data is a configuration with a value that is not a string.
func HasUnquoted(data []byte) bool {
	for _, raw := range rawSettings(data) {
		if raw[0] != '"' {
			return true
		}
	}
	return false
}

// decodeUnquoted returns nil unless data has such a value.
func decodeUnquoted(p string, data []byte, stat zkpaths.Stat) *UnquotedConfig {
	if !HasUnquoted(data) { // redacting costs much more, and a cluster can have tens of thousands of users
		return nil
	}
	as := p
	if SecretPath(p) { // under its own path, a user's znode would lose its keys too
		as = zkpaths.Config + "/"
	}
	clean, leftOut := Redact(as, data)
	u := &UnquotedConfig{Path: p, Stat: stat, Strings: map[string]string{}, Unquoted: map[string]string{}, Secret: leftOut != nil || SecretPath(p)}
	for key, raw := range rawSettings(clean) {
		var text string
		if raw[0] == '"' && json.Unmarshal(raw, &text) == nil {
			u.Strings[key] = text
		} else {
			u.Unquoted[key] = string(raw)
		}
	}
	if len(u.Unquoted) == 0 {
		return nil
	}
	if u.Secret {
		u.Strings = nil
		for key := range u.Unquoted {
			u.Unquoted[key] = ""
		}
	}
	return u
}

// rawSettings returns the members of the object "config", or nil if Kafka would find none.
func rawSettings(data []byte) map[string]json.RawMessage {
	var payload, settings map[string]json.RawMessage
	first := json.NewDecoder(bytes.NewReader(jsonerr.TrimMark(data))) // Kafka ignores what follows the first value
	if !utf8.Valid(data) || first.Decode(&payload) != nil || json.Unmarshal(payload["config"], &settings) != nil {
		return nil
	}
	return settings
}

// fatalSettings returns the unquoted values, sorted by key.
func (u *UnquotedConfig) fatalSettings() (all []FatalSetting) {
	for _, key := range slices.Sorted(maps.Keys(u.Unquoted)) {
		s := FatalSetting{Path: u.Path, Key: key, Why: "the value is not a string", Unquoted: u}
		if value := u.Unquoted[key]; isScalar(value) {
			s.Why = value + " is not a string"
		}
		if path.Dir(u.Path) == zkpaths.ConfigIPs {
			s.Since = kafka.V2_8IV0
		}
		all = append(all, s)
	}
	return all
}

// isScalar reports whether JSON text is a number or a boolean.
func isScalar(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil || text == "true" || text == "false"
}

// entityConfig matches the znodes that brokers decode, and not the directories between them.
var entityConfig = regexp.MustCompile(`^/config/((topics|brokers|clients|ips)/[^/]+|users/[^/]+(/clients/[^/]+)?)$`)

// ReadOtherUnquoted looks for unquoted values in the configurations that a Cluster lacks: the quotas, and those of
// topics that do not exist. It passes over what an ACL hides, such as the users of a secured cluster.
func (c *Cluster) ReadOtherUnquoted(ctx context.Context, src Source) (all []FatalSetting, err error) {
	roots := []string{zkpaths.ConfigClients, zkpaths.ConfigUsers, zkpaths.ConfigIPs}
	for _, name := range c.Children[zkpaths.ConfigTopics] {
		if p := zkpaths.TopicConfigPath(name); c.Topic(name) == nil && c.Problem(p) == nil {
			roots = append(roots, p)
		}
	}
	tree, err := Copy(ctx, src, roots)
	for z := range tree.Below(zkpaths.Config) {
		if u := decodeUnquoted(z.Path, z.Data, z.Stat); u != nil && entityConfig.MatchString(z.Path) {
			all = append(all, u.fatalSettings()...)
		}
	}
	return all, err
}
