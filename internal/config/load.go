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

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// delimiter never occurs in a key, so viper does not split any.
const delimiter = "\x00"

// Load reads all sources, checks each value and calls Validate. It returns a *ValueError for
// an invalid value, and another error if the file cannot be read or parsed.
func Load(src Source) (*Config, error) {
	c := &Config{settings: map[string]sourced{}}
	var file map[string]string
	if src.File != "" {
		var err error
		if file, err = readFile(src.File); err != nil {
			return nil, err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(file)) {
		c.settings[key] = sourced{strings.TrimSpace(file[key]), Origin{FromFile, src.File}}
	}
	tlsFile, err := readZooKeeperTLS(src.ZooKeeperTLSFile)
	if err != nil {
		return nil, err
	}
	if err := c.merge(src, tlsFile); err != nil {
		return nil, err
	}
	if err := c.checkZooKeeperTLS(src.ZooKeeperTLSFile, tlsFile); err != nil {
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

// merge gives all sources to viper, and stores the value that it chooses for each known key.
// c.settings must have the file's keys.
func (c *Config) merge(src Source, tlsFile map[string]string) error {
	v := viper.NewWithOptions(viper.KeyDelimiter(delimiter))
	file := map[string]any{}
	for k := range configkeys.All() {
		v.SetDefault(k.Name, sourced{value: defaultOf(k)})
		v.MustBindEnv(append([]string{k.Name}, k.Variables()...)...)
		if inFile, ok := c.settings[k.Name]; ok {
			file[k.Name] = inFile
		}
	}
	if err := v.MergeConfigMap(file); err != nil {
		return err
	}
	for key, f := range src.Flags {
		given := sourced{strings.TrimSpace(f.Value), Origin{FromFlag, "--" + f.Name}}
		_, known := configkeys.Find(key)
		switch {
		case known:
			v.Set(key, given)
		case strings.HasPrefix(key, configkeys.ListenerPrefix): // no table can list these, and viper would lose their case
			c.settings[key] = given
		default:
			return fmt.Errorf("flag --%s sets %s, which is no key of the configuration%s", f.Name, key, configkeys.Hint(key))
		}
	}
	for key, value := range tlsFile {
		v.Set(key, sourced{strings.TrimSpace(value), Origin{FromFile, src.ZooKeeperTLSFile}})
	}
	for k := range configkeys.All() {
		switch chosen := v.Get(k.Name).(type) {
		case sourced:
			c.settings[k.Name] = chosen
		case string: // viper reads the environment itself, so only a variable's value lacks its origin
			c.settings[k.Name] = sourced{strings.TrimSpace(chosen), Origin{FromEnvironment, variableWith(k, chosen)}}
		}
	}
	return nil
}

// variableWith returns the name of the key's variable that has this value.
func variableWith(k configkeys.Key, value string) string {
	for _, name := range k.Variables() {
		if os.Getenv(name) == value {
			return name
		}
	}
	return ""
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
	broker, node := c.settings["broker.id"], c.settings["node.id"]
	if node.origin.Layer > broker.origin.Layer {
		c.settings["broker.id"] = node
	} else if broker.origin.Layer > node.origin.Layer {
		c.settings["node.id"] = sourced{value: broker.value}
	}
	if advertised := c.Lookup("advertised.listeners").Value; !c.Given("listeners") && advertised != "" {
		k, _ := configkeys.Find("listeners")
		if src.ListensAsAdvertised {
			k.Default = advertised
		}
		c.settings[k.Name] = sourced{value: k.Default}
	}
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
		if c.OriginOf(key).Layer == FromFlag {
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
