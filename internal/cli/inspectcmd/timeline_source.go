package inspectcmd

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// eventSource is where a timeline command finds events: in event logs, or at an admin port.
type eventSource struct {
	name  string
	files *timeline.Files
	admin *feed.Client
}

func eventsAdminFlag(cmd *cobra.Command) {
	cmd.Flags().String("admin", "", "read the recent events of the process with this admin `HOST:PORT` (ZKC_ADMIN)")
	cmdutil.AdminConfigFlag(cmd)
}

// openEvents opens the files or, if there are none, prepares to ask --admin for the changes in scope.
func openEvents(cmd *cobra.Command, names []string, scope timeline.Scope, timeout time.Duration, follow bool) (*eventSource, error) {
	if len(names) > 0 {
		if cmd.Flags().Changed("admin") {
			return nil, cmdutil.UsageError("give event logs or --admin, not both")
		}
		files, err := timeline.OpenFiles(names, follow)
		if err != nil {
			return nil, cmdutil.UsageError("%w", err)
		}
		return &eventSource{name: strings.Join(names, ", "), files: files}, nil
	}
	address := cmp.Or(cmd.Flag("admin").Value.String(), os.Getenv(cmdutil.AdminVariable))
	if address == "" {
		return nil, cmdutil.UsageError("give a file written with --event-log, or --admin HOST:PORT")
	}
	transport, err := cmdutil.AdminTransport(cmd)
	if err != nil {
		return nil, err
	}
	if address, err = cmdutil.AdminAddress(address, transport); err != nil {
		return nil, err
	}
	return &eventSource{name: address, admin: &feed.Client{Address: address, Scope: scope, Timeout: timeout, Transport: transport}}, nil
}

func (s *eventSource) close() {
	if s.files != nil {
		s.files.Close()
	}
}

// read passes on the events that are new since the last call.
func (s *eventSource) read(cmd *cobra.Command, to timeline.Sink) error {
	defer cmdutil.ShowProgress(cmd.ErrOrStderr(), "reading "+s.name)()
	read, kind := s.files.Read, errkind.Usage
	if s.admin != nil {
		read, kind = s.admin.Read, errkind.Unreachable
	}
	if err := read(cmd.Context(), to); err != nil {
		return cmp.Or(cmd.Context().Err(), cmdutil.AdminRefusal(s.name, err), kind.Wrap(err))
	}
	return nil
}

// contents says what the source has, after f has matched nothing in seen.
func (s *eventSource) contents(cmd *cobra.Command, seen *timeline.Inventory, f timeline.Filter) string {
	if s.admin != nil && f.Topic != "" { // it has sent only the changes in scope
		whole := eventSource{name: s.name, admin: &feed.Client{Address: s.admin.Address, Timeout: s.admin.Timeout, Transport: s.admin.Transport}}
		seen = &timeline.Inventory{}
		if err := whole.read(cmd, seen); err != nil {
			return err.Error()
		}
	}
	return seen.Describe(f)
}

func printEventWarnings(cmd *cobra.Command, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", report.Printable(warning))
	}
}

func partitionArgument(name string) (kafka.TopicPartition, error) {
	tp, err := kafka.ParseTopicPartition(name)
	if err != nil || kafka.ValidTopicName(tp.Topic) != "" {
		return tp, cmdutil.UsageError("%q is not a partition; give TOPIC-NUMBER, such as orders-0", name)
	}
	return tp, nil
}
