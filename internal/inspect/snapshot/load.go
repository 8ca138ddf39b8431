package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// ErrHasData is returned by Load for a folder that ZooKeeper has used.
var ErrHasData = errors.New("it already has ZooKeeper data (version-2); name a new folder")

// originFile marks a folder that Load made. It holds the payload of /cluster/id.
const originFile = "loaded-from-snapshot"

// Stopped returns the tree of t's cluster after all sessions have ended. It has no
// registration, ephemeral or not, so nothing that runs on it contacts the
// original hosts. Unreadable nodes are left out.
func Stopped(t *zkmeta.Tree) (*zkserver.Tree, error) { return toServer(t, goneAfterStop, nil) }

func goneAfterStop(z zkmeta.Znode) bool {
	return z.Stat.EphemeralOwner != 0 || ephemeralInKafka(z.Path) || z.Code != zkpaths.OK
}

// Load writes Stopped(t) as a new ZooKeeper data folder.
func Load(dataDir string, t *zkmeta.Tree) error { return LoadWithACLs(dataDir, t, nil) }

// LoadWithACLs is like Load, but asks aclOf for the ACL of each znode. With nil, all are open.
func LoadWithACLs(dataDir string, t *zkmeta.Tree, aclOf func(path string) []zkmeta.ACL) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("load into %s: %w", dataDir, err)
		}
	}()
	tree, err := toServer(t, goneAfterStop, aclOf)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dataDir, 0o755); err != nil {
		return err
	}
	inner := filepath.Join(dataDir, "version-2")
	if err := os.Mkdir(inner, 0o700); errors.Is(err, fs.ErrExist) {
		return ErrHasData
	} else if err != nil {
		return err
	}
	if err = zkserver.WriteTree(dataDir, tree); err == nil {
		id, _ := t.Get(zkpaths.ClusterID)
		err = os.WriteFile(filepath.Join(dataDir, originFile), id.Data, 0o644)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(inner))
	}
	return nil
}

// Loaded reports whether Load made dataDir from a snapshot of t's cluster.
func Loaded(dataDir string, t *zkmeta.Tree) bool {
	origin, err := userfile.Read(filepath.Join(dataDir, originFile), userfile.Settings)
	id, _ := t.Get(zkpaths.ClusterID)
	return err == nil && bytes.Equal(origin, id.Data)
}

// Members says which brokers emulate a saved cluster.
type Members struct {
	// Up has the ids and racks of the registered brokers or, if there are none,
	// the ids of all that have replicas. It is sorted.
	Up         []kafka.Broker
	Down       []kafka.BrokerID // have replicas, but are not in Up
	Controller kafka.BrokerID   // -1 if there is none
	TopicIDs   bool             // a topic has an id, as from Kafka 2.8 on
}

// MembersOf returns the members of the cluster in t.
func MembersOf(ctx context.Context, t *zkmeta.Tree) (Members, error) {
	m := Members{Controller: -1}
	c, err := zkmeta.Read(ctx, t)
	if err != nil {
		return m, err
	}
	if c.Controller.Status == zkmeta.Present {
		m.Controller = c.Controller.Payload.Broker
	}
	for _, b := range c.Brokers {
		m.Up = append(m.Up, kafka.Broker{ID: b.ID, Rack: b.Payload.Rack, HasRack: b.Payload.HasRack})
	}
	assigned := map[kafka.BrokerID]bool{}
	for _, topic := range c.Topics {
		m.TopicIDs = m.TopicIDs || topic.Payload.ID != kafka.TopicID{}
		for _, p := range topic.Partitions {
			for _, id := range p.Replicas {
				assigned[id] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(assigned)) {
		if len(c.Brokers) == 0 && id >= 0 {
			m.Up = append(m.Up, kafka.Broker{ID: id})
		} else if c.Broker(id) == nil {
			m.Down = append(m.Down, id)
		}
	}
	return m, nil
}
