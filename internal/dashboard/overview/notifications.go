package overview

import (
	"context"
	"iter"
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notificationLifetime is the age at which brokers may delete a notification.
const notificationLifetime = 15 * time.Minute

// Notifications follows /config/changes, to find the settings that were written without one.
type Notifications struct {
	parent  int64                   // the czxid of /config/changes, since a new one uses the same names again
	byPath  map[string]notification // they never change, so each is read once
	minISRs map[string]string       // by settings znode, at the last call of Unnotified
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
// could not have been deleted yet, and from then on until one comes. A write that keeps the minimum ISR does not count.
func (n *Notifications) Unnotified(ctx context.Context, src zkmeta.Source, c *zkmeta.Cluster, earlier map[string]SilentWrite, now time.Time) (map[string]SilentWrite, error) {
	minISRs := map[string]string{}
	doubtful := map[string]zkpaths.Stat{}
	for z := range settingsOf(c) {
		if z.minISR != "" {
			minISRs[z.path] = z.minISR
		}
		_, marked := earlier[z.path]
		if z.needsNotification && (marked || z.minISR != n.minISRs[z.path]) {
			doubtful[z.path] = z.stat
		}
	}
	if len(doubtful) > 0 {
		if err := n.read(ctx, src); err != nil {
			return nil, err
		}
	}
	n.minISRs = minISRs

	latest, oldest := map[string]int64{}, int64(math.MaxInt64)
	for _, notice := range n.byPath {
		latest[notice.znode] = max(latest[notice.znode], notice.zxid)
		oldest = min(oldest, notice.zxid)
	}
	unnotified := map[string]SilentWrite{}
	for path, stat := range doubtful {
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

type settingsZnode struct {
	path              string
	stat              zkpaths.Stat
	minISR            string // "" if it has none
	needsNotification bool   // settings that precede their topic need none
}

// settingsOf yields the settings znodes of topics and brokers.
func settingsOf(c *zkmeta.Cluster) iter.Seq[settingsZnode] {
	return func(yield func(settingsZnode) bool) {
		of := func(path string, config *zkmeta.Value[map[string]string], since int64) settingsZnode {
			return settingsZnode{path, config.Stat, config.Payload[setting.MinISRKey], config.Stat.Mzxid > since}
		}
		for i := range c.Topics {
			if t := &c.Topics[i]; !yield(of(zkpaths.TopicConfigPath(t.Name), &t.Config, t.Stat.Czxid)) {
				return
			}
		}
		for name, config := range c.BrokerConfigs {
			if !yield(of(zkpaths.ConfigBrokers+"/"+name, config, 0)) {
				return
			}
		}
	}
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
