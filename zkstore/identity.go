package zkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"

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
	switch shared := slices.ContainsFunc(ours, func(id string) bool { return slices.Contains(theirs, id) }); {
	case errors.Is(err, zk.ErrNoAuth) && shared:
		harm = "has another password"
	case errors.Is(err, zk.ErrNoAuth):
		harm = "may not write there"
	case s.opt.SecureACL && len(ours) > 0 && !shared:
		harm = "would create znodes that the brokers may not write"
	default:
		return nil
	}
	return fmt.Errorf("%s belongs to %s, but this process is %s and %s: %w", s.serverPath(path),
		strings.Join(theirs, " and "), cmp.Or(strings.Join(ours, " and "), "not authenticated"), harm, ErrOtherIdentity)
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
	return names
}

// digestUser names the identity of USER:SECRET without the secret.
func digestUser(credentials string) string {
	user, _, _ := strings.Cut(credentials, ":")
	return "digest:" + user
}
