package recovery

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Backup is an earlier copy of a cluster's znodes. A nil Backup has nothing.
type Backup struct {
	tree    *zkmeta.Tree // with its secrets
	header  snapshot.Header
	cluster *zkmeta.Cluster
}

// OpenBackup reads anything that snapshot.Open does, and checks that it is of the scanned cluster.
func OpenBackup(ctx context.Context, name string, d *Disks) (*Backup, error) {
	tree, header, err := snapshot.Open(name)
	if err != nil {
		return nil, errkind.Usage.Wrap(err)
	}
	if _, ok := tree.Get(zkpaths.Brokers); !ok {
		return nil, errkind.Usage.Errorf("%s: %w; name a copy from before the loss, as DATADIR,LOGDIR if ZooKeeper had a separate dataLogDir", name, snapshot.ErrNoCluster)
	}
	cluster, err := zkmeta.Read(ctx, tree)
	if err != nil {
		return nil, err
	}
	if id := cluster.ClusterID.Payload; id != "" && d.clusterID != "" && id != d.clusterID {
		return nil, errkind.Usage.Errorf("%s is of cluster %s, but the scans are of cluster %s; name a copy of this cluster from before the loss. "+
			"If the brokers were started with a new meta.properties, put cluster.id=%[2]s into each of those files and scan again", name, id, d.clusterID)
	}
	return &Backup{tree, header, cluster}, nil
}

// brokers returns those that were registered or had replicas.
func (b *Backup) brokers() []kafka.BrokerID {
	if b == nil {
		return nil
	}
	ids := map[kafka.BrokerID]bool{}
	for _, broker := range b.cluster.Brokers {
		ids[broker.ID] = true
	}
	for _, t := range b.cluster.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				ids[id] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// topic returns the backup's topic of t's name, unless its id shows that it is another one.
func (b *Backup) topic(t *topic) *zkmeta.Topic {
	old := b.namesake(t.name)
	if old == nil {
		return nil
	}
	if id := t.id(); !id.IsZero() && !old.Payload.ID.IsZero() && id != old.Payload.ID {
		return nil
	}
	return old
}

// otherApplications returns the top znodes that are not this cluster's, with their full paths.
func (b *Backup) otherApplications() []string {
	others := slices.Clone(b.header.Beside)
	names, _ := adminzk.Children(context.Background(), b.tree, "/") // the root of a tree is readable
	for _, name := range names {
		if !slices.Contains(kafkaRoots, "/"+name) {
			others = append(others, path.Join("/", b.header.Chroot, name))
		}
	}
	return others
}

// producerIDs returns the last producer id that had been given out, or -1.
func (b *Backup) producerIDs() int64 {
	z, _ := b.tree.Get(zkpaths.ProducerIDBlock)
	if block, ok, err := zkpaths.DecodeProducerBlock(z.Data); ok && err == nil {
		return block.End
	}
	return -1
}

// carried lists what is copied from a backup as it is, apart from topic settings. Notifications and
// requests to the controller are not: they are outdated.
var carried = []struct {
	noun  string
	roots []string
}{
	{"ACLs", []string{zkpaths.ACLs, zkpaths.ExtendedACLs}},
	{"SCRAM users and their quotas", []string{zkpaths.ConfigUsers}},
	{"quotas of client ids and addresses", []string{zkpaths.ConfigClients, zkpaths.ConfigIPs}},
	{"dynamic broker settings", []string{zkpaths.ConfigBrokers}},
	{"delegation tokens", []string{zkpaths.DelegationTokens}},
	{"offsets that old consumers kept in ZooKeeper", []string{zkpaths.Consumers}},
}

// copyBelow copies the persistent znodes below roots. It returns how many of them have a payload,
// and the paths of those that the backup does not have whole.
func (b *Backup) copyBelow(roots []string, put func(path string, data []byte)) (copied int, partial []string) {
	for _, root := range roots {
		for z := range b.tree.Below(root) {
			switch {
			case z.Stat.EphemeralOwner != 0:
			case z.Code != zkpaths.OK || b.redacted() && (zkmeta.SecretPath(z.Path) || string(z.Data) == zkmeta.Placeholder):
				partial = append(partial, z.Path)
			default:
				if config, whole := b.config(z.Path); path.Dir(root) == zkpaths.Config && !whole {
					z.Data, partial = zkpaths.EncodeConfig(config), append(partial, z.Path)
				}
				put(z.Path, z.Data)
				if len(z.Data) > 0 {
					copied++
				}
			}
		}
	}
	return copied, partial
}

// redacted reports whether the backup is a snapshot, which has no secrets.
func (b *Backup) redacted() bool { return len(b.header.LeftOut) > 0 }

// config returns the settings at a path. A snapshot has "" for a secret, which would override the
// password in a broker's file, so such a setting is dropped.
func (b *Backup) config(path string) (config map[string]string, whole bool) {
	z, _ := b.tree.Get(path)
	config, _ = zkpaths.DecodeConfig(path, z.Data)
	before := len(config)
	maps.DeleteFunc(config, func(key, value string) bool { // for a topic, "" can be a real value
		return b.redacted() && value == "" && (zkmeta.SecretKey(key) || !strings.HasPrefix(path, zkpaths.ConfigTopics))
	})
	return config, len(config) == before
}
