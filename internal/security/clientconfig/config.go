package clientconfig

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Config says how a client connects. The zero value uses PLAINTEXT.
type Config struct {
	File     string
	Protocol kafka.SecurityProtocol
	Servers  []string // bootstrap.servers
	Ignored  []string // keys without effect, sorted
	Note     string   // for the user, if the credentials are not the usual ones

	tls            *tls.Config
	login          *sasl.Login
	clientID       string
	requestTimeout time.Duration
}

// Read reads a properties file and the stores that it names. With a nil decoder the
// stores must be unencrypted PEM. Errors begin with the path.
func Read(path string, decoder keystore.Decoder) (Config, error) { return ReadWith(path, decoder, nil) }

// ReadWith is like Read, and also accepts GSSAPI.
func ReadWith(path string, decoder keystore.Decoder, kerberos sasl.Kerberos) (Config, error) {
	data, err := userfile.Read(path, userfile.Settings)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w; give a readable file of client properties", path, cmp.Or(errors.Unwrap(err), err))
	}
	c, err := parseProperties(data, decoder, kerberos)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", path, err)
	}
	c.File = path
	return c, nil
}

func parseProperties(data []byte, decoder keystore.Decoder, kerberos sasl.Kerberos) (c Config, err error) {
	p := properties{used: map[string]bool{}, kerberos: kerberos}
	if p.values, err = propfile.Parse(data); err != nil || slices.Contains(propfile.Text(data), 0) {
		return c, errors.New("not a properties file; give lines of KEY=VALUE, with each backslash doubled") // err may quote a secret
	}
	if err := p.resolve(); err != nil {
		return c, err
	}
	if c.Protocol, err = p.protocol(); err != nil {
		return c, err
	}
	if c.Protocol == kafka.SSL || c.Protocol == kafka.SASLSSL {
		if c.tls, err = p.tlsConfig(decoder); err != nil {
			return c, err
		}
	}
	if c.Protocol == kafka.SASLPlaintext || c.Protocol == kafka.SASLSSL {
		if c.login, err = p.login(&c); err != nil {
			return c, err
		}
	}
	c.clientID, c.Servers = p.get("client.id"), strings.Fields(strings.ReplaceAll(p.get("bootstrap.servers"), ",", " "))
	if text := p.get("request.timeout.ms"); text != "" {
		ms, err := strconv.ParseInt(text, 10, 32)
		if err != nil || ms <= 0 {
			return c, refuse("request.timeout.ms", "not a positive number", "give milliseconds")
		}
		c.requestTimeout = time.Duration(ms) * time.Millisecond
	}
	c.Ignored, err = p.unused(c)
	return c, err
}

// properties remembers which keys were looked up.
type properties struct {
	values   map[string]string
	used     map[string]bool
	kerberos sasl.Kerberos
}

func (p properties) lookup(key string) (string, bool) {
	p.used[key] = true
	value, given := p.values[key]
	return strings.TrimSpace(value), given
}

func (p properties) get(key string) string {
	value, _ := p.lookup(key)
	return value
}

// resolve replaces references such as ${env:NAME}.
func (p properties) resolve() (err error) {
	written := maps.Clone(p.values)
	for _, key := range slices.Sorted(maps.Keys(written)) {
		if strings.HasPrefix(key, propfile.ProvidersKey) {
			p.used[key] = true
		} else if p.values[key], err = propfile.Resolve(written[key], written); err != nil {
			return refuse(key, err.Error(), propfile.ReferenceRemedy)
		}
	}
	return nil
}

func refuse(key, reason, remedy string) error {
	return &keystore.Error{Key: key, Reason: reason, Remedy: remedy}
}

func (p properties) protocol() (kafka.SecurityProtocol, error) {
	protocol, err := kafka.ParseSecurityProtocol(strings.ToUpper(cmp.Or(p.get("security.protocol"), "PLAINTEXT")))
	if err != nil {
		return 0, refuse("security.protocol", "unknown protocol", "give PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
	}
	return protocol, nil
}

var (
	// keyName excludes most of what a value becomes if its line lacks the final backslash.
	keyName = regexp.MustCompile(`^(acks|retries|debug|[a-z]+(\.[a-z0-9_-]+)+)$`)
	// gluedPassword matches the line of a password that lacks its separator.
	gluedPassword = regexp.MustCompile(`password.`)
	// harmless matches keys that have no effect on the supported mechanisms and stores.
	harmless = regexp.MustCompile(`^(sasl\.kerberos\.|sasl\.login\.(refresh|retry|connect|read)\.|ssl\.key\.password$|ssl\.client\.auth$)`)
)

// unused returns the keys without effect, or an error if ignoring one could weaken security.
func (p properties) unused(c Config) (ignored []string, _ error) {
	for _, key := range slices.Sorted(maps.Keys(p.values)) {
		name, alone := key, spelling.StandsAlone(strings.TrimSpace(p.values[key]))
		if alone && gluedPassword.MatchString(key) {
			name = spelling.NoKey
		}
		switch family, _, _ := strings.Cut(spelling.ASCII(key), "."); {
		case spelling.Assigns(p.values[key], "security.protocol"):
			return nil, refuse("security.protocol", "it "+spelling.Joined, spelling.Separate)
		case p.used[key]:
			continue
		case family != "ssl" && family != "sasl" && family != "security":
			name = describeOther(key, alone)
		case harmless.MatchString(key), p.get(key) == "":
		case family == "ssl" && c.tls == nil, family == "sasl" && c.login == nil:
			if p.get("security.protocol") == "" {
				return nil, refuse(name, "security.protocol is not set, so the connection would be PLAINTEXT", "set it to SSL, SASL_PLAINTEXT or SASL_SSL")
			}
		case strings.HasSuffix(key, ".class"), key == "security.providers":
			return nil, refuse(name, "Java classes cannot be loaded", "remove the key")
		case strings.HasPrefix(key, "sasl.oauthbearer."):
			return nil, refuse(name, "only unsecured tokens are supported", "describe one in sasl.jaas.config, or use PLAIN or SCRAM")
		default:
			return nil, refuse(name, "unknown or unsupported security key", "correct or remove it")
		}
		ignored = append(ignored, name)
	}
	slices.Sort(ignored)
	return slices.Compact(ignored), nil
}

// describeOther returns the words for an unused key outside the security keys. alone means that it has no value.
func describeOther(key string, alone bool) string {
	if alone {
		return spelling.NoKey
	}
	for _, meant := range []string{"bootstrap.servers", "security.protocol"} {
		if spelling.Distance(strings.ToLower(key), meant) <= spelling.MaxEdits {
			return key + " (did you mean " + meant + "?)"
		}
	}
	if !keyName.MatchString(key) {
		return spelling.NoKey
	}
	return key
}
