package clusteradmin

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// misplacedTimeout keeps a ZooKeeper that stops answering from holding back a status that is otherwise complete.
const misplacedTimeout = 5 * time.Second

// addMisplaced lists the requests that narrowly miss a watched path. doctor does not look for them, so each line has its own remedy.
// They are only hints: a read that fails, or that an ACL refuses, adds nothing to the status.
func (a ByZnode) addMisplaced(ctx context.Context, s *Status, c *zkmeta.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, misplacedTimeout)
	defer cancel()
	strays := a.readStrays(ctx)
	for _, meant := range slices.Sorted(maps.Keys(strays)) {
		s.Unserved = append(s.Unserved, fmt.Sprintf("nobody watches %s; if you still want the request, %s", humanize.List(strays[meant]), strayRemedy(meant)))
	}
	if topic := a.readMisplacedDeletion(ctx, c); topic != "" {
		s.Unserved = append(s.Unserved, fmt.Sprintf("the controller ignores the data of %s; to delete the topic, create %s; to keep it, set that data to ''",
			zkpaths.DeleteTopics, zkpaths.DeleteTopicPath(topic)))
	}
}

func strayRemedy(meant string) string {
	const cleanUp = "; then delete what is misplaced"
	switch meant {
	case zkpaths.DeleteTopics:
		return "create " + zkpaths.DeleteTopicPath("TOPIC") + cleanUp
	case zkpaths.BrokerTopics: // zk protects every child of /brokers
		return "create " + zkpaths.TopicPath("TOPIC") + cleanUp + `, for which "zk delete" needs --force`
	}
	return "write it to " + meant + cleanUp
}

// readStrays returns the znodes that have data or children, by the watched path that they narrowly miss.
func (a ByZnode) readStrays(ctx context.Context) map[string][]string {
	// Other programs may have filled the root, so it is not listed. Only exact names are tried there.
	var reads []zkpaths.Read
	for _, p := range []string{zkpaths.DeleteTopics, zkpaths.PreferredElection, zkpaths.ReassignPartitions} {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: strings.TrimPrefix(p, zkpaths.Admin)})
	}
	dirs := []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.Admin}, {Op: zkpaths.GetChildren, Path: zkpaths.Brokers}}
	listings, err := a.Store.Read(ctx, dirs)
	if err != nil {
		return nil
	}
	for i, dir := range dirs {
		for _, name := range listings[i].Children {
			if p := path.Join(dir.Path, name); zkmeta.MeantPath(p) != "" {
				reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: p})
			}
		}
	}
	nodes, err := a.Store.Read(ctx, reads)
	if err != nil {
		return nil
	}
	strays := map[string][]string{}
	for i, n := range nodes {
		if len(n.Data) > 0 || n.Stat.NumChildren > 0 {
			meant := zkmeta.MeantPath(reads[i].Path)
			strays[meant] = append(strays[meant], reads[i].Path)
		}
	}
	return strays
}

// readMisplacedDeletion returns the topic that the data of /admin/delete_topics names, or "". Other data is no request:
// Curator puts its host's address into a znode that it creates. Nor can the data mean a topic that was created after it.
func (a ByZnode) readMisplacedDeletion(ctx context.Context, c *zkmeta.Cluster) string {
	node, exists, _ := adminzk.Get(ctx, a.Store, zkpaths.DeleteTopics)
	if !exists {
		return ""
	}
	t := c.Topic(strings.TrimSpace(string(node.Data)))
	if t == nil || t.Deleting || t.Stat.Czxid >= node.Stat.Mzxid {
		return ""
	}
	return t.Name
}
