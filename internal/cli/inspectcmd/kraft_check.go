package inspectcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// kraftCheck holds the flags of kraft check.
type kraftCheck struct {
	doctorFlags
	servers, controllers []string
	metadataVersion      string
}

func kraftCheckCommand() *cobra.Command {
	k := &kraftCheck{doctorFlags: doctorFlags{failOn: report.Error}}
	cmd := &cobra.Command{
		Use: "check", Short: "Say what would stop or spoil a migration to KRaft", Args: kraftCheckArgs, RunE: k.run,
		Long: cmdutil.Experimental + `Checks the znodes, the properties files that you give, and their log directories
on this host against what Kafka 3.9 needs. It never writes and prints no
secrets. The exit code is 1 if a finding is at least as severe as --fail-on.
"zkcontroller help findings" lists all findings.

It also asks the brokers, unless you give --probe=false. Their settings stand in
for files that you do not give, except for secrets and super.users. If no broker
can be asked, or neither files nor answers have settings, the exit code is 5.

Run it before each step, with the files of that step. For a controller's file
without zookeeper.*, the last line says whether you may finalize the migration.

Given a directory, it reads the *.properties files that configure a server. If
there are none, it reads those of the subdirectories.`,
		Example: `  zkcontroller kraft check --zookeeper localhost:2181
  zkcontroller kraft check --zookeeper localhost:2181 \
    --server-properties brokers/ --controller-properties controller.properties`,
	}
	k.sharedFlags(cmd)
	cmdutil.BrokerFlags(cmd)
	f := cmd.Flags()
	f.StringArrayVar(&k.servers, "server-properties", nil, "a broker's properties `FILE`, or a directory of them; may be repeated")
	f.StringArrayVar(&k.controllers, "controller-properties", nil, "a KRaft controller's properties `FILE`, or a directory of them; may be repeated")
	f.StringVar(&k.metadataVersion, "metadata-version", "", "the `VERSION` that the controllers are formatted with (default: their inter.broker.protocol.version, else 3.9)")
	return cmd
}

// kraftCheckArgs explains what a shell makes of --server-properties *.properties.
func kraftCheckArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && (cmd.Flags().Changed("server-properties") || cmd.Flags().Changed("controller-properties")) {
		return cmdutil.UsageError("unexpected argument %q; repeat the flag for each file, or give it their directory", args[0])
	}
	return cobra.NoArgs(cmd, args)
}

func (k *kraftCheck) run(cmd *cobra.Command, _ []string) error {
	began := time.Now()
	o, err := k.checkOptions(cmd)
	if err != nil {
		return err
	}
	var r *readiness.Report
	unopened, err := k.check(cmd, o.Options, func(ctx context.Context, from *cmdutil.OpenSource, common doctor.Options) (_ *doctor.Report, err error) {
		o.Options, o.Redacted = common, from.Redacted
		r, err = readiness.Check(ctx, from.Root, o)
		return nil, err
	})
	if unopened != nil {
		r = readiness.Unchecked(unopened)
	} else if r == nil {
		return err
	}
	if err != nil {
		r.Exit = cmdutil.ExitStatus(cmd, err)
		err = cmdutil.WithCode(r.Exit.Code(), err)
	}
	return cmp.Or(err, cmdutil.PrintReport(cmd, *k.format, r, r.Exit, func(w io.Writer, style report.Style) error {
		style.All = k.all || k.failOn == report.Info
		return r.Print(w, style, time.Since(began), k.rehearseLine(cmd))
	}))
}

// checkOptions checks the flags and reads the files that they name.
func (k *kraftCheck) checkOptions(cmd *cobra.Command) (o readiness.Options, err error) {
	if o.Options, err = k.options(cmd, readiness.Names()...); err != nil {
		return o, err
	}
	if cmd.Flags().Changed("metadata-version") {
		if o.MetadataVersion, err = kafka.ParseProtocolVersion(k.metadataVersion); err != nil {
			return o, cmdutil.UsageError("--metadata-version %q: give a Kafka release up to 3.9, such as 3.9 or 3.7-IV4", k.metadataVersion)
		}
	}
	var files []*readiness.File
	var skipped []string
	if _, err := cmdutil.ReadUntilDone(cmd.Context(), func() (_ []byte, err error) { // a file may be a pipe
		files, skipped, err = readiness.ReadFiles(slices.Concat(k.servers, k.controllers)...)
		return nil, err
	}); err != nil {
		return o, cmdutil.UsageError("%w", err)
	}
	if len(skipped) > 0 {
		fmt.Fprint(cmd.ErrOrStderr(), report.Wrap("skipped, not a server's: ", "  ", humanize.List(skipped)))
	}
	if len(k.controllers) > 0 && !slices.ContainsFunc(files, isControllerFile) {
		return o, cmdutil.UsageError("--controller-properties %s: no file has process.roles=controller; add that line, or use --server-properties", k.controllers[0])
	}
	o.Files = files
	return o, nil
}

func isControllerFile(f *readiness.File) bool { return f.Role() == readiness.Controller }

// rehearseLine returns the command that rehearses what cmd has checked.
func (k *kraftCheck) rehearseLine(cmd *cobra.Command) string {
	words := append([]string{"kraft", "rehearse", "--kafka", "DIR"}, cmdutil.ConnectFlags(cmd)...)
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, "--"+flag, value)
			}
		}
	}
	add("snapshot", cmd.Flag("snapshot").Value.String())
	add("server-properties", k.servers...)
	add("controller-properties", k.controllers...)
	add("metadata-version", k.metadataVersion)
	add("ignore", k.ignore...)
	return report.Command(words...)
}
