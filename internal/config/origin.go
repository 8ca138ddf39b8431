package config

// Layer is a kind of source. A higher one overrides the lower ones, except that Source.ZooKeeperTLSFile overrides all.
type Layer int

// The layers, lowest first.
const (
	FromDefault     Layer = iota // the key is not set
	FromFile                     // Source.File or Source.ZooKeeperTLSFile
	FromEnvironment              // a ZKC_* variable
	FromFlag                     // Source.Flags
)

// Origin says where a value came from. Setting.Origin says the same in words, for people.
type Origin struct {
	Layer Layer
	Name  string // the path, the variable, or the flag with its dashes; "" for a default
}

// OriginOf returns where a key's value came from.
func (c *Config) OriginOf(key string) Origin { return c.settings[key].origin }

// text returns the origin as Setting.Origin has it.
func (o Origin) text() string {
	switch o.Layer {
	case FromFile:
		return "file " + o.Name
	case FromEnvironment:
		return "environment " + o.Name
	case FromFlag:
		return "flag " + o.Name
	}
	return "default"
}

// sourced is a value as text, with its origin. Viper's layers hold these, because viper does
// not say which layer a value is from.
type sourced struct {
	value  string
	origin Origin
}
