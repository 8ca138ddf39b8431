package rehearsal

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/ensemble"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// answered is a tree, and how the brokers' answers differ from it.
type answered struct {
	tree *zkmeta.Tree
	edit func(*brokermeta.Cluster)
}

// runOnReadings rehearses on a live cluster that gives these readings, and no more.
func runOnReadings(t *testing.T, c Change, readings []answered) *Report {
	o := asked(func(c *brokermeta.Cluster) {
		for i := range c.Brokers {
			b := &c.Brokers[i]
			b.Controller, b.Peers = 11, []brokermeta.Peer{{ID: 11}, {ID: 12}, {ID: 13}, {ID: 14}}
			b.View = brokermeta.Known(brokermeta.View{})
		}
		readings[0].edit(c)
	})
	o.ReadAgain = func(context.Context) (*zkmeta.Tree, error) {
		if readings = readings[1:]; len(readings) == 0 {
			t.Fatal("it reads once too often")
		}
		return readings[0].tree, nil
	}
	return run(t, readings[0].tree, c, o)
}

func TestVerdictRestsOnTheConfirmedReading(t *testing.T) {
	bothInSync, onlyLeader := given(), given(state(log0, 11, 11))
	agree := func(*brokermeta.Cluster) {}
	ahead := func(tp kafka.TopicPartition) func(*brokermeta.Cluster) {
		return func(c *brokermeta.Cluster) {
			c.Broker(11).View.Value.Errors = map[kafka.TopicPartition]kafka.ErrorCode{tp: brokermeta.Ahead}
		}
	}
	traffic := func(c *brokermeta.Cluster) {
		offsets := brokermeta.Offsets{HighWatermark: 5, Ends: []int64{6, 5, 5}}
		c.Uneven = []brokermeta.Uneven{{TopicPartition: pay0, First: offsets, Second: offsets}}
	}
	serversDiffer := func(c *brokermeta.Cluster) {
		ahead(log0)(c)
		c.Ensemble.Differences = []ensemble.Difference{{Path: "/brokers/topics/log", Says: "missing on b:1"}}
	}
	pay1 := kafka.TopicPartition{Topic: "pay", Partition: 1}
	const erases, servers = "would-erase-records", "zookeeper-servers-differ"
	for name, c := range map[string]struct {
		readings    []answered
		want        string // the name of an error, or "" for safe
		unconfirmed string
	}{
		"the first is out of date":  {[]answered{{bothInSync, ahead(log0)}, {onlyLeader, agree}}, erases, ""},
		"a follower joins":          {[]answered{{onlyLeader, ahead(log0)}, {bothInSync, agree}}, "", ""},
		"the third is confirmed":    {[]answered{{bothInSync, ahead(log0)}, {bothInSync, ahead(pay0)}, {onlyLeader, agree}}, erases, ""},
		"only the second is":        {[]answered{{bothInSync, ahead(pay1)}, {onlyLeader, traffic}, {bothInSync, ahead(log0)}}, erases, ""},
		"each meets an election":    {[]answered{{onlyLeader, ahead(log0)}, {bothInSync, ahead(pay0)}, {bothInSync, ahead(pay1)}}, "", "pay-1"},
		"the difference comes back": {[]answered{{bothInSync, ahead(log0)}, {onlyLeader, ahead(pay0)}, {bothInSync, ahead(log0)}}, "zookeeper-behind", ""},
		"the servers differ":        {[]answered{{bothInSync, serversDiffer}, {onlyLeader, agree}}, servers, ""},
		"they differ in the last":   {[]answered{{onlyLeader, ahead(pay0)}, {onlyLeader, ahead(pay1)}, {bothInSync, serversDiffer}}, servers, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := runOnReadings(t, Wipe{ids{11}}, c.readings)
			named := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == c.want })
			if safe := c.want == ""; *r.Accepted != safe || named == safe {
				t.Errorf("%s: %s, want %q", r.Says, text(r.Findings), c.want)
			}
			if gaps := text(r.NotChecked); strings.Contains(gaps, c.unconfirmed+", since the cluster kept changing") != (c.unconfirmed != "") {
				t.Errorf("not checked: %s", gaps)
			}
		})
	}
}
