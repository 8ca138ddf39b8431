package overview

import (
	"context"
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notificationLifetime is the age at which brokers may delete a notification.
const notificationLifetime = 15 * time.Minute

// Notifications follows /config/changes, to find the settings that were written without one.
type Notifications struct {
	parent int64                   // the czxid of /config/changes, since a new one uses the same names again
	byPath map[string]notification // they never change, so each is read once
}

type notification struct {
	znode string // whose change it announces; "" if brokers cannot use it
	zxid  int64
}

// SilentWrite is a write of a settings znode that no notification has followed.
type SilentWrite struct {
	zxid int64
	// missedBy has the brokers that ran then. A later registration of theirs proves no restart: it may be a new session.
	missedBy []kafka.BrokerID
}

// Same reports whether both are one write.
func (w SilentWrite) Same(other SilentWrite) bool { return w.zxid == other.zxid }

// Unnotified returns the value for Knowledge.Unnotified. earlier is its last result.
//
// Brokers delete old notifications, so most settings of a cluster have none. A znode counts only if its notification
// could not have been deleted yet, and from then on until one comes.
func (n *Notifications) Unnotified(ctx context.Context, src zkmeta.Source, c *zkmeta.Cluster, earlier map[string]SilentWrite, now time.Time) (map[string]SilentWrite, error) {
	written := rewrittenSettings(c)
	if len(written) == 0 {
		return nil, nil
	}
	if err := n.read(ctx, src); err != nil {
		return nil, err
	}
	latest, oldest := map[string]int64{}, int64(math.MaxInt64)
	for _, notice := range n.byPath {
		latest[notice.znode] = max(latest[notice.znode], notice.zxid)
		oldest = min(oldest, notice.zxid)
	}
	unnotified := map[string]SilentWrite{}
	for path, stat := range written {
		notified := latest[path] >= stat.Mzxid // equal if one transaction wrote both
		wouldBeKept := oldest < stat.Mzxid || now.Sub(time.UnixMilli(stat.Mtime)) < notificationLifetime
		switch {
		case notified:
		case earlier[path].zxid == stat.Mzxid:
			unnotified[path] = earlier[path]
		case wouldBeKept:
			unnotified[path] = SilentWrite{stat.Mzxid, registeredBefore(c, stat.Mzxid)}
		}
	}
	return unnotified, nil
}

// registeredBefore leaves out the later brokers, because a broker reads all its settings when it starts.
func registeredBefore(c *zkmeta.Cluster, zxid int64) (ids []kafka.BrokerID) {
	for _, b := range c.Brokers {
		if b.Stat.Czxid < zxid {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// rewrittenSettings returns the settings znodes that need a notification. Those that precede their topic need none.
func rewrittenSettings(c *zkmeta.Cluster) map[string]zkpaths.Stat {
	written := map[string]zkpaths.Stat{}
	for i := range c.Topics {
		if t := &c.Topics[i]; t.Config.Stat.Mzxid > t.Stat.Czxid {
			written[zkpaths.TopicConfigPath(t.Name)] = t.Config.Stat
		}
	}
	for name, config := range c.BrokerConfigs {
		if config.Stat.Mzxid != 0 {
			written[zkpaths.ConfigBrokers+"/"+name] = config.Stat
		}
	}
	return written
}

// read brings n up to date. It fails if any notification cannot be read, since that may be the one that is looked for.
func (n *Notifications) read(ctx context.Context, src zkmeta.Source) error {
	nodes, err := src.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.ConfigChanges}})
	if err != nil {
		return err
	}
	parent := nodes[0]
	if parent.Code != zkpaths.OK && parent.Code != zkpaths.NoNode {
		return parent.Error(zkpaths.ConfigChanges)
	}
	byPath := map[string]notification{}
	var reads []zkpaths.Read
	for _, name := range parent.Children {
		path := zkpaths.ConfigChanges + "/" + name
		if known, ok := n.byPath[path]; ok && parent.Stat.Czxid == n.parent {
			byPath[path] = known
		} else {
			reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: path})
		}
	}
	if nodes, err = src.Read(ctx, reads); err != nil {
		return err
	}
	for i, node := range nodes {
		path := reads[i].Path
		if node.Code == zkpaths.NoNode {
			continue
		}
		if node.Code != zkpaths.OK {
			return node.Error(path)
		}
		notice := notification{zxid: node.Stat.Czxid}
		if change, err := zkpaths.DecodeConfigChange(path, node.Data); err == nil {
			notice.znode = zkpaths.Config + "/" + change.EntityPath
		}
		byPath[path] = notice
	}
	n.parent, n.byPath = parent.Stat.Czxid, byPath
	return nil
}
