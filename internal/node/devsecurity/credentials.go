package devsecurity

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/certs"
)

// The users.
const (
	Admin  = "admin"  // a super user, and the only client of ZooKeeper
	Alice  = "alice"  // may use all topics, groups and transactional ids
	Nobody = "nobody" // has no rights
)

var users = []string{Admin, Alice, Nobody}

// nodeName is the common name of brokers and controller on the listener Internal.
const nodeName = "kafka"

// DefaultValidity is the default of Options.Valid.
const DefaultValidity = 365 * 24 * time.Hour

// Options configures New.
type Options struct {
	// Dir may hold the files of an earlier run, whose authority and passwords are then reused.
	Dir string
	// Valid is the lifetime of the certificates that clients see and present. The nodes'
	// certificate for each other lasts as long as the authority.
	Valid time.Duration
	Hosts []string // of the servers, besides loopback
}

// Credentials holds the keys and passwords of one cluster. It does not change after New.
type Credentials struct {
	// Renewed reports whether the authority in Options.Dir was replaced because of its expiry.
	Renewed bool

	authority, server, node tls.Certificate
	clients                 map[string]tls.Certificate // by user
	passwords               map[string]string          // by user
	reused                  bool                       // the passwords are those of an earlier run
	zooKeeperLogin          string                     // USER:PASSWORD of the nodes
}

// New returns the credentials for one run. It writes nothing.
func New(o Options) (c *Credentials, err error) {
	c = &Credentials{clients: map[string]tls.Certificate{}, passwords: map[string]string{}, zooKeeperLogin: nodeName + ":" + rand.Text()}
	if o.Dir != "" {
		if err := c.read(o.Dir); err != nil {
			return nil, fmt.Errorf("%w; remove %s to get a new authority and new passwords", err, o.Dir)
		}
	}
	until := time.Now().Add(cmp.Or(o.Valid, DefaultValidity) + time.Second).Truncate(time.Second)
	c.Renewed = c.reused && c.authority.Leaf.NotAfter.Before(until)
	if !c.reused || c.Renewed {
		if c.authority, err = certs.Issue(tls.Certificate{}, "zkcontroller dev CA "+rand.Text()[:8], until.AddDate(10, 0, 0), certs.Authority); err != nil {
			return nil, err
		}
	}
	hosts := certs.Hosts(append([]string{"localhost", "127.0.0.1", "::1"}, o.Hosts...)...)
	if c.server, err = certs.Issue(c.authority, "localhost", until, hosts, usage(x509.ExtKeyUsageServerAuth)); err != nil {
		return nil, err
	}
	if c.node, err = certs.Issue(c.authority, nodeName, c.authority.Leaf.NotAfter, hosts); err != nil {
		return nil, err
	}
	for _, user := range users {
		c.passwords[user] = cmp.Or(c.passwords[user], rand.Text())
		if c.clients[user], err = certs.Issue(c.authority, user, until, usage(x509.ExtKeyUsageClientAuth)); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func usage(u x509.ExtKeyUsage) certs.Option {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{u} }
}

// read loads the authority and the passwords, if dir has them.
func (c *Credentials) read(dir string) error {
	path := filepath.Join(dir, PasswordsFile)
	data, err := userfile.Read(path, userfile.Settings)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if json.Unmarshal(data, &c.passwords) != nil || slices.ContainsFunc(users, func(u string) bool { return c.passwords[u] == "" }) {
		return fmt.Errorf("%s is damaged", path)
	}
	path = filepath.Join(dir, authorityFile)
	if data, err = userfile.Read(path, userfile.Settings); err != nil {
		return err
	}
	if c.authority, err = tls.X509KeyPair(data, data); err != nil || !c.authority.Leaf.IsCA {
		return fmt.Errorf("%s does not hold the key and certificate of an authority", path)
	}
	c.reused = true
	return nil
}

// Password returns a user's password, or "" if there is no such user.
func (c *Credentials) Password(user string) string { return c.passwords[user] }

// Authority returns the authority's certificate.
func (c *Credentials) Authority() *x509.Certificate { return c.authority.Leaf }

// Expiry returns the end of Options.Valid.
func (c *Credentials) Expiry() time.Time { return c.server.Leaf.NotAfter }

func (c *Credentials) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.authority.Leaf)
	return pool
}

// ClientTLS returns a configuration that trusts the cluster and, unless user is "", presents
// that user's certificate.
func (c *Credentials) ClientTLS(user string) *tls.Config {
	config := &tls.Config{RootCAs: c.pool()}
	if certificate, ok := c.clients[user]; ok {
		config.Certificates = []tls.Certificate{certificate}
	}
	return config
}

// ServerTLS returns a configuration that requires a certificate from the authority.
func (c *Credentials) ServerTLS() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{c.server}, ClientCAs: c.pool(), ClientAuth: tls.RequireAndVerifyClientCert}
}
