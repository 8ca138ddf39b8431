package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

const hidden = configkeys.Hidden

// Refuse returns a *ValueError about the setting. It does not contain a secret value.
func (s Setting) Refuse(reason, remedy string) error {
	if r, joined := configkeys.JoinedSecret(s.Key, s.Value); joined {
		reason, remedy = r.Reason, r.Remedy // the given reason may quote the value
	}
	return &ValueError{Key: s.Key, Value: s.redacted().Value, Origin: s.Origin, Reason: reason, Remedy: remedy}
}

func (s Setting) redacted() Setting {
	s.Value = configkeys.Printable(s.Key, s.Value)
	return s
}

// Lookup returns a key's value and origin. Unlike Settings it does not hide secrets.
func (c *Config) Lookup(key string) Setting {
	e := c.settings[key]
	return Setting{Key: key, Value: e.value, Origin: e.origin.text()}
}

// Settings returns every key that some command acts on, first those that have a
// field, last those of single listeners. Secrets are hidden.
func (c *Config) Settings() []Setting {
	var out []Setting
	for _, r := range table {
		s := c.Lookup(r.key).redacted()
		if user, _, ok := strings.Cut(c.ZKDigest, ":"); ok && s.Key == digestKey {
			s.Value = user + ":" + hidden
		}
		out = append(out, s)
	}
	for k := range configkeys.All() {
		if k.By != 0 && !hasField(k.Name) {
			out = append(out, c.Lookup(k.Name).redacted())
		}
	}
	for _, name := range c.GivenKeys() {
		if strings.HasPrefix(name, configkeys.ListenerPrefix) && !configkeys.Ignored(name, c.Lookup(name).Value, configkeys.Everything) {
			out = append(out, c.Lookup(name).redacted())
		}
	}
	return out
}

// Given reports whether a key was set by anything but its default.
func (c *Config) Given(key string) bool { return c.OriginOf(key).Layer != FromDefault }

// GivenKeys returns all keys that were set, known or not, sorted.
func (c *Config) GivenKeys() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.settings)), func(key string) bool { return !c.Given(key) })
}
