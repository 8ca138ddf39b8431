package config

import "github.com/zkcontroller/zkcontroller/internal/base/propfile"

// resolveReferences replaces references such as ${env:NAME} by the providers of the file.
func (c *Config) resolveReferences(file map[string]string) {
	c.unresolved = map[string]error{}
	for _, key := range c.GivenKeys() {
		s := c.Lookup(key)
		value, err := propfile.Resolve(s.Value, file)
		if err != nil {
			c.unresolved[key] = s.Refuse(err.Error(), propfile.ReferenceRemedy)
		}
		c.settings[key] = sourced{value, c.OriginOf(key)}
	}
}

// Unresolved returns a *ValueError if the key's value has a reference, such as ${env:NAME}, that
// could not be resolved. Load keeps such a value as written, so that a command can
// share a file whose secrets it neither needs nor may read.
func (c *Config) Unresolved(key string) error { return c.unresolved[key] }
