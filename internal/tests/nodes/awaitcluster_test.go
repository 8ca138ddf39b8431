package nodes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestWaitForAClusterOutlastsItsSession(t *testing.T) {
	withRunRig(t, func(r runRig) {
		w := r.firewall(false)
		o := controllernode.ControllerOptions{}
		o.Network.Dial = r.store.Dialer
		w.around(&o)
		store := r.store
		store.Dialer, store.SessionTimeout, store.ConnectTimeout = o.Network.Dial, 6*time.Second, time.Second
		ended := make(chan error, 1)
		go func() { ended <- controllernode.AwaitCluster(r.ctx, store, r.log) }()
		synctest.Wait()

		w.shut.Store(true)
		w.cut()
		time.Sleep(5 * store.SessionTimeout)
		w.shut.Store(false)
		time.Sleep(store.SessionTimeout)
		if len(ended) > 0 {
			t.Fatalf("the wait has ended without a cluster: %v", <-ended)
		}
		r.write(zkpaths.Create, zkpaths.Brokers, "")
		r.check(<-ended)
		r.loggedOnce("waiting for a cluster", "zookeeper.connect")
	})
}

func TestWaitForAClusterEndsWithItsContext(t *testing.T) {
	withRunRig(t, func(r runRig) {
		ctx, cancel := context.WithCancel(r.ctx)
		time.AfterFunc(time.Second, cancel)
		if err := controllernode.AwaitCluster(ctx, r.store, r.log); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}
