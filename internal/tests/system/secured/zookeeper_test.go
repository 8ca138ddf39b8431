package secured

import (
	"errors"
	"io"
	"log"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (c *cluster) startZooKeeper() {
	options := []testenv.ZKOption{testenv.WithProgram(binary), testenv.WithTick(10 * time.Second),
		testenv.WithProperty("zookeeper.DigestAuthenticationProvider.superDigest", zk.DigestACL(0, "super", secret)[0].ID)}
	if c.apache {
		options[0] = testenv.WithJars("3.9.1")
	}
	keys, port := []string{"authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}, c.freePort()
	if c.mutualTLS {
		keys = []string{"secureClientPort=" + port, "secureClientPortAddress=127.0.0.1", "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
			c.identityKeys("ssl.keyStore", "zookeeper"), c.trustKeys("ssl.trustStore")}
	} else {
		file := c.write("zookeeper.jaas", "Server {", digestModule+` required user_kafka="`+secret+`kafka";`, "};")
		options = append(options, testenv.WithProperty("java.security.auth.login.config", file))
	}
	for line := range strings.SplitSeq(strings.Join(keys, "\n"), "\n") {
		key, value, _ := strings.Cut(line, "=")
		options = append(options, testenv.WithKey(key, value))
	}
	c.plainPort = testenv.ZooKeeper(c.whole, options...).Addr()
	c.connect = c.plainPort + c.chroot
	if c.mutualTLS {
		c.connect = "127.0.0.1:" + port + c.chroot
	}
	c.super = c.session()
	c.check(c.super.AddAuth("digest", []byte("super:"+secret)))
}

// session opens an anonymous session.
func (c *cluster) session() *zk.Conn {
	conn, _, err := zk.Connect([]string{c.plainPort}, patience, zk.WithLogger(log.New(io.Discard, "", 0)))
	c.check(err)
	c.Cleanup(conn.Close)
	c.await(func() error { return errorUnless(conn.State() == zk.StateHasSession, "no ZooKeeper session") })
	return conn
}

// awaitElected waits until one of the candidates holds /controller, and returns it.
func (c *cluster) awaitElected(candidates ...int) (id int) {
	c.Helper()
	c.await(func() error {
		data, _, err := c.super.Get(c.chroot + zkpaths.Controller)
		if err != nil {
			return err
		}
		holder, err := zkpaths.DecodeController(data)
		id = int(holder.Broker)
		// A node exits even if ZooKeeper has not yet confirmed the end of its session.
		return errors.Join(err, errorUnless(c.nodes[id] != nil, "node %d has stopped but is still the controller", id))
	})
	c.check(errorUnless(slices.Contains(candidates, id), "the controller is %d, want one of %v", id, candidates))
	return id
}

func (c *cluster) awaitGone(znode string) {
	c.Helper()
	c.await(func() error {
		exists, _, err := c.super.Exists(c.chroot + znode)
		return errors.Join(err, errorUnless(!exists, "%s exists", znode))
	})
}

var sensitive = regexp.MustCompile(`^/(config/users|config/brokers|delegation_token/tokens)(/|$)`)

// checkZnodeACLs compares the ACLs of a subtree with spec/security.md §7.3 and returns its size.
func (c *cluster) checkZnodeACLs(znode string) int {
	got, _, aclErr := c.super.GetACL(znode)
	children, _, err := c.super.Children(znode)
	if err = errors.Join(err, aclErr); errors.Is(err, zk.ErrNoNode) || znode == "/zookeeper" { // notifications come and go
		return 0
	}
	c.check(err)
	want := []zk.ACL{{Perms: zk.PermAll, Scheme: "sasl", ID: "kafka"}}
	if c.mutualTLS {
		want[0].Scheme, want[0].ID = "x509", "CN=kafka"
	}
	if name := strings.TrimPrefix(znode, c.chroot); name == "/" || name == "/consumers" {
		want = zk.WorldACL(zk.PermAll)
	} else if !sensitive.MatchString(name) {
		want = append(want, zk.WorldACL(zk.PermRead)...)
	}
	if !slices.Equal(got, want) {
		c.Errorf("%s has the ACL %v, want %v", znode, got, want)
	}
	size := 1
	for _, child := range children {
		size += c.checkZnodeACLs(path.Join(znode, child))
	}
	return size
}

func (c *cluster) znodesAreProtected() {
	if size := c.checkZnodeACLs("/"); size < 50 {
		c.Errorf("only %d znodes were checked", size)
	}
	anonymous := c.session()
	if _, _, err := anonymous.Get(c.chroot + "/config/users/alice"); !errors.Is(err, zk.ErrNoAuth) {
		c.Errorf("an anonymous read of a credential: %v", err)
	}
	if _, err := anonymous.Set(c.chroot+"/kafka-acl/Topic/orders", nil, -1); !errors.Is(err, zk.ErrNoAuth) {
		c.Errorf("an anonymous write of an ACL: %v", err)
	}
}
