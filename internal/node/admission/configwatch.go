package admission

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ConfigRetry is how long to wait after a poll that failed.
const ConfigRetry = time.Second

// ConfigWatch follows /config/changes for one node, like Kafka's ZkNodeChangeNotificationListener.
// ClientQuotas.Poll sets the watch, reads the changes and purges old notifications.
type ConfigWatch struct {
	Fired chan struct{} // has one token when the children may have changed
	feed  adminzk.NotificationListener
}

// NewConfigWatch returns a ConfigWatch that has not fired.
func NewConfigWatch() *ConfigWatch { return &ConfigWatch{Fired: make(chan struct{}, 1)} }

// Notice is called for every watch that fires; it does not block.
func (w *ConfigWatch) Notice(n zkpaths.Notice) {
	if w != nil && n.Path == zkpaths.ConfigChanges {
		select {
		case w.Fired <- struct{}{}:
		default:
		}
	}
}

// watchParent makes w fire once /config/changes exists, so that a new cluster's first changes apply at once.
func (w *ConfigWatch) watchParent(ctx context.Context, z adminzk.Reader) error {
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ConfigChanges, Watch: true}})
	if err == nil && nodes[0].Code != zkpaths.NoNode {
		w.Notice(zkpaths.Notice{Path: zkpaths.ConfigChanges})
	}
	return err
}
