package clusteradmin

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestVerifyAPlanWithAnUnknownField(t *testing.T) {
	const logDirs = `,"log_dirs":["any"]`
	for name, c := range map[string]struct {
		field    string
		version  kafka.ProtocolVersion
		replicas idList
		want     string
	}{
		"the controller ignores it":      {logDirs, kafka.V3_9IV0, idList{1}, ResultFailed},
		"without the field":              {"", kafka.V3_9IV0, idList{1}, ResultInProgress},
		"an old controller accepts it":   {logDirs, kafka.ProtocolVersion{Major: 2, Minor: 3}, idList{1}, ResultInProgress},
		"an old controller has begun it": {logDirs, kafka.V3_9IV0, idList{2, 1}, ResultInProgress},
	} {
		b := treetest.Large(3, 0)
		b.Topic("t", c.replicas)
		b.State("t", 0, 1, 1)
		b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]`+c.field+`}]}`))
		admin := ByZnode{Store: adminzk.ReadOnly{Reader: b.Tree}, Version: c.version}
		v, err := VerifyMoves(t.Context(), admin, []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "t"}, Replicas: idList{2}}}, true)
		if err != nil || v.Outcome() != c.want {
			t.Fatalf("%s: got %v and %v, want %s", name, v.Results, err, c.want)
		}
		explained := strings.Contains(v.Results[0].Error, "log_dirs") && v.lagging == nil
		if c.want == ResultFailed && !explained {
			t.Errorf("%s: got %v, and waits for %v", name, v.Results, v.lagging)
		}
	}
}
