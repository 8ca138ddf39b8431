package nodesecurity

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

const jaasKey = "sasl.jaas.config"

// JAASFileKey is the key of an Error about Source.JAASFile.
const JAASFileKey = "zkc.jaas.config"

// loginModules has the login module of each supported mechanism.
var loginModules = map[string]string{
	sasl.Plain: "PlainLoginModule", sasl.SCRAMSHA256: "ScramLoginModule", sasl.SCRAMSHA512: "ScramLoginModule", sasl.OAuthBearer: "OAuthBearerLoginModule",
	sasl.GSSAPI: sasl.KerberosModule,
}

// loginConfig is the JAAS configuration of one mechanism on one listener.
type loginConfig struct {
	jaas.Entry
	key     string
	section string // "" unless it is from the JAAS file
}

func (c loginConfig) refuse(reason, remedy string) error {
	if c.section != "" {
		reason = "section " + c.section + ": " + reason
	}
	return refuse(c.key, reason, remedy)
}

// loginConfig merges the entries of the mechanism's module. The first value of an option wins.
func (s scope) loginConfig() (loginConfig, error) {
	c, entries, err := s.loginEntries()
	if err != nil {
		return c, err
	}
	c.Options = map[string]string{}
	for _, e := range slices.Backward(entries) {
		if e.Module() == loginModules[s.mechanism] {
			c.Class = e.Class
			maps.Copy(c.Options, e.Options)
		}
	}
	if c.Class == "" {
		return c, c.refuse(fmt.Sprintf("%s needs Kafka's %s, and other Java classes cannot be loaded", s.mechanism, loginModules[s.mechanism]),
			"give an entry of that module")
	}
	// In Java the modules of a section share their credentials.
	if i := slices.IndexFunc(entries, func(e jaas.Entry) bool { return e.Options["username"] != "" }); i >= 0 && c.Options["username"] == "" && s.mechanism != sasl.GSSAPI {
		c.Options["username"], c.Options["password"] = entries[i].Options["username"], entries[i].Options["password"]
	}
	return c, nil
}

// loginEntries reads sasl.jaas.config, which counts only with both prefixes, or else the JAAS file.
func (s scope) loginEntries() (loginConfig, []jaas.Entry, error) {
	c := loginConfig{key: s.own(jaasKey)}
	if s.name(jaasKey) == c.key {
		const remedy = `give one entry of the form CLASS required OPTION="VALUE";`
		entries, err := jaas.ParseEntries(s.get(jaasKey))
		if err != nil {
			return c, nil, c.refuse(err.Error(), remedy)
		}
		if len(entries) > 1 {
			return c, nil, c.refuse("there are several login modules", remedy)
		}
		return c, entries, nil
	}
	ownSection := strings.ToLower(s.listener) + ".KafkaServer"
	missing := fmt.Sprintf("could not find a 'KafkaServer' or '%s' entry in the JAAS configuration", ownSection)
	if s.JAASFile == "" {
		return c, nil, c.refuse(missing, "set this key, with both prefixes, or name a JAAS file in "+JAASFileKey+" or KAFKA_OPTS")
	}
	file, err := jaas.ReadFile(s.JAASFile)
	if err != nil {
		return c, nil, refuse(JAASFileKey, err.Error(), "give a readable, valid JAAS file")
	}
	for _, section := range []string{ownSection, "KafkaServer"} {
		if entries, err := file.Section(section); err != nil {
			return c, nil, refuse(JAASFileKey, err.Error(), "correct the file")
		} else if entries != nil {
			return loginConfig{key: JAASFileKey, section: section}, entries, nil
		}
	}
	return c, nil, refuse(JAASFileKey, missing, "add such a section, or set "+c.key)
}
