package clusteradmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/catchup"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// sizesTimeout is short, because the sizes only add a note.
	sizesTimeout = 3 * time.Second
	// firstReadingAfter spares short waits the requests and the notes.
	firstReadingAfter = 3 * time.Second
)

// Pace tells a command that waits for replicas when they make no progress or too little. It never ends the wait.
type Pace struct {
	Client clientconfig.Config // for brokers that are found in ZooKeeper

	history catchup.History
	began   time.Time
	readAt  time.Time
	outlook catchup.Outlook // the last one that was reported
	missed  bool            // the last reading lacked sizes
	unknown bool            // missing sizes were reported
}

// Note is for a command that checks once. It says how much is left of the reassignments in progress, or returns "".
func (p *Pace) Note(ctx context.Context, admin Admin, v Verification) string {
	if len(v.lagging) == 0 {
		return ""
	}
	r, err := p.measure(ctx, admin, v.lagging)
	switch o := catchup.ByThrottle(r); {
	case o.State == catchup.Slow:
		return warningOf(o)
	case err != nil:
		return "cannot tell how much is left to copy: " + err.Error()
	case r.Left() == 0:
		return ""
	}
	return humanize.Bytes(r.Left()) + " left to copy"
}

// Follow is for each poll of a command that waits for reassignments. It returns a note if the outlook has changed.
func (p *Pace) Follow(ctx context.Context, admin Admin, v Verification) string {
	return p.follow(ctx, admin, v.lagging)
}

func (p *Pace) follow(ctx context.Context, admin Admin, lagging []catchup.Replica) string {
	if len(lagging) == 0 {
		*p = Pace{Client: p.Client}
		return ""
	}
	if p.began.IsZero() {
		p.began = time.Now()
	}
	if time.Since(p.began) < firstReadingAfter || time.Since(p.readAt) < catchup.Interval {
		return ""
	}
	r, err := p.measure(ctx, admin, lagging)
	if ctx.Err() != nil {
		return ""
	}
	p.history.Add(r, time.Since(p.readAt))
	p.readAt = time.Now()
	return p.news(p.history.Worst(), r.Left(), err)
}

// news returns what the user has not been told yet, or "". err says why sizes are missing.
func (p *Pace) news(o catchup.Outlook, left int64, err error) string {
	// A broker that restarts is registered before it answers, so one reading without sizes is no news.
	missedTwice := err != nil && p.missed
	p.missed = err != nil
	switch {
	case o.State >= catchup.Slow && o.State != p.outlook.State:
		p.outlook = o
		return warningOf(o)
	case missedTwice && !p.unknown:
		p.unknown = true
		return "cannot tell whether the copying makes progress: " + err.Error()
	case err == nil && o.State == catchup.Fine && p.warned():
		p.outlook = o
		return humanize.Bytes(left) + " left to copy"
	}
	return ""
}

// warned reports whether the last warning still stands.
func (p *Pace) warned() bool { return p.outlook.State >= catchup.Slow }

func warningOf(o catchup.Outlook) string {
	switch {
	case o.Throttle:
		return fmt.Sprintf(`warning: %v; to raise it, run "reassign execute --additional --bootstrap-server HOST:PORT" `+
			`with the same plan and a rate such as --throttle 50MB (before Kafka 2.4, use kafka-configs.sh)`, o)
	case o.State.Stalled():
		return fmt.Sprintf(`warning: no progress: %v; run "doctor --confirm %v"`, o, catchup.Interval)
	}
	return fmt.Sprintf(`warning: %v; run "doctor --confirm %v"`, o, catchup.Interval)
}

// measure asks the brokers for sizes. Along with an error, the reading has those that are known.
func (p *Pace) measure(ctx context.Context, admin Admin, lagging []catchup.Replica) (r catchup.Reading, err error) {
	client := brokermeta.Client{Config: p.Client, Probe: true, Timeout: sizesTimeout}
	var zk *zkmeta.Cluster
	switch a := admin.(type) {
	case ByRequest:
		client.Config, client.Bootstrap = a.Client.settings, a.Client.seeds
	case ByZnode:
		if zk, err = zkmeta.ReadWithoutTopics(ctx, a.Store); err != nil {
			return r, err
		}
	}
	answers := client.Ask(ctx, zk, brokermeta.LogDirs)
	r = catchup.Measure(lagging, answers, zk)
	if r.Unknown == nil {
		return r, nil
	}
	cause := answers.BootstrapErr
	if b := answers.Broker(r.Unknown[0]); b != nil {
		cause = cmp.Or(b.Err, b.LogDirs.Err)
	}
	if cause == nil {
		return r, fmt.Errorf("no sizes from %s", humanize.Brokers(r.Unknown))
	}
	return r, fmt.Errorf("no sizes from %s (%w)", humanize.Brokers(r.Unknown), cause)
}

// lagging returns those of a partition's replicas on the given brokers that have a leader to copy from.
func (t Topic) lagging(p Partition, on []kafka.BrokerID) (replicas []catchup.Replica) {
	for _, id := range on {
		if p.Leader != kafka.NoLeader && !slices.Contains(p.ISR, id) {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			replicas = append(replicas, catchup.Replica{Partition: tp, Broker: id, Leader: p.Leader, TopicConfig: t.Config})
		}
	}
	return replicas
}
