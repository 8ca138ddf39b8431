package servecmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Without a zoo.cfg, session timeouts range from 1.6 s, for quick tests, to Apache's default
// limit.
const (
	embeddedTick       = 800 * time.Millisecond
	embeddedMaxSession = time.Minute
)

func zookeeperCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "zookeeper [ZOO.CFG]", Annotations: map[string]string{cmdutil.Serving: "yes"}, Short: "Run a ZooKeeper server", Args: cobra.MaximumNArgs(1),
		Example: `  zkcontroller zookeeper --listen 2181 --data-dir ./zookeeper
  zkcontroller zookeeper conf/zoo.cfg`,
		Long: `Serves ZooKeeper's protocol as one Apache ZooKeeper 3.9 standalone server
does: with the settings of a zoo.cfg, or with --listen. What the file leaves out
is taken from JVMFLAGS, SERVER_JVMFLAGS and KAFKA_OPTS (-Dzookeeper.KEY=VALUE).
Without a clientPortAddress it listens on loopback.

With a data directory it writes ZooKeeper's own transaction logs and snapshots:
either server can open the other's data. Stop the other one first, because two
servers on one directory corrupt it. Ensembles are not supported, and the data
of an ensemble member is refused; use Apache ZooKeeper for those.

SIGINT or SIGTERM stops the server. A second signal ends it at once.`,
	}
	f := cmd.Flags()
	var listen string
	cmdutil.ListenVar(f, &listen, "listen", "", "HOST:PORT, or a port on loopback; port 0 takes any free one")
	dataDir := f.String("data-dir", "", "with --listen: directory for logs and snapshots (default: in memory)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, log, err := cmdutil.LoadConfig(cmd)
		if err != nil {
			return err
		}
		var cfg *zkserver.ZooCfg
		switch {
		case (len(args) == 1) == (listen != ""):
			return cmdutil.UsageError("give a ZOO.CFG or --listen HOST:PORT")
		case len(args) == 1 && *dataDir != "":
			return cmdutil.UsageError("--data-dir requires --listen; in a zoo.cfg, set dataDir")
		case len(args) == 1:
			if cfg, err = zkserver.ParseZooCfgWith(args[0], javaFlags(), java.Decoder{}); err != nil {
				return errkind.Usage.Wrap(err)
			}
		default:
			cfg = listenConfig(listen, *dataDir)
		}
		return serveZooKeeper(cmd.Context(), cfg, log)
	}
	return cmd
}

// javaFlags returns the flags that zkServer.sh or Kafka's zookeeper-server-start.sh
// would pass to Java. The last one of a name wins.
func javaFlags() string {
	return os.Getenv("KAFKA_OPTS") + " " + os.Getenv("SERVER_JVMFLAGS") + " " + os.Getenv("JVMFLAGS")
}

// listenConfig returns the configuration for --listen. It is meant for loopback, so all
// four-letter words are enabled.
func listenConfig(listen, dataDir string) *zkserver.ZooCfg {
	return &zkserver.ZooCfg{ClientAddr: listen, Options: embeddedOptions(dataDir)}
}

func embeddedOptions(dataDir string) zkserver.Options {
	return zkserver.Options{TickTime: embeddedTick, MaxSessionTimeout: embeddedMaxSession, FourLetterWords: []string{"*"}, DataDir: dataDir}
}

// serveZooKeeper serves until ctx ends.
func serveZooKeeper(ctx context.Context, cfg *zkserver.ZooCfg, log *logrus.Logger) error {
	for _, w := range cfg.Warnings {
		log.Warn(w)
	}
	defer tuneGC(nil)()
	z, err := StartZooKeeper(cfg, log)
	if err != nil {
		return err
	}
	select {
	case <-z.failed.Done():
		err = context.Cause(z.failed)
	case <-ctx.Done():
		log.WithField("why", context.Cause(ctx)).Info("leaving")
	}
	return errors.Join(err, z.Close())
}

