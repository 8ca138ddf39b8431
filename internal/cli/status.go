package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// status is a snapshot of a cluster. With --bootstrap-server, fields that only ZooKeeper has
// are null, and broker epochs are -1.
type status struct {
	Controller      *statusController `json:"controller"` // null if there is none
	Epoch           *int32            `json:"controller_epoch"`
	Brokers         []statusBroker    `json:"brokers"`
	Topics          int               `json:"topics"`
	Partitions      int               `json:"partitions"`
	Leaderless      []string          `json:"leaderless"`
	UnderReplicated []string          `json:"under_replicated"`
	NotPreferred    int               `json:"not_led_by_preferred"`
	Reassignments   []ongoing         `json:"reassignments"`
	Deletions       []string          `json:"deletions"`
	Elections       []string          `json:"elections"`
	Notifications   map[string]int    `json:"notifications"`
	Migration       *statusMigration  `json:"migration"`
	Problems        []string          `json:"problems"`
	NotAuthorized   []string          `json:"not_authorized,omitempty"` // what ACLs keep out of the other fields
}

type statusController struct {
	ID    kafka.BrokerID `json:"id"`
	Since time.Time      `json:"since,omitzero"`
}

type statusBroker struct {
	ID        kafka.BrokerID `json:"id"`
	Epoch     int64          `json:"epoch"`
	Rack      string         `json:"rack,omitempty"`
	Endpoints []string       `json:"endpoints"`
	Leads     int            `json:"leads"`
	Replicas  int            `json:"replicas"`
}

func newStatus() *status {
	return &status{Brokers: []statusBroker{}, Leaderless: []string{}, UnderReplicated: []string{}, Problems: []string{}}
}

func statusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show brokers, controller, pending operations and problems", Args: cobra.NoArgs,
		Long: `Show brokers, controller, pending operations and problems. The exit code is 1
if there is no controller, a partition lacks a leader or a replica, a znode
cannot be read, or a migration to KRaft has gone wrong. Epochs, pending znodes
and the migration are not available through brokers. If nothing is wrong but
the brokers' ACLs hide something, the exit code is 4.

With --command-config, also beside --zookeeper, it logs in to each broker and
reports those that fail or are refusing the controller.`,
		Example: `  zkcontroller status --zookeeper localhost:2181 --watch
  zkcontroller status --bootstrap-server localhost:9092 -o json
  zkcontroller status --snapshot cluster.jsonl`,
	}
	f := cmd.Flags()
	watch := f.Bool("watch", false, "print again whenever something changed")
	interval := f.Duration("interval", 2*time.Second, "polling interval of --watch")
	health := f.Bool("health", false, "print no status; exit with 0 if there is a controller and --broker, if set, is registered")
	broker := numberFlag[int32](f, "broker", -1, "with --health: this broker must be registered")
	format, at := formatFlag(cmd), addressFlags(cmd).forReading(cmd)
	at.probes = true
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *watch {
			return watchStatus(cmd, at, *format, *interval)
		}
		return at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
			if *health { // for containers, whose image has no shell
				return admin.checkHealth(ctx, kafka.BrokerID(*broker))
			}
			stop := showProgress(cmd.ErrOrStderr(), "reading the cluster")
			s, err := admin.status(ctx)
			stop()
			if err != nil {
				return err
			}
			switch err := printStatus(cmd.OutOrStdout(), s, *format); {
			case err != nil:
				return err
			case s.unhealthy():
				return withCode(1, errSilent)
			case len(s.NotAuthorized) > 0:
				return withCode(4, errSilent)
			}
			return nil
		})
	}
	return cmd
}

// checkRegistered returns an error unless the broker is live or negative.
func checkRegistered(ctx context.Context, admin clusterReader, broker kafka.BrokerID) error {
	if broker < 0 {
		return nil
	}
	live, err := liveBrokers(ctx, admin)
	if _, ok := live[broker]; !ok {
		return cmp.Or(err, fmt.Errorf("broker %d is not registered", broker))
	}
	return nil
}

