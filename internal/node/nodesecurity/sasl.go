package nodesecurity

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

const (
	mechanismsKey  = "sasl.enabled.mechanisms"
	reauthKey      = "connections.max.reauth.ms"
	delayKey       = "connection.failed.authentication.delay.ms"
	receiveSizeKey = "sasl.server.max.receive.size"
	nameAMechanism = "name PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
)

// checkMechanism refuses a mechanism that key names and that is not supported.
func (s scope) checkMechanism(key, name string) error {
	switch {
	case name == sasl.GSSAPI && (len(s.Listeners) > 0 || !s.ControllerOnly):
		return s.refuse(key, "Kerberos is not supported on a node with a listener", nameAMechanism+", or for brokers before 2.7-IV2 use zkcontroller run with --set listeners= --set advertised.listeners=")
	case loginModules[name] == "":
		return s.refuse(key, "unknown mechanism "+strconv.Quote(name), nameAMechanism)
	}
	return nil
}

func milliseconds(n int64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

func (s scope) serverSASL(server *wire.ServerSecurity) error {
	names := s.list(mechanismsKey)
	if len(names) == 0 {
		return s.refuse(mechanismsKey, "a SASL listener needs a mechanism", nameAMechanism)
	}
	for i, name := range names {
		if err := s.checkMechanism(mechanismsKey, name); err != nil {
			return err
		}
		if slices.Contains(names[:i], name) {
			continue
		}
		m, err := s.with(name).serverMechanism()
		if err != nil {
			return err
		}
		server.Mechanisms = append(server.Mechanisms, m)
	}
	delay, delayErr := s.number(delayKey)
	size, sizeErr := s.number(receiveSizeKey)
	server.FailureDelay, server.MaxFrame = milliseconds(delay), int(size)
	return cmp.Or(delayErr, sizeErr)
}

func (s scope) serverMechanism() (sasl.Mechanism, error) {
	m := sasl.Mechanism{Name: s.mechanism}
	config, err := s.loginConfig()
	if err != nil {
		return m, err
	}
	switch m.Name {
	case sasl.Plain:
		m.Passwords = sasl.NewPasswords(config.Users())
	case sasl.OAuthBearer:
		if m.Tokens, err = sasl.ParseTokenRules(config.Options); err != nil {
			return m, config.refuse(err.Error(), "correct the option")
		}
		m.Tokens.PasswordClaim, m.Tokens.Passwords = config.Options[sasl.PasswordClaimOption], sasl.NewPasswords(config.Users())
		if m.Tokens.PasswordClaim == "" {
			s.warn("OAUTHBEARER accepts unsecured tokens, with which a client can claim any name; use it for tests only")
		}
	}
	lifetime, err := s.number(reauthKey)
	m.MaxLifetime = milliseconds(lifetime)
	return m, err
}

// login returns the node's credentials for the mechanism that mechanismKey names.
func (s scope) login(mechanismKey string, own *wire.ServerSecurity) (login *sasl.Login, err error) {
	global := s.scope("")
	s = s.with(global.get(mechanismKey))
	if own != nil && !slices.ContainsFunc(own.Mechanisms, func(m sasl.Mechanism) bool { return m.Name == s.mechanism }) {
		return nil, refuse(mechanismKey, "must be included in "+s.name(mechanismsKey)+" when SASL is used for inter-broker communication",
			"give one of "+s.with("").get(mechanismsKey))
	}
	if err := cmp.Or(global.checkMechanism(mechanismKey, s.mechanism), s.refuseUnsupportedOf(
		"sasl.login.class", "sasl.login.callback.handler.class", "sasl.client.callback.handler.class")); err != nil {
		return nil, err
	}
	config, err := s.loginConfig()
	if err != nil {
		return nil, err
	}
	if s.mechanism == sasl.GSSAPI {
		if login, err = s.Kerberos.BrokerLogin(config.Options, s.get(sasl.ServiceNameKey)); err != nil {
			reason, remedy, _ := strings.Cut(err.Error(), "; ")
			return nil, config.refuse(reason, cmp.Or(remedy, "correct the entry"))
		}
		return login, nil
	}
	user, password := config.Options["username"], config.Options["password"]
	if s.mechanism == sasl.OAuthBearer {
		if err := s.refuseUnsupportedOf("sasl.oauthbearer.token.endpoint.url"); err != nil {
			return nil, err
		}
		login, err = sasl.TokenLogin(config.Options)
	} else {
		login, err = sasl.PasswordLogin(s.mechanism, user, password)
	}
	if err != nil {
		return nil, config.refuse(err.Error(), "give the options with which this node logs in to the listener "+s.listener)
	}
	if expected, listed := config.Users()[user]; s.mechanism == sasl.Plain && listed && expected != password {
		return nil, config.refuse("the options password and user_"+user+" differ, so brokers would refuse this node", "give both the same password")
	}
	if s.mechanism == sasl.SCRAMSHA256 || s.mechanism == sasl.SCRAMSHA512 {
		s.out.SCRAMLogins[user] = password
	}
	return login, nil
}
