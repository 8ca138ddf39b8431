package rehearsal

import (
	"context"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ReadTree copies Kafka's znodes with about a third of the reads of zkmeta.Copy.
// It does not read the directory of each partition, whose stat no controller
// uses. Use zkmeta.Copy if the tree is to be saved.
func ReadTree(ctx context.Context, src zkmeta.Source) (*zkmeta.Tree, error) {
	direct := &statesDirectly{Source: src}
	tree, err := zkmeta.Copy(ctx, direct, zkmeta.KafkaRoots())
	for _, dir := range direct.stateless {
		tree.Put(zkmeta.Znode{Path: dir})
	}
	return tree, err
}

// statesDirectly lists the state znodes in place of their directories.
type statesDirectly struct {
	zkmeta.Source
	stateless []string // directories that turned out to have no state
}

func (s *statesDirectly) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	const state = "/state"
	nodes, err := s.Source.Read(ctx, reads)
	for i, n := range nodes {
		below, ok := strings.CutPrefix(reads[i].Path, zkpaths.BrokerTopics+"/")
		switch _, inTopic, _ := strings.Cut(below, "/"); {
		case ok && inTopic == "partitions":
			nodes[i].Children = make([]string, len(n.Children))
			for j, name := range n.Children {
				nodes[i].Children[j] = name + state
			}
		case ok && n.Code == zkpaths.NoNode && strings.HasSuffix(inTopic, state):
			s.stateless = append(s.stateless, strings.TrimSuffix(reads[i].Path, state))
		}
	}
	return nodes, err
}
