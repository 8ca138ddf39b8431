package planfile

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestFolder(t *testing.T) {
	on := func(id kafka.BrokerID) []zkpaths.Reassignment {
		return []zkpaths.Reassignment{
			{Partition: kafka.TopicPartition{Topic: "a"}, Replicas: []kafka.BrokerID{id}},
			{Partition: kafka.TopicPartition{Topic: "b"}, Replicas: []kafka.BrokerID{id}},
		}
	}
	f := Folder{Step{on(2), on(1)}, []Step{{on(2)[:1], on(1)[:1]}, {on(2)[1:], on(1)[1:]}}}
	for _, c := range []struct{ rename, to, want string }{
		{BackFile, "other", "[[{a-0 [2]}] [{b-0 [2]}]]"},
		{"001.json", "other", "001.json is missing"},
		{"002.back.json", "002.json", "b-0 differs from all.json"},
		{AllFile, "other", AllFile},
	} {
		dir := t.TempDir()
		if err := cmp.Or(f.Write(dir), os.Rename(filepath.Join(dir, c.rename), filepath.Join(dir, c.to))); err != nil {
			t.Fatal(err)
		}
		if f.Write(dir) == nil {
			t.Error("a plan was overwritten")
		}
		if got := fmt.Sprint(ReadBatches(dir)); !strings.Contains(got, c.want) {
			t.Errorf("without %s: %s, want %s", c.rename, got, c.want)
		}
	}
}
