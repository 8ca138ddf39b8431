package zkstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/security/principal"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrOtherIdentity is returned by CheckIdentity.
var ErrOtherIdentity = errors.New("all members of a cluster need the same ZooKeeper identity")

// CheckIdentity returns ErrOtherIdentity, with both names, if this session and
// the cluster's brokers would lock each other out of their znodes. It changes no znode.
func (s *Session) CheckIdentity(ctx context.Context) error {
	if err := s.checkOwner(ctx, zkpaths.BrokerIDs); err != nil || !s.opt.SecureACL {
		return err
	}
	// The parent may be open or name several identities. A registration shows
	// which of them the brokers have.
	ids, err := s.readOne(ctx, zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs})
	if err != nil || len(ids.Children) == 0 {
		return err
	}
	return s.checkOwner(ctx, zkpaths.BrokerIDs+"/"+ids.Children[0])
}

func (s *Session) checkOwner(ctx context.Context, path string) error {
	acl, err := s.getACL(ctx, path)
	if isFinal(ctx, err) {
		return err
	}
	theirs, ours := owners(acl), s.identities()
	if len(theirs) == 0 {
		return nil // open or missing; or unreadable, which its first reader reports
	}
	// Only the server knows about passwords, super users and addresses. It checks
	// the ACL before the version, so a write that cannot succeed asks it.
	_, err = retried(ctx, s, func() (*zk.Stat, error) { return s.conn.Set(s.serverPath(path), nil, math.MinInt32) })
	if isFinal(ctx, err) {
		return err
	}
	var harm string
	shared := slices.IndexFunc(ours, func(id string) bool { return slices.Contains(theirs, id) })
	switch {
	case errors.Is(err, zk.ErrNoAuth) && shared >= 0 && strings.HasPrefix(ours[shared], "digest:"):
		harm = "has another password"
	case errors.Is(err, zk.ErrNoAuth) && shared >= 0:
		harm = "is not recognized as such by the server (see its ssl.clientAuth and authProvider keys)"
	case errors.Is(err, zk.ErrNoAuth) && s.opt.usesKerberos():
		harm = "may not write there (principals of different hosts need kerberos.removeHostFromPrincipal=true on the server)"
	case errors.Is(err, zk.ErrNoAuth):
		harm = "may not write there"
	case s.opt.SecureACL && len(ours) > 0 && shared < 0:
		if s.opt.usesKerberos() {
			if owner, err := s.kerberosOwner(ctx, acl); owner || err != nil {
				return err
			}
		}
		harm = "would create znodes that the brokers may not write"
	default:
		return nil
	}
	return fmt.Errorf("%s belongs to %s, but this process is %s and %s: %w", s.serverPath(path),
		describe(theirs), describe(ours), harm, ErrOtherIdentity)
}

func describe(identities []string) string {
	return cmp.Or(strings.Join(identities, " and "), "not authenticated")
}

// checkCreator returns a refusal if a member of the cluster could create no znode, because the server
// takes neither its certificate nor its SASL user as an identity. The server expands an
// ACL before it checks anything else, so a change that cannot succeed asks it.
func (s *Session) checkCreator(ctx context.Context) error {
	if !s.opt.SecureACL || s.opt.ExistingChroot || s.opt.TLS == nil && s.opt.SASL == nil {
		return nil
	}
	_, err := retried(ctx, s, func() (*zk.Stat, error) { return s.conn.SetACL("/", s.acls.secure, math.MinInt32) })
	switch {
	case errors.Is(err, zk.ErrInvalidACL):
		return refusef("zookeeper.set.acl is true, but the server sees no identity in this process, which is %s; "+
			"give the server ssl.clientAuth=need or a SASLAuthenticationProvider", describe(s.identities()))
	case isFinal(ctx, err):
		return err
	}
	return nil
}

// owners returns the users that an ACL lets write, or nil if anyone may.
func owners(acl []zk.ACL) []string {
	var names []string
	for _, a := range acl {
		switch {
		case a.Perms&zk.PermWrite == 0, a.Scheme == "ip":
		case a.Scheme == "world":
			return nil
		case a.Scheme == "digest":
			names = append(names, digestUser(a.ID))
		default:
			names = append(names, a.Scheme+":"+a.ID)
		}
	}
	return names
}

// identities returns the users that the session authenticates as.
func (s *Session) identities() []string {
	var names []string
	for _, a := range s.opt.Auth {
		if a.Scheme == "digest" {
			names = append(names, digestUser(string(a.Data)))
		}
	}
	if s.opt.SASL != nil {
		names = append(names, "sasl:"+s.opt.SASL.User)
	}
	if name, ok := subject(s.opt.TLS); ok {
		names = append(names, "x509:"+name)
	}
	return names
}

// subject returns the name in the client's certificate.
func subject(c *tls.Config) (string, bool) {
	if c == nil || len(c.Certificates) == 0 || len(c.Certificates[0].Certificate) == 0 {
		return "", false
	}
	leaf, err := x509.ParseCertificate(c.Certificates[0].Certificate[0])
	if err != nil {
		return "", false
	}
	name, err := principal.FormatDN(leaf.RawSubject)
	return name, err == nil
}

// digestUser names the identity of USER:SECRET without the secret.
func digestUser(credentials string) string {
	user, _, _ := strings.Cut(credentials, ":")
	return "digest:" + user
}
