package cmdutil

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// IsSourceFile reports whether output is the file that source, a name for snapshot.Open, refers to.
func IsSourceFile(output, source string) bool {
	source, _, _ = strings.Cut(source, "#/")
	in, _ := os.Stat(source)
	out, _ := os.Stat(output)
	return os.SameFile(in, out)
}

// openSnapshotFile is snapshot.Open with progress, warnings and an exit code.
func openSnapshotFile(cmd *cobra.Command, name string) (*zkmeta.Tree, snapshot.Header, error) {
	stop := ShowProgress(cmd.ErrOrStderr(), "loading "+name)
	t, h, err := snapshot.Open(name)
	stop()
	if err != nil {
		return nil, h, UsageError("%s", report.Printable(err.Error()))
	}
	for _, w := range h.Warnings {
		fmt.Fprint(cmd.ErrOrStderr(), report.Wrap("warning: ", "  ", report.Printable(w)))
	}
	return t, h, nil
}

// TakeFromFile returns Kafka's part of the tree in a file, without secrets.
func TakeFromFile(cmd *cobra.Command, name string, consumers bool) (*zkmeta.Tree, snapshot.Header, error) {
	t, h, err := openSnapshotFile(cmd, name)
	if err != nil {
		return nil, h, err
	}
	if t, err = snapshot.Take(cmd.Context(), t, consumers); errors.Is(err, snapshot.ErrNoCluster) {
		err = errkind.Unreachable.Errorf("%s: %w; use a copy of the whole tree", name, err)
	}
	return t, h, err
}

// UnreadableError returns an error with exit code 5 if there are paths.
func UnreadableError(paths []string, consequence string) error {
	if len(paths) == 0 {
		return nil
	}
	return errkind.Partial.Errorf("could not read %s, so %s; log in as the brokers do (JAAS file, --zk-tls-config-file or zkc.zk.digest), or use ZooKeeper's data folder",
		report.Printable(humanize.List(paths)), consequence)
}
