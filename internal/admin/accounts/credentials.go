package accounts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Credentials is a copy of the SCRAM credentials in ZooKeeper, so that a login never waits for
// ZooKeeper. It is safe for concurrent use.
type Credentials struct {
	accounts *Accounts
	report   func(error)
	users    atomic.Pointer[map[string]map[string]string] // configurations by user name

	busy   *semaphore.Weighted // held from reading until publishing; guards the fields below
	feed   adminzk.NotificationListener
	loaded bool // no notification was missed
}

// NewCredentials returns Credentials without users. It calls report for each user whose znode
// cannot be used; that user cannot log in.
func NewCredentials(s adminzk.ReadWriter, report func(error)) *Credentials {
	c := &Credentials{accounts: New(s), report: report, busy: semaphore.NewWeighted(1)}
	c.users.Store(&map[string]map[string]string{})
	return c
}

// Lookup returns a user's stored credential for a mechanism, or "" if there is none.
func (c *Credentials) Lookup(mechanism, user string) string {
	return (*c.users.Load())[user][mechanism]
}

// Load sets the watch on /config/changes and reads all users. Call it for each new session.
func (c *Credentials) Load(ctx context.Context) error { return c.update(ctx, true) }

// Sync sets the watch again and applies the changes that have been announced so far.
func (c *Credentials) Sync(ctx context.Context) error { return c.update(ctx, false) }

func (c *Credentials) update(ctx context.Context, all bool) error {
	if err := c.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.busy.Release(1)
	if all = all || !c.loaded; all {
		c.feed = adminzk.NotificationListener{}
	}
	names, err := c.changed(ctx)
	if errors.Is(err, adminzk.ErrNoParent) { // this is the cluster's first node
		all = true
		parents := []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.Config}, {Op: zkpaths.Create, Path: zkpaths.ConfigChanges}}
		if _, err = c.accounts.store.Write(ctx, zkpaths.Unfenced, parents); err == nil {
			_, err = c.changed(ctx)
		}
	}
	if err == nil && all {
		names, err = c.list(ctx)
	}
	if err == nil && (all || len(names) > 0) {
		err = c.read(ctx, names, all)
	}
	c.loaded = err == nil
	return err
}

// ErrNoAuth reports that ZooKeeper does not let this node read the users.
var ErrNoAuth = errors.New("ZooKeeper's ACL forbids reading /config/users; give this node the brokers' ZooKeeper login")

// list returns all users that have a znode.
func (c *Credentials) list(ctx context.Context) ([]string, error) {
	names, err := c.accounts.users(ctx)
	if err != nil {
		nodes, _ := c.accounts.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.EntityConfigPath("users")}})
		if len(nodes) == 1 && nodes[0].Code == zkpaths.NoAuth {
			return nil, ErrNoAuth
		}
	}
	return names, err
}

// changed returns the users that new notifications name.
func (c *Credentials) changed(ctx context.Context) (names []string, err error) {
	err = c.feed.Poll(ctx, c.accounts.store, time.Now(), func(changes []zkpaths.ConfigChange) error {
		for _, change := range changes {
			node, isUser := strings.CutPrefix(change.EntityPath, "users/")
			if name, ok := entityName(node); isUser && ok && name != nil && !strings.Contains(node, "/") {
				names = append(names, *name)
			}
		}
		return nil
	})
	return names, err
}

// read replaces the credentials of the named users. With all, it forgets every other user.
func (c *Credentials) read(ctx context.Context, names []string, all bool) error {
	var reads []zkpaths.Read
	var valid []string
	for _, name := range names {
		if entity := "users/" + nodeName(&name); validPath(entity) {
			reads, valid = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.EntityConfigPath(entity)}), append(valid, name)
		}
	}
	nodes, err := c.accounts.store.Read(ctx, reads)
	if err != nil {
		return err
	}
	users := map[string]map[string]string{}
	if !all {
		users = maps.Clone(*c.users.Load())
	}
	for i, name := range valid {
		delete(users, name)
		switch set, err := adminzk.ConfigOf(reads[i].Path, nodes[i]); {
		case nodes[i].Code == zkpaths.NoAuth:
			c.report(fmt.Errorf("%s belongs to another ZooKeeper identity; create the user with the brokers' login", reads[i].Path))
		case err != nil: // it may quote the content
			c.report(fmt.Errorf("%s is not a valid configuration; delete the znode and set the password again", reads[i].Path))
		case len(set) > 0:
			users[name] = set
		}
	}
	c.users.Store(&users)
	return nil
}
