package snapshot

import (
	"context"
	"errors"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrNoCluster is returned for a tree that has none of Kafka's znodes.
var ErrNoCluster = errors.New("there is no Kafka cluster: " + zkpaths.Brokers + " does not exist")

// Take copies Kafka's part of src without its secrets, and /consumers if asked.
func Take(ctx context.Context, src zkmeta.Source, consumers bool) (*zkmeta.Tree, error) {
	roots := zkmeta.KafkaRoots()
	if consumers {
		roots = append(roots, zkpaths.Consumers)
	}
	t, err := zkmeta.Copy(ctx, redacted{src}, roots)
	if err != nil {
		return nil, err
	}
	if !exists(t, zkpaths.Brokers) {
		return nil, ErrNoCluster
	}
	if from, ok := src.(*zkmeta.Tree); ok {
		t.NoStats = from.NoStats
	}
	return t, nil
}

// redacted is a Source without its secrets.
type redacted struct{ zkmeta.Source }

func (r redacted) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes, err := r.Source.Read(ctx, reads)
	for i := range nodes {
		nodes[i].Data, _ = zkmeta.Redact(reads[i].Path, nodes[i].Data)
	}
	return nodes, err
}

// Unreadable returns the paths that could not be read. It omits users, whose
// payloads no snapshot has.
func Unreadable(t *zkmeta.Tree) (paths []string) {
	for z := range t.Below("/") {
		if z.Code != zkpaths.OK && !within(z.Path, zkpaths.ConfigUsers) {
			paths = append(paths, z.Path)
		}
	}
	return paths
}

// Session is the part of a live session that dates a snapshot.
type Session interface {
	Sync(context.Context) error
	Zxid() int64
}

// TakeLive is like Take for a tree that is read through s, which has been synced.
func TakeLive(ctx context.Context, s Session, src zkmeta.Source, consumers bool) (*zkmeta.Tree, Header, error) {
	taken, before := time.Now().UTC().Truncate(time.Second), s.Zxid()
	t, err := Take(ctx, src, consumers)
	if err == nil {
		err = s.Sync(ctx)
	}
	return t, Header{Taken: taken, Zxid: [2]Hex{Hex(before), Hex(s.Zxid())}}, err
}

// Describe counts the brokers and topics of t, for a message.
func Describe(t *zkmeta.Tree) string {
	brokers, topics := Count(t)
	return humanize.Counted(brokers, "broker") + " and " + humanize.Counted(topics, "topic")
}

// Count returns the number of registered brokers and of topics in t.
func Count(t *zkmeta.Tree) (brokers, topics int) {
	return len(children(t, zkpaths.BrokerIDs)), len(children(t, zkpaths.BrokerTopics))
}
