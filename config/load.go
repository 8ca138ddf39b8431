package config

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/spf13/viper"

	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// delimiter never occurs in a key, so viper does not split any.
const delimiter = "\x00"

// Load reads all sources, checks each value and calls Validate. It returns a *ValueError for
// an invalid value, and another error if the file cannot be read or parsed.
func Load(src Source) (*Config, error) {
	c := &Config{file: src.File, settings: map[string]Setting{}}
	var file map[string]string
	if src.File != "" {
		var err error
		if file, err = readFile(src.File); err != nil {
			return nil, err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(file)) {
		c.settings[key] = Setting{Key: key, Value: strings.TrimSpace(file[key]), Origin: "file " + src.File}
		if !hasField(key) && !strings.HasPrefix(key, propfile.ProvidersKey) && (src.Also == nil || !src.Also(key)) {
			c.unknown = append(c.unknown, key)
		}
	}
	if err := c.merge(src.Flags); err != nil {
		return nil, err
	}
	if err := c.mergeZooKeeperTLS(src.ZooKeeperTLSFile); err != nil {
		return nil, err
	}
	c.resolveReferences(file)
	c.computeDefaults(src)
	for _, r := range table {
		s := c.Lookup(r.key)
		if err := r.store(c, s.Value); err != nil {
			return nil, cmp.Or(c.Unresolved(r.key), s.Refuse(err.Error(), "give "+r.want))
		}
	}
	c.derive()
	return c, c.Validate()
}

// merge puts flags and variables over the file's settings, and defaults under them.
func (c *Config) merge(flags map[string]Flag) error {
	v := viper.NewWithOptions(viper.KeyDelimiter(delimiter))
	for key, f := range flags {
		if strings.HasPrefix(key, "listener.name.") { // no table can list these
			c.settings[key] = Setting{Key: key, Value: strings.TrimSpace(f.Value), Origin: "flag --" + f.Name}
		} else if _, ok := configkeys.Find(key); !ok {
			return fmt.Errorf("flag --%s sets %s, which is no key of the configuration", f.Name, key)
		}
		v.Set(key, f.Value)
	}
	for k := range configkeys.All() {
		s, inFile := c.settings[k.Name]
		if !inFile {
			s = Setting{Key: k.Name, Value: defaultOf(k), Origin: byDefault}
		}
		v.SetDefault(k.Name, s.Value)
		variables := k.Variables()
		if err := v.BindEnv(append([]string{k.Name}, variables...)...); err != nil {
			return fmt.Errorf("bind the environment of %s: %w", k.Name, err)
		}
		if f, ok := flags[k.Name]; ok {
			s.Origin = "flag --" + f.Name
		} else if i := slices.IndexFunc(variables, func(name string) bool { return os.Getenv(name) != "" }); i >= 0 {
			s.Origin = "environment " + variables[i]
		}
		s.Value = strings.TrimSpace(v.GetString(k.Name))
		c.settings[k.Name] = s
	}
	return nil
}

// defaultOf returns Kafka's default, unless a key that is not given means something else here.
func defaultOf(k configkeys.Key) string {
	switch k.Name {
	case "listeners", "log.dir": // a hidden controller; records in memory
		return ""
	case "zookeeper.connection.timeout.ms": // the session timeout
		return "0"
	case "inter.broker.protocol.version":
		release, _, _ := strings.Cut(k.Default, "-")
		return release
	}
	return k.Default
}

// computeDefaults fills in the settings that depend on other ones.
func (c *Config) computeDefaults(src Source) {
	// These are two names of one setting. Validate refuses two values from one source.
	broker, node := c.Lookup("broker.id"), c.Lookup("node.id")
	if node.strength() > broker.strength() {
		c.settings[broker.Key] = Setting{broker.Key, node.Value, node.Origin}
	} else if broker.strength() > node.strength() {
		c.settings[node.Key] = Setting{node.Key, broker.Value, byDefault}
	}
	if advertised := c.Lookup("advertised.listeners").Value; !c.Given("listeners") && advertised != "" {
		k, _ := configkeys.Find("listeners")
		if private.Open(&src.Private).ListensAsAdvertised {
			k.Default = advertised
		}
		c.settings[k.Name] = Setting{k.Name, k.Default, byDefault}
	}
}

// strength ranks the source of a setting: the higher one wins.
func (s Setting) strength() int {
	source, _, _ := strings.Cut(s.Origin, " ")
	return slices.Index([]string{byDefault, "file", "environment", "flag"}, source)
}

// store checks a value against the key's minimum, and puts it into its field.
func (r row) store(c *Config, value string) error {
	if k, _ := configkeys.Find(r.key); k.Whole() {
		if _, err := number(value, k.Min, math.MaxInt64); err != nil {
			return err
		}
	}
	return r.set(c, value)
}

// derive fills what Kafka takes from another key when its own is not given.
func (c *Config) derive() {
	c.nameListeners()
	protocols := func(es []Endpoint) {
		for i, e := range es {
			es[i].Protocol = e.Name
			if p, ok := c.ListenerProtocols[strings.ToUpper(e.Name)]; ok {
				es[i].Protocol = p
			}
		}
	}
	if len(c.AdvertisedListeners) == 0 {
		c.AdvertisedListeners = slices.Clone(c.Listeners)
	}
	protocols(c.Listeners)
	protocols(c.AdvertisedListeners)
	if c.ZooKeeperConnection == 0 {
		c.ZooKeeperConnection = c.ZooKeeperSession
	}
}

// nameListeners converts listener names to upper case, as Kafka does, except those from flags,
// which are published as given. References to a listener take on its spelling.
func (c *Config) nameListeners() {
	named := func(key, name string) string {
		if strings.HasPrefix(c.Lookup(key).Origin, "flag ") {
			return name
		}
		return strings.ToUpper(name)
	}
	for i, e := range c.Listeners {
		c.Listeners[i].Name = named("listeners", e.Name)
	}
	meant := func(key, name string) string {
		for _, l := range c.Listeners {
			if strings.EqualFold(l.Name, name) {
				return l.Name
			}
		}
		return named(key, name)
	}
	for i, e := range c.AdvertisedListeners {
		c.AdvertisedListeners[i].Name = meant("advertised.listeners", e.Name)
	}
	c.InterBrokerListener = meant("inter.broker.listener.name", c.InterBrokerListener)
	c.ControlPlaneListener = meant("control.plane.listener.name", c.ControlPlaneListener)
}