// watchStatus prints the status at every change and returns nil on a signal. While the cluster
// is unreachable, it prints the error and retries.
func watchStatus(cmd *cobra.Command, at *target, format string, interval time.Duration) error {
	if cmd.Flags().Changed("snapshot") {
		return usageError("--watch needs a live cluster; a snapshot does not change")
	}
	if interval <= 0 {
		return usageError("--interval %v: give a positive time such as 2s", interval)
	}
	conn, err := at.open(cmd)
	if err != nil {
		return err
	}
	defer conn.close()
	ctx, last := cmd.Context(), ""
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		err := conn.step(ctx, func(ctx context.Context, admin clusterAdmin) (err error) {
			last, err = printChange(ctx, cmd.OutOrStdout(), admin, format, last)
			return err
		})
		if err != nil && ctx.Err() == nil {
			if code := exitCode(err); code == 2 || code == 4 && last == "" {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "zkcontroller:", report.ErrorText(err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func printChange(ctx context.Context, w io.Writer, admin clusterReader, format, last string) (string, error) {
	s, err := admin.status(ctx)
	if err != nil {
		return last, err
	}
	var b strings.Builder
	if err := printStatus(&b, s.steady(), format); err != nil {
		return last, err
	}
	if b.String() == last {
		return last, nil
	}
	if format != "table" {
		return b.String(), printStatus(w, s, format)
	}
	var table strings.Builder
	if err = printStatus(&table, s, format); err == nil {
		_, err = fmt.Fprintf(w, "%s\n%s\n", time.Now().Format(time.DateTime), &table)
	}
	return b.String(), err
}

// add counts one topic.
func (s *status) add(t topicView) {
	s.Topics++
	if t.Error != "" {
		s.Problems = append(s.Problems, t.Error)
	}
	broker := func(id kafka.BrokerID) *statusBroker {
		if i := slices.IndexFunc(s.Brokers, func(b statusBroker) bool { return b.ID == id }); i >= 0 {
			return &s.Brokers[i]
		}
		return &statusBroker{} // not registered: counted nowhere
	}
	for _, p := range t.Partitions {
		s.Partitions++
		name := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}.String()
		for _, id := range p.Replicas {
			broker(id).Replicas++
		}
		broker(p.Leader).Leads++
		switch {
		case p.Error != "":
			s.Problems = append(s.Problems, p.Error)
		case t.Deleting:
		case p.Leader < 0:
			s.Leaderless = append(s.Leaderless, name)
		default:
			if p.underReplicated() {
				s.UnderReplicated = append(s.UnderReplicated, name)
			}
			if len(p.Replicas) > 0 && p.Leader != p.Replicas[0] {
				s.NotPreferred++
			}
		}
	}
}

// unhealthy reports whether the cluster needs attention. Pending operations do not count.
func (s *status) unhealthy() bool {
	return s.Controller == nil || len(s.Leaderless) > 0 || len(s.UnderReplicated) > 0 || len(s.Problems) > 0
}

func printStatus(w io.Writer, s *status, format string) error {
	if format != "table" {
		return printData(w, format, s, nil, nil)
	}
	if err := printTable(w, nil, statusOverview(s)); err != nil {
		return err
	}
	var brokers [][]string
	for _, b := range s.Brokers {
		row := []string{strconv.Itoa(int(b.ID)), "-", b.Rack, strconv.Itoa(b.Leads), strconv.Itoa(b.Replicas)}
		if b.Epoch >= 0 {
			row[1] = strconv.FormatInt(b.Epoch, 10)
		}
		if len(b.Endpoints) == 0 {
			brokers = append(brokers, append(row, ""))
		}
		for _, endpoint := range b.Endpoints { // one per line
			brokers, row = append(brokers, append(row, endpoint)), make([]string, len(row))
		}
	}
	fmt.Fprintln(w)
	if err := printTable(w, []string{"BROKER", "EPOCH", "RACK", "LEADS", "REPLICAS", "ENDPOINTS"}, brokers); err != nil {
		return err
	}
	for _, line := range s.NotAuthorized {
		report.PrintLine(w, line)
	}
	for _, p := range s.Problems {
		if _, err := fmt.Fprintln(w, "problem:", report.Printable(p)); err != nil {
			return err
		}
	}
	return nil
}

// statusOverview returns a row for each available field.
func statusOverview(s *status) (rows [][]string) {
	add := func(name string, value any) { rows = append(rows, []string{name, fmt.Sprint(value)}) }
	fromZnodes := s.Notifications != nil
	switch {
	case s.Controller == nil:
		add("controller", "none")
	case !s.Controller.Since.IsZero():
		add("controller", fmt.Sprintf("%d since %s", s.Controller.ID, s.Controller.Since.Format(time.RFC3339)))
	default:
		add("controller", s.Controller.ID)
	}
	if s.Epoch != nil {
		add("controller epoch", *s.Epoch)
	} else if fromZnodes {
		add("controller epoch", "none")
	}
	if s.Migration != nil && s.Migration.Phase != phase.None {
		add("migration", s.Migration)
	}
	add("topics", s.Topics)
	add("partitions", s.Partitions)
	add("not led by preferred", s.NotPreferred)
	add("leaderless", countAndNames(s.Leaderless))
	add("under-replicated", countAndNames(s.UnderReplicated))
	if fromZnodes {
		add("deletions", countAndNames(s.Deletions))
		add("elections", countAndNames(s.Elections))
		add("notifications", fmt.Sprintf("%d isr, %d log-dir", s.Notifications["isr_change_notification"], s.Notifications["log_dir_event_notification"]))
	}
	if s.Reassignments != nil {
		var moves []string
		for _, o := range s.Reassignments {
			moves = append(moves, o.Partition+" to "+report.BrokerIDs(o.Target))
		}
		add("reassignments", countAndNames(moves))
	}
	return rows
}

// countAndNames returns a count and as many names as fit into 80 columns, at least one.
func countAndNames(names []string) string {
	const room = 80 - len("not led by preferred  ") - len(" ...")
	if len(names) == 0 {
		return "0"
	}
	text := fmt.Sprintf("%d: %s", len(names), names[0])
	for _, name := range names[1:] {
		if len(text)+1+len(name) > room {
			return text + " ..."
		}
		text += " " + name
	}
	return text
}
