package inspectcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func timelineShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show [FILE...]", Short: "List events with their causes and effects", Args: cobra.ArbitraryArgs,
		Long: `Lists the events of one or more event logs, or the recent events of a running
process. Each event has what the controller refused, ignored or waits for, its
changes of leaders and ISRs, and the transitions of the partition and replica
state machines. What is still unresolved comes last. Filters can be combined.
If nothing matches, it says what the source has and exits with 1.

Events are sorted by time, except that a leader's ISR changes and announcements
stand after their causes and before their effects. So a time can step backward.

A TIME is a time of day (03:12, 03:12:07.414), a date, both
(2026-01-05T03:12:07Z), or an age (15m). The default zone is the local one.`,
		Example: `  zkcontroller timeline show controller.jsonl brokers.jsonl --partition orders-0
  zkcontroller timeline show events.jsonl --broker 2 --since 03:10 --until 03:15
  zkcontroller timeline show --admin 127.0.0.1:9097 --follow`,
	}
	s := timelineShow{format: cmdutil.FormatFlag(cmd)}
	f := cmd.Flags()
	eventsAdminFlag(cmd)
	f.StringVar(&s.partition, "partition", "", "only what concerns this `PARTITION`, such as orders-0, or a number with --topic")
	f.StringVar(&s.Topic, "topic", "", "only what concerns this `TOPIC`, or the topics that match a glob such as 'ord*'")
	cmdutil.NumberVar(f, &s.broker, "broker", 0, "only what concerns this broker and its replicas")
	f.StringVar(&s.Event, "event", "", "only events with this `NAME`, such as BrokerChange, or this SEQ or RUN:SEQ")
	f.StringVar(&s.since, "since", "", "only events from this `TIME` on")
	f.StringVar(&s.until, "until", "", "only events up to and including this `TIME`")
	f.BoolVar(&s.All, "all", false, "also list events without effect, and the changes and transitions of large events")
	f.BoolVarP(&s.follow, "follow", "f", false, "wait for further events; -o json then prints one per line")
	cmdutil.DurationVar(f, &s.timeout, "timeout", 30*time.Second, "how long to wait for an answer of --admin")
	cmd.RunE = s.run
	return cmd
}

type timelineShow struct {
	timeline.Selection
	partition, since, until string
	broker                  int32
	follow                  bool
	timeout                 time.Duration
	format                  *string
	table                   timeline.Table
}

func (s *timelineShow) parse(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("partition") {
		if _, err := strconv.ParseUint(s.partition, 10, 31); err == nil && kafka.ValidTopicName(s.Topic) == "" {
			s.partition = s.Topic + "-" + s.partition
		} else if s.Topic != "" {
			return cmdutil.UsageError("give --partition TOPIC-NUMBER alone, or --topic with one name and --partition with a number")
		}
		tp, err := partitionArgument(s.partition)
		if err != nil {
			return err
		}
		s.Scope = timeline.ScopeOf(tp)
	}
	if cmd.Flags().Changed("broker") {
		s.Broker = new(kafka.BrokerID(s.broker))
	}
	if s.Since, err = timeline.ParseMoment(s.since, time.Now()); err != nil {
		return cmdutil.UsageError("--since %s: %w", s.since, err)
	}
	if s.Until, err = timeline.ParseMoment(s.until, time.Now()); err != nil {
		return cmdutil.UsageError("--until %s: %w", s.until, err)
	}
	s.table.Full = s.All
	return nil
}

func (s *timelineShow) run(cmd *cobra.Command, files []string) error {
	if err := s.parse(cmd); err != nil {
		return err
	}
	src, err := openEvents(cmd, files, s.Scope, s.timeout, s.follow)
	if err != nil {
		return err
	}
	defer src.close()
	if s.follow {
		return s.keepPrinting(cmd, src)
	}
	readErr := src.read(cmd, s)
	printEventWarnings(cmd, s.Warnings)
	found := s.Take()
	if len(found) == 0 && readErr != nil {
		return readErr
	}
	unresolved := s.Unresolved()
	data := map[string]any{"events": cmdutil.EmptyNotNull(found), "unresolved": cmdutil.EmptyNotNull(unresolved), "warnings": cmdutil.EmptyNotNull(s.Warnings), "complete": readErr == nil && len(s.Warnings) == 0}
	err = cmdutil.PrintReport(cmd, *s.format, data, report.OK, func(w io.Writer, _ report.Style) error {
		return cmp.Or(s.table.Print(w, found), s.table.PrintUnresolved(w, unresolved))
	})
	if err == nil && len(found) == 0 {
		return fmt.Errorf("%s: no event matches; %s", src.name, src.contents(cmd, &s.Inventory, s.Filter))
	}
	return cmp.Or(readErr, err)
}

// keepPrinting prints new events until a signal arrives or --until has passed.
func (s *timelineShow) keepPrinting(cmd *cobra.Command, src *eventSource) error {
	for tick := time.Tick(200 * time.Millisecond); ; {
		began := time.Now()
		err := src.read(cmd, s)
		printEventWarnings(cmd, s.Warnings)
		s.Warnings = nil
		if err := cmp.Or(err, s.printMore(cmd.OutOrStdout(), s.Take())); err != nil || s.Past(began) {
			return err
		}
		select {
		case <-tick:
		case <-cmd.Context().Done():
			return cmdutil.WithCode(report.Interrupted.Code(), cmdutil.ErrSilent)
		}
	}
}

func (s *timelineShow) printMore(w io.Writer, found []*timeline.Event) (err error) {
	if *s.format == "table" {
		return s.table.Print(w, found)
	}
	for i := 0; i < len(found) && err == nil; i++ {
		if *s.format == "json" {
			err = json.NewEncoder(cmdutil.EscapedJSON{Writer: w}).Encode(found[i])
		} else {
			err = cmdutil.PrintData(w, *s.format, found[i:i+1], nil, nil) // the items form one YAML list
		}
	}
	return err
}
