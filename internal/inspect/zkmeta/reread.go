package zkmeta

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Load is Read for a source that sets a watch with every read, also on missing
// nodes. Every later change of the result then fires one of these watches.
func Load(ctx context.Context, src Source) (*Cluster, error) {
	r := newReader(ctx, src)
	r.watched = true
	return r.readAll()
}

// Reread returns old, a result of Load or Reread, brought up to date with the nodes
// whose watches fired. It returns old itself if none of the paths is part of a Cluster.
//
// It does not change old. The two share what stayed the same, such as the Partitions
// of a topic, so neither may be modified. Zxid and Mtime never go back, not even if
// the newest node is deleted.
//
// Whatever can cause a state to change is read after that state, whether or not its
// watch has fired yet, so the result never has an effect without its cause.
func Reread(ctx context.Context, src Source, old *Cluster, paths []string) (*Cluster, error) {
	s := sortOut(paths)
	if len(s.roots)+len(s.topics)+len(s.states) == 0 {
		return old, nil
	}
	u := newUpdate(ctx, src, old, s)
	u.inTurn(u.rereadStates, u.rereadRoots, func() { u.rereadBrokers(); u.rereadTopics() }, u.completeTopics, u.recount)
	if u.err != nil {
		return nil, u.err
	}
	u.finish()
	return u.c, nil
}

// stale is what has to be read again.
type stale struct {
	roots  map[string]bool    // by path; zkpaths.Controller stands for the singles and the brokers
	topics map[string]bool    // assignment, configuration and strays
	states map[string][]int32 // by topic
}

func sortOut(paths []string) stale {
	s := stale{map[string]bool{}, map[string]bool{}, map[string][]int32{}}
	for _, p := range paths {
		if tp, ok := zkpaths.ParsePartitionStatePath(p); ok {
			s.states[tp.Topic] = append(s.states[tp.Topic], tp.Partition)
			s.roots[zkpaths.Controller] = true
		} else if name, ok := topicOf(p); ok {
			s.topics[name] = true
		} else if dir := path.Dir(p); dir == zkpaths.BrokerIDs || p == zkpaths.BrokerIDs || p == zkpaths.DeleteTopics || slices.Contains(singles, p) {
			s.roots[zkpaths.Controller] = true
		} else if dir == zkpaths.ConfigBrokers {
			s.roots[dir] = true
		} else if slices.Contains(listed, p) || slices.Contains(counted, p) {
			s.roots[p] = true
		}
	}
	return s
}

// topicOf returns the topic whose znode, configuration or directory of partitions is at p.
func topicOf(p string) (string, bool) {
	dir, name := path.Dir(p), path.Base(p)
	if name == "partitions" && path.Dir(dir) == zkpaths.BrokerTopics {
		return path.Base(dir), true
	}
	return name, dir == zkpaths.BrokerTopics || dir == zkpaths.ConfigTopics
}

// update is one call of Reread.
type update struct {
	reader
	stale
	old      *Cluster
	problems map[string]Problem
	own      bool             // c.Topics is a copy
	former   map[*Topic]Topic // what each topic that is read again was before
}

func newUpdate(ctx context.Context, src Source, old *Cluster, s stale) *update {
	c := *old
	c.Children, c.NumChildren, c.Problems = maps.Clone(old.Children), maps.Clone(old.NumChildren), slices.Clone(old.Problems)
	u := &update{reader: reader{batch: newBatch(ctx, src), c: &c, watched: true, miscounted: new([]*Topic)}, stale: s, old: old,
		problems: map[string]Problem{}, former: map[*Topic]Topic{}}
	read := u.read
	u.read = func(reads []zkpaths.Read) ([]zkpaths.Node, error) { // only a node's last read says whether it has a problem
		u.collectProblems()
		for _, r := range reads {
			if r.Op != zkpaths.Exists {
				delete(u.problems, r.Path)
			}
		}
		return read(reads)
	}
	return u
}

func (u *update) collectProblems() {
	for _, p := range u.c.Problems {
		u.problems[p.Path] = p
	}
	u.c.Problems = nil
}

// ownTopics must be called before a topic is changed.
func (u *update) ownTopics() {
	if !u.own {
		u.c.Topics, u.own = slices.Clone(u.c.Topics), true
	}
}

