package controllernode

import (
	"context"
	"errors"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/zksession"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// AwaitCluster returns once ZooKeeper has /brokers at the address of o. It writes nothing, not even the chroot.
//
// A takeover is meant for a cluster that exists. At a mistyped address, NewController would found an empty one, which
// looks healthy to every command.
func AwaitCluster(ctx context.Context, o zkstore.Options, log logrus.FieldLogger) error {
	address, path := zksession.ConnectString(o), o.Chroot+zkpaths.Brokers
	warn := sync.OnceFunc(func() {
		remedy := "compare the address with the brokers' zookeeper.connect, including its chroot; " +
			"zkcontroller doctor looks for clusters at other chroots. For a new cluster, start a broker, or leave out --take-over"
		log.WithField("remedy", remedy).Warnf("waiting for a cluster to take over, because there is no %s at %s", zkpaths.Brokers, address)
	})
	o.Chroot = ""
	for {
		changed := make(chan struct{}, 1)
		session, err := zkstore.DialReader(ctx, o, func(zkpaths.Notice) {
			select {
			case changed <- struct{}{}:
			default:
			}
		})
		if err != nil {
			return errkind.WrapDial(address, err)
		}
		err = awaitZnode(ctx, session, path, changed, warn)
		zksession.CloseReader(session, log)
		if !errors.Is(err, zkpaths.ErrSessionExpired) {
			return err
		}
	}
}

// awaitZnode calls missing before each wait. changed gets a token when a watch of the session fires.
func awaitZnode(ctx context.Context, session *zkstore.Reader, path string, changed <-chan struct{}, missing func()) error {
	for {
		nodes, err := session.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: path, Watch: true}})
		if err != nil || nodes[0].Code != zkpaths.NoNode {
			return err
		}
		missing()
		select {
		case <-changed:
		case <-session.Expired():
			return zkpaths.ErrSessionExpired
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
