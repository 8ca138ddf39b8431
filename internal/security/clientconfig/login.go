package clientconfig

import (
	"cmp"
	"fmt"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

const (
	mechanismKey = "sasl.mechanism"
	jaasKey      = "sasl.jaas.config"
)

func (p properties) login(c *Config) (*sasl.Login, error) {
	const supported = "give GSSAPI, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
	switch mechanism := cmp.Or(p.get(mechanismKey), p.get("sasl.mechanisms")); mechanism {
	case sasl.Plain, sasl.SCRAMSHA256, sasl.SCRAMSHA512, sasl.OAuthBearer:
		return p.loginWith(mechanism)
	case "", sasl.GSSAPI:
		return p.kerberosLogin(c, mechanism != "")
	}
	return nil, refuse(mechanismKey, "unknown mechanism", supported)
}

func (p properties) loginWith(mechanism string) (login *sasl.Login, err error) {
	source, entries, err := p.credentials()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	if len(entries) == 0 {
		return nil, refuse(source, "there are no credentials for "+mechanism, "set "+jaasKey+", or sasl.username and sasl.password")
	}
	if len(entries) > 1 {
		return nil, refuse(source, "there are several login modules", "keep the one for "+mechanism)
	}
	switch e := entries[0]; {
	case mechanism == sasl.OAuthBearer && e.Module() == "OAuthBearerLoginModule":
		login, err = sasl.TokenLogin(e.Options)
	case mechanism == sasl.OAuthBearer, e.Module() != "PlainLoginModule" && e.Module() != "ScramLoginModule":
		return nil, refuse(source, "the credentials are not for "+mechanism, "give its login module in "+jaasKey+", or change "+mechanismKey)
	case e.Options["tokenauth"] == "true":
		return nil, refuse(source, "delegation tokens are not supported", "give a user's name and password")
	default:
		login, err = sasl.PasswordLogin(mechanism, e.Options["username"], e.Options["password"])
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return login, nil
}

// credentials returns the login modules and the name of their source. As in Java, the
// JAAS file counts only if the properties have no credentials.
func (p properties) credentials() (source string, entries []jaas.Entry, err error) {
	text, user, password := p.get(jaasKey), p.get("sasl.username"), p.get("sasl.password")
	switch location := jaas.Property(os.Getenv("KAFKA_OPTS"), jaas.FileProperty); {
	case user+password != "" && text != "":
		return "sasl.username", nil, fmt.Errorf("%s is given too; keep one of them", jaasKey)
	case user+password != "":
		return "sasl.username", []jaas.Entry{{Class: "PlainLoginModule", Options: map[string]string{"username": user, "password": password}}}, nil
	case text != "":
		entries, err = jaas.ParseEntries(text)
	case location != "":
		file, err := jaas.ReadFile(location)
		if err == nil {
			entries, err = file.Section("KafkaClient")
		}
		return "section KafkaClient of the JAAS file in KAFKA_OPTS", entries, err
	}
	return jaasKey, entries, err
}