func (u *update) rereadStates() {
	for name, numbers := range u.states {
		if u.c.Topic(name) == nil {
			continue
		}
		u.ownTopics()
		t := u.c.Topic(name)
		t.Partitions = slices.Clone(t.Partitions)
		for _, n := range numbers {
			if p := t.partition(n); p != nil {
				u.readState(name, p)
			}
		}
	}
}

func (u *update) rereadRoots() {
	for root := range u.roots {
		switch {
		case root == zkpaths.Controller:
			u.readSingles()
			u.list(zkpaths.BrokerIDs, zkpaths.DeleteTopics)
		case slices.Contains(counted, root):
			u.count(root)
		default:
			u.list(root)
		}
	}
	for name := range u.states { // a new assignment is a cause too
		if t := u.c.Topic(name); t != nil && !u.topics[name] {
			u.add(zkpaths.Exists, zkpaths.TopicPath(name), func(n zkpaths.Node) {
				if n.Stat.Mzxid != t.Stat.Mzxid {
					u.topics[name] = true
				}
			})
		}
	}
}

func (u *update) rereadBrokers() {
	if u.roots[zkpaths.Controller] {
		u.readEpoch() // after /controller, so that a new controller never has the old epoch
		u.readBrokers()
	}
	if u.roots[zkpaths.ConfigBrokers] {
		u.readBrokerConfigs()
	}
}

func (u *update) rereadTopics() {
	c := u.c
	if u.roots[zkpaths.BrokerTopics] || len(u.topics) > 0 {
		u.matchListing()
	}
	if !slices.Equal(c.Children[zkpaths.DeleteTopics], u.old.Children[zkpaths.DeleteTopics]) {
		u.ownTopics()
		for i := range c.Topics {
			c.Topics[i].Deleting = c.marked(c.Topics[i].Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(u.topics)) {
		if t := c.Topic(name); t != nil {
			u.former[t] = *t
			u.readTopic(t, name)
		}
	}
}

// matchListing makes c.Topics a new list of the topics that are listed, and marks those that are new as stale.
func (u *update) matchListing() {
	names, known := u.c.Children[zkpaths.BrokerTopics], u.c.Topics
	u.c.Topics, u.own = make([]Topic, len(names)), true
	for i, name := range names {
		for len(known) > 0 && known[0].Name < name {
			known = known[1:]
		}
		if len(known) > 0 && known[0].Name == name {
			u.c.Topics[i] = known[0]
		} else {
			u.c.Topics[i].Name, u.topics[name] = name, true
		}
	}
}

// completeTopics adds states and strays to the topics that were read again.
func (u *update) completeTopics() {
	for t, former := range u.former {
		if t.Status == Missing {
			continue
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if known := former.partition(p.Partition); known != nil && former.Stat.Czxid == t.Stat.Czxid && known.State.Status != Unusable {
				p.State = known.State // it has a watch of its own, which an unreadable one lacks
			} else {
				u.readState(t.Name, p)
			}
		}
		u.listStrays(t)
	}
}

// finish leaves out what vanished, with its problems.
func (u *update) finish() {
	c := u.c
	if u.roots[zkpaths.Controller] {
		c.Brokers = slices.DeleteFunc(c.Brokers, func(b Broker) bool { return b.Status == Missing })
	}
	if len(u.former) > 0 {
		c.Topics = slices.DeleteFunc(c.Topics, func(t Topic) bool { return t.Status == Missing })
	}
	u.collectProblems()
	for _, p := range u.problems {
		if c.has(p.Path) {
			c.Problems = append(c.Problems, p)
		}
	}
	c.settleProblems()
}

// has reports whether a node that was once read still belongs to the cluster.
func (c *Cluster) has(p string) bool {
	if tp, ok := zkpaths.ParsePartitionStatePath(p); ok {
		return c.Partition(tp) != nil
	}
	if name, ok := topicOf(p); ok {
		return c.Topic(name) != nil
	}
	if id, ok := zkpaths.ParseBrokerPath(p); ok {
		return c.Broker(id) != nil
	}
	name, isConfig := strings.CutPrefix(p, zkpaths.ConfigBrokers+"/")
	return !isConfig || c.BrokerConfigs[name] != nil
}
