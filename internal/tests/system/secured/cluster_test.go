package secured

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// patience limits each wait.
const patience = 2 * time.Minute

// cluster is a secured ZooKeeper and the nodes around it.
type cluster struct {
	*testing.T            // the current step
	whole      *testing.T // owns the processes and files
	setup

	dir, jars string
	authority *certtest.Authority
	jaas      string // the brokers' JAAS file

	connect   string   // zookeeper.connect
	plainPort string   // ZooKeeper's address without TLS
	super     *zk.Conn // a session of ZooKeeper's super user

	nodes    map[int]*node // those that run
	addrs    map[int]string
	produced int // records in each partition
}

func newCluster(t *testing.T, s setup) *cluster {
	c := &cluster{T: t, whole: t, setup: s, dir: t.TempDir(), authority: certtest.NewAuthority(t), nodes: map[int]*node{}, addrs: map[int]string{}}
	jars, err := filepath.Abs(testenv.KafkaJars(t, "3.9.1"))
	c.check(err)
	c.jars, c.jaas = jars, c.writeJAAS("kafka")
	c.writeToolFiles()
	c.startZooKeeper()
	if strings.HasPrefix(s.mechanism, "SCRAM") {
		c.addUser("kafka", s.mechanism)
	}
	return c
}

// step runs a subtest on which the later ones build.
func (c *cluster) step(name string, f func()) {
	ok := c.whole.Run(name, func(t *testing.T) {
		c.T = t
		f()
	})
	if c.T = c.whole; !ok {
		c.FailNow()
	}
}

func (c *cluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func errorUnless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (c *cluster) limit() context.Context {
	ctx, cancel := context.WithTimeout(c.Context(), patience)
	c.Cleanup(cancel)
	return ctx
}

// await calls f until it succeeds. It gives up at once if a node exits.
func (c *cluster) await(f func() error) {
	c.Helper()
	c.check(testenv.Poll(patience, func() error {
		for _, n := range c.nodes {
			if n.Ended() {
				c.Fatalf("%s exited: %v", n.Name, n.Cmd.ProcessState)
			}
		}
		return f()
	}))
}

func (c *cluster) freePort() string {
	return strconv.Itoa(testenv.FreePort(c.whole))
}
