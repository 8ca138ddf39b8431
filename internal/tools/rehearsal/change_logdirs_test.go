package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestLogDirsOfAPlan(t *testing.T) {
	disks := asked(func(c *brokermeta.Cluster) {
		var all []brokermeta.Replica
		for _, tp := range []kafka.TopicPartition{pay0, log0, {Topic: "pay", Partition: 1}, {Topic: "log", Partition: 1}} {
			all = append(all, brokermeta.Replica{TopicPartition: tp})
		}
		c.Broker(11).LogDirs.Value = []brokermeta.LogDir{{Path: "/a", Replicas: all}, {Path: "/b"}, {Path: "/c", Error: kafka.KafkaStorageError}}
	})
	for name, c := range map[string]struct {
		dir      string
		o        Options
		says     string
		findings []string
	}{
		"it is there":      {"/a", disks, "already carried out", nil},
		"it moves":         {"/b", disks, "; 1 replica would move to another log directory", nil},
		"a failed disk":    {"/c", disks, "not safe", []string{"error log-dir-unusable pay-0: is offline"}},
		"no such disk":     {"/d", disks, "not safe", []string{`error log-dir-unusable pay-0: only ["/a" "/b" "/c"]`}},
		"nobody was asked": {"/b", Options{}, "; up to 1 replica would move", []string{"warning log-dir-unchecked pay-0"}},
		"by znode":         {"/b", Options{ByZnode: true}, "not safe", []string{"error refused plan: only through brokers"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.LogDirs = planfile.LogDirs{pay0: {11: c.dir}}
			r := run(t, given(), plan(pay0, 11, 12, 13), c.o)
			found(t, r, c.findings...)
			if !strings.Contains(r.Says, c.says) || c.dir != "/a" && strings.Contains(r.Says, "already") {
				t.Errorf("got %q, want %q", r.Says, c.says)
			}
		})
	}
}
