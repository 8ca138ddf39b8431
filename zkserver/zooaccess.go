package zkserver

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// access reads the keys for authentication and authorization. One that cannot be honoured
// is an error: a server is never more open than its file says.
func (s *settings) access(o *Options) error {
	a := &o.Access
	o.SuperDigest = s.take("DigestAuthenticationProvider.superDigest")
	a.SkipACL = s.take("skipACL") == "yes"
	a.X509 = o.SecureClientPort != 0
	a.X509Super = s.take("X509AuthenticationProvider.superUser")
	if err := s.saslUsers(a); err != nil {
		return err
	}
	if err := s.providers(a); err != nil {
		return err
	}
	if alg := s.take("DigestAuthenticationProvider.digestAlg"); alg != "" && !strings.EqualFold(alg, "SHA1") && !strings.EqualFold(alg, "SHA-1") {
		return fmt.Errorf("%s: DigestAuthenticationProvider.digestAlg is %s, and only SHA1 is supported: no client would match the ACLs", s.path, alg)
	}
	if strings.EqualFold(s.take("DigestAuthenticationProvider.enabled"), "false") {
		return fmt.Errorf("%s: DigestAuthenticationProvider.enabled=false: digest credentials are always accepted here; leave the line out", s.path)
	}
	if user := s.take("letAnySaslUserDoX"); user != "" {
		return fmt.Errorf("%s: letAnySaslUserDoX=%s is not supported: add those users to the ACLs", s.path, user)
	}
	return s.enforced(a)
}

// The keys without which clients need not authenticate.
const (
	requireSASLKey = "sessionRequireClientSASLAuth"
	enforceKey     = "enforce.auth.enabled"
)

// nearMisses refuses the lines and flags that were meant to set one of those keys, but do not.
func (s *settings) nearMisses() error {
	for _, key := range []string{requireSASLKey, enforceKey} {
		misspelled := func(name, value string) bool {
			if spelling.Letters(value) == "false" {
				return false
			}
			letters, meant := spelling.Letters(name), spelling.Letters(key)
			return strings.HasSuffix(letters, meant) || spelling.Distance(letters, meant) <= spelling.MaxEdits
		}
		for _, name := range slices.Sorted(maps.Keys(s.file)) {
			if spelling.Assigns(s.file[name], key) {
				return fmt.Errorf("%s %s: %s", key, spelling.Joined, spelling.Separate)
			}
			if name != key && !s.has(key) && misspelled(name, s.file[name]) {
				return fmt.Errorf("%q looks like a misspelled key, and clients would not have to log in: write %s, or remove the line", name, key)
			}
		}
		flags := maps.Clone(s.java)
		for name, value := range s.flags {
			flags["zookeeper."+name] = value
		}
		for _, name := range slices.Sorted(maps.Keys(flags)) {
			if name != "zookeeper."+key && !s.has(key) && misspelled(strings.TrimPrefix(name, "zookeeper."), flags[name]) {
				return fmt.Errorf("-D%s looks like a misspelled flag, and clients would not have to log in: write -Dzookeeper.%s, or remove it", name, key)
			}
		}
	}
	return nil
}

// enforced reads the schemes with which clients must authenticate.
func (s *settings) enforced(a *Access) error {
	sasl, saslErr := s.enabled(requireSASLKey)
	enabled, err := s.enabled(enforceKey)
	if err := cmp.Or(saslErr, err); err != nil {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	key := "enforce.auth.schemes"
	schemes := s.take(key)
	switch {
	case sasl:
		key, a.Enforce = requireSASLKey, []string{"sasl"}
	case !enabled:
		if schemes != "" {
			s.warnings = append(s.warnings, s.path+": enforce.auth.schemes has no effect without enforce.auth.enabled=true")
		}
		return nil
	case schemes == "":
		return fmt.Errorf("%s: enforce.auth.enabled is true, but enforce.auth.schemes names none: write enforce.auth.schemes=digest", s.path)
	default:
		for scheme := range strings.SplitSeq(schemes, ",") {
			a.Enforce = append(a.Enforce, strings.TrimSpace(scheme))
		}
	}
	for _, scheme := range a.Enforce {
		if !a.supports(scheme) {
			return fmt.Errorf("%s: %s requires the scheme %s, which this server does not offer: "+
				"it has digest and ip, x509 with a secure client port, and sasl with a SASLAuthenticationProvider and users in -Djava.security.auth.login.config", s.path, key, scheme)
		}
	}
	return nil
}

// providers reads the authProvider.* keys and rejects unknown classes.
func (s *settings) providers(a *Access) error {
	for _, from := range []map[string]string{s.file, s.flags} {
		for _, key := range slices.Sorted(maps.Keys(from)) {
			if !strings.HasPrefix(key, "authProvider.") {
				continue
			}
			class := from[key]
			delete(from, key)
			switch class[strings.LastIndexByte(class, '.')+1:] {
			case "X509AuthenticationProvider":
				a.X509 = true
			case "DigestAuthenticationProvider", "IPAuthenticationProvider":
			case "SASLAuthenticationProvider":
				a.SASL = true
			default:
				return fmt.Errorf("%s: %s is %s, a Java class that this server cannot load. Leave the line out, or use Apache ZooKeeper", s.path, key, class)
			}
		}
	}
	return nil
}
