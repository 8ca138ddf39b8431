package zkserver

import (
	"fmt"
	"maps"
	"slices"
	"strings"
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

// enforced reads the schemes with which clients must authenticate.
func (s *settings) enforced(a *Access) error {
	sasl, enabled, schemes := s.enabled("sessionRequireClientSASLAuth"), s.enabled("enforce.auth.enabled"), s.take("enforce.auth.schemes")
	key := "enforce.auth.schemes"
	switch {
	case sasl:
		key, a.Enforce = "sessionRequireClientSASLAuth", []string{"sasl"}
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
