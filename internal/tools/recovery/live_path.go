package recovery

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// kafkaRoots are all znodes that Kafka makes directly below its chroot. Any other is another application's.
var kafkaRoots = append(zkmeta.KafkaRoots(), zkpaths.Consumers, zkpaths.ACLs, zkpaths.ACLChanges, zkpaths.ExtendedACLs,
	zkpaths.ExtendedACLChanges, path.Dir(zkpaths.DelegationTokens))

// Site is what the path in ZooKeeper holds before a write.
type Site struct {
	Missing    []string // the chroot and its parents, as far as they must be created
	Others     []string // other applications' znodes in the chroot, which stay
	Unfinished bool     // an interrupted write has left znodes, which are replaced

	guardVersion int32
}

// survey reads the path, and refuses it unless it is free or has an interrupted write.
func (l *Live) survey(ctx context.Context, z adminzk.Reader) (s Site, _ error) {
	for p := l.Chroot; p != "/"; p = path.Dir(p) {
		if _, ok, err := adminzk.Stat(ctx, z, p); err != nil {
			return s, err
		} else if !ok {
			s.Missing = slices.Insert(s.Missing, 0, p)
		}
	}
	z = zkmeta.Chroot(z, l.Chroot)
	listed := map[string][]string{}
	for _, dir := range []string{"/", zkpaths.BrokerIDs, zkpaths.BrokerTopics, zkpaths.Cluster} {
		var err error
		if listed[dir], err = adminzk.Children(ctx, z, dir); err != nil {
			return s, err
		}
	}
	var found []string
	for _, name := range listed["/"] {
		if slices.Contains(kafkaRoots, "/"+name) {
			found = append(found, "/"+name)
		} else if l.full(name) != "/zookeeper" {
			s.Others = append(s.Others, l.full(name))
		}
	}
	if len(found) == 0 {
		return s, nil
	}
	id, _, err := adminzk.Get(ctx, z, zkpaths.ClusterID)
	if err != nil {
		return s, err
	}
	controller, _, err := adminzk.Stat(ctx, z, zkpaths.Controller)
	if err != nil {
		return s, err
	}
	s.Unfinished, s.guardVersion = string(id.Data) == zkmeta.RebuildGuard, id.Stat.Version
	switch {
	case len(listed[zkpaths.BrokerIDs]) > 0 || controller.EphemeralOwner != 0:
		return s, errkind.Refused.Errorf("%s is in use: it has a controller or registered brokers (%s); nothing was written. If that is another cluster, correct --zookeeper. "+
			"If it is this one, stop its brokers and controllers, scan them again, and wait until their sessions have ended", l.Chroot, humanize.Counted(len(listed[zkpaths.BrokerIDs]), "broker"))
	case s.Unfinished && slices.ContainsFunc(listed[zkpaths.Cluster], isLock):
		return s, errkind.Refused.Errorf("another recover build is writing into %s; if it was killed, try again when its session has ended, by default after 18 seconds", l.Chroot)
	case s.Unfinished:
		return s, nil
	case !slices.Contains(found, zkpaths.Brokers):
		return s, errkind.Refused.Errorf("%s has %s, which Kafka needs for itself, but no cluster; nothing was written. "+
			"If another application uses these znodes, give the brokers another chroot. If they are left from Kafka, remove them with \"zkcontroller zk delete --recursive\"",
			l.Chroot, humanize.Series(found))
	}
	clusterID, _ := zkpaths.DecodeClusterID(id.Data)
	return s, l.occupied(found, clusterID, len(listed[zkpaths.BrokerTopics]))
}

// occupied explains how to free a path that holds a stopped cluster. Only the operator knows that it is of no use.
func (l *Live) occupied(roots []string, clusterID string, topics int) error {
	holds := fmt.Sprintf("%s with the cluster id %q, which is not that of the scans: ANOTHER CLUSTER, or topics that were created after the loss", humanize.Counted(topics, "topic"), clusterID)
	switch {
	case topics == 0:
		holds = "a cluster without topics, as brokers create it when they start on an emptied ZooKeeper"
	case l.result.ClusterID == "":
		holds = "a cluster with " + humanize.Counted(topics, "topic") + ", which may be ANOTHER CLUSTER, since the scans have no cluster id to compare"
	case clusterID == l.result.ClusterID:
		holds = "a cluster with " + humanize.Counted(topics, "topic") + ", such as a restored backup or the result of an earlier recover build"
	}
	command := func(words ...string) string { return "  " + report.Command(append(words, l.Connect...)...) }
	lines := append([]string{
		"Either name a new chroot, and put it into zookeeper.connect of every broker and controller.",
		"Or, if nothing else uses these znodes, save and remove them, and build again. To keep their ACLs and users, also copy ZooKeeper's data folder.",
		command("snapshot", "save", "replaced.jsonl"),
	}, slicesx.Map(roots, func(root string) string { return command("zk", "delete", "--recursive", root) })...)
	return report.WithLines(errkind.Refused.Errorf("%s holds %s; nothing was written", l.Chroot, holds), lines...)
}
