package compat

import (
	"reflect"
	"testing"
)

// TestSnapshots reads and loads snapshots of a cluster with a reassignment in progress, and a topic "a" with retention.ms=-1.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	for _, path := range samples(t, "snapshot.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			t.Parallel()
			// Saving what was read shows that no znode, payload or version is lost.
			out, _ := run(t, "snapshot save - --snapshot "+path)
			saved := map[any]map[string]any{}
			for _, znode := range decodeLines[map[string]any](t, lines(out)) {
				saved[znode["path"]] = znode
			}
			for _, znode := range decodeLines[map[string]any](t, readLines(t, path)[1:]) { // after the header
				for field, want := range znode {
					if got := saved[znode["path"]][field]; !reflect.DeepEqual(got, want) {
						t.Errorf("%s: %s is %v, want %v", znode["path"], field, got, want)
					}
				}
			}

			zk := freeAddress(t)
			start(t, "dev --load "+path+" --listen "+zk) // its brokers take free ports, not those in the file
			firstBroker(t, zk)
			awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"retention.ms": "-1"`)
		})
	}
}
