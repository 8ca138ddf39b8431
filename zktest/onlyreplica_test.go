package zktest_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestLossOfTheOnlyReplicaNamesTheDefaultFactor(t *testing.T) {
	const warning = "the only replica of a partition is offline in app-changelog, app-repartition;"
	for _, tc := range []struct {
		name, defaultFactor string
		factors             []int16 // of each creation; the topics are deleted in between
		ops                 string  // on broker 2
		want                int
	}{
		{"kill", "1", []int16{-1}, "kill", 1},
		{"crash", "1", []int16{-1}, "crash", 1},
		{"a failed disk", "1", []int16{-1}, "fail-log-dir", 1},
		{"a second failure", "1", []int16{-1}, "stop start kill", 1},
		{"no fault", "1", []int16{-1}, "", 0},
		{"a factor of its own", "1", []int16{1}, "kill", 0},
		{"created again with a factor of its own", "1", []int16{-1, 1}, "kill", 0},
		{"a higher default", "3", []int16{-1}, "kill", 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			log, hook := logtest.NewNullLogger()
			log.SetLevel(logrus.WarnLevel)
			inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				admin, topics := kadm.NewClient(c.Client(t, "")), []string{"app-changelog", "app-repartition"}
				for i, factor := range tc.factors {
					if i > 0 {
						check(t, c.DeleteTopic(ctx, topics[0]))
						check(t, c.DeleteTopic(ctx, topics[1]))
					}
					created, err := admin.CreateTopics(ctx, 6, factor, nil, topics...)
					check(t, err)
					check(t, created.Error())
				}
				for op := range strings.FieldsSeq(tc.ops) {
					_, err := c.Fault(ctx, zktest.FaultRequest{Op: op, Broker: kafka.BrokerID(2)})
					check(t, err)
				}
				time.Sleep(time.Minute)
				timeline := c.Timeline()
				check(t, c.Close())
				var logged []string
				for _, e := range hook.AllEntries() {
					logged = append(logged, e.Message)
				}
				for _, lines := range [][]string{logged, timeline} {
					lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, "default.replication.factor") })
					if len(lines) != tc.want || tc.want > 0 && !strings.Contains(lines[0], warning) {
						t.Errorf("the warnings are %q, want %d", lines, tc.want)
					}
				}
			}, zktest.Fixture(), zktest.Set("default.replication.factor", tc.defaultFactor), zktest.Log(log))
		})
	}
}