// listenZooKeeper opens the ports of a configuration, the plain one first.
func listenZooKeeper(cfg *zkserver.ZooCfg, log *logrus.Logger) ([]net.Listener, error) {
	var open []net.Listener
	for _, p := range []struct {
		address, key string
		conf         *tls.Config
	}{{cfg.ClientAddr, "clientPortAddress", nil}, {cfg.SecureAddr, "secureClientPortAddress", cfg.TLS}} {
		if p.address == "" {
			continue
		}
		ls, err := listenAddress(p.address, p.key, cfg.Options.ClientPort != 0 || p.conf != nil, log)
		if err != nil {
			for _, l := range open {
				l.Close()
			}
			return nil, errkind.Other.Errorf("open %s: %w; %s", p.address, err, portRemedy(err))
		}
		for _, l := range ls {
			if p.conf != nil {
				l = tls.NewListener(l, p.conf)
			} else if !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
				log.WithField("address", l.Addr().String()).Warn("any client that reaches this port can read and write all znodes that no ACL protects; listen on 127.0.0.1 unless others need it")
			}
			open = append(open, l)
		}
	}
	return open, nil
}

// listenAddress listens on address. If a zoo.cfg names no host, it listens on both IPv4 and
// IPv6 loopback, since localhost may resolve to either.
func listenAddress(address, key string, isFile bool, log *logrus.Logger) ([]net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if host != "" || !isFile {
		l, err := net.Listen("tcp", address)
		return []net.Listener{l}, err
	}
	log.WithFields(logrus.Fields{"port": port, "key": key}).Info("no address is given: listening only on loopback; 0.0.0.0 is all interfaces")
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", port))
	if err != nil {
		return nil, err
	}
	ls := []net.Listener{l}
	if l, err := net.Listen("tcp", net.JoinHostPort("::1", port)); err == nil {
		ls = append(ls, l)
	}
	return ls, nil
}

func portRemedy(err error) string {
	if neterr.InUse(err) {
		return "stop the process that uses the port, or choose another port"
	}
	return "give an address of this machine and a port that may be opened"
}

// ZooKeeper is a server with its ports.
type ZooKeeper struct {
	server  *zkserver.Server
	Ports   []net.Listener
	address net.Addr // at which clients reach the first port
	serving sync.WaitGroup
	failed  context.Context // canceled with the error of the first listener that fails
	fail    context.CancelCauseFunc
	once    sync.Once
	err     error
}

// StartZooKeeper opens the ports, loads any stored data, and serves in the background.
func StartZooKeeper(cfg *zkserver.ZooCfg, log *logrus.Logger) (*ZooKeeper, error) {
	ports, err := listenZooKeeper(cfg, log)
	if err != nil {
		return nil, err
	}
	o := cfg.Options
	o.Log = log
	if o.ClientPort == 0 && cfg.ClientAddr != "" {
		o.ClientPort = ports[0].Addr().(*net.TCPAddr).Port
	}
	if o.SecureClientPort == 0 && cfg.SecureAddr != "" {
		o.SecureClientPort = ports[len(ports)-1].Addr().(*net.TCPAddr).Port
	}
	z := &ZooKeeper{Ports: ports, address: ports[0].Addr()}
	z.failed, z.fail = context.WithCancelCause(context.Background())
	if z.server, err = zkserver.New(o); err != nil {
		for _, l := range ports {
			l.Close()
		}
		return nil, err
	}
	for _, l := range ports {
		log.WithField("address", l.Addr().String()).Info("serving ZooKeeper")
		z.serving.Go(func() {
			if err := z.server.Serve(l); err != nil && !errors.Is(err, zkserver.ErrServerClosed) {
				z.fail(err)
			}
		})
	}
	return z, nil
}

// whileServing returns a context that is also canceled when a listener fails. The caller must
// call end.
func (z *ZooKeeper) whileServing(ctx context.Context) (serving context.Context, end func()) {
	serving, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(z.failed, cancel)
	return serving, func() { stop(); cancel() }
}

// cause returns the error of a failed listener if there is one, and err otherwise.
func (z *ZooKeeper) cause(err error) error {
	return cmp.Or(context.Cause(z.failed), err)
}

func (z *ZooKeeper) Address() string { return z.address.String() }

// Close stops the server after all acknowledged writes are stored.
func (z *ZooKeeper) Close() error {
	z.once.Do(func() {
		z.err = z.server.Close()
		z.serving.Wait()
	})
	return z.err
}
