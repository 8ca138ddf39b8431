package inspectcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

// kraftConfigs holds the flags of kraft configs.
type kraftConfigs struct {
	configs.Options
	servers, controllers []string
	settings, out        string
}

func kraftConfigsCommand() *cobra.Command {
	k := new(kraftConfigs)
	cmd := &cobra.Command{
		Use: "configs", Short: "Write every properties file of a migration to KRaft", Args: kraftCheckArgs, RunE: k.run,
		Long: cmdutil.Experimental + `Write the files of the KRaft controllers, and each later version of the brokers'
files, from the files that the brokers run with now. It needs no cluster.

The controllers get every setting that moves to them, the brokers' ZooKeeper
settings, and the logins and stores that they need. Their listener is secured
like the inter-broker listener. If the brokers' files differ in such a setting,
give the controllers' value in --controller-settings.

It writes all files or none, never overwrites, and lets only you read them.`,
		Example: `  zkcontroller kraft configs --server-properties brokers/ --out-dir migration \
    --controllers 3000@c1:9093,3001@c2:9093,3002@c3:9093 \
    --metadata-dir /var/lib/kraft`,
	}
	f := cmd.Flags()
	f.StringArrayVar(&k.servers, "server-properties", nil, "a broker's properties `FILE`, or a directory of them; may be repeated")
	f.StringArrayVar(&k.controllers, "controllers", nil, "the new controllers, as `ID@HOST:PORT`,...")
	f.StringVar(&k.MetadataDir, "metadata-dir", "", "the `DIR` of the metadata log on each controller's host")
	f.StringVar(&k.out, "out-dir", "", "the new `DIR` for the files")
	f.StringVar(&k.SecureLike, "secure-like", "", "secure the controllers' listener like this `LISTENER` of the brokers (default: the inter-broker listener)")
	f.StringVar(&k.settings, "controller-settings", "", "a properties `FILE` that replaces or adds to what the controllers take from the brokers")
	return cmd
}

func (k *kraftConfigs) run(cmd *cobra.Command, _ []string) (err error) {
	switch {
	case len(k.servers) == 0:
		return cmdutil.UsageError("give --server-properties, the files that the brokers run with now")
	case len(k.controllers) == 0:
		return cmdutil.UsageError("give --controllers, the new controllers as ID@HOST:PORT")
	case k.MetadataDir == "":
		return cmdutil.UsageError("give --metadata-dir, the directory of the metadata log on each controller's host")
	case k.out == "":
		return cmdutil.UsageError("give --out-dir, a new directory for the files")
	}
	if k.Controllers, err = configs.ParseVoters(strings.Join(k.controllers, ",")); err != nil {
		return cmdutil.UsageError("--controllers: %w", err)
	}
	if !filepath.IsAbs(k.MetadataDir) && k.MetadataDir[0] != '/' || strings.Contains(k.MetadataDir, ",") {
		return cmdutil.UsageError("--metadata-dir %q: give an absolute path without a comma", k.MetadataDir)
	}
	if _, err := cmdutil.ReadUntilDone(cmd.Context(), func() ([]byte, error) { return nil, k.readFiles(cmd.ErrOrStderr()) }); err != nil { // a file may be a pipe
		return cmdutil.UsageError("%w", err)
	}
	r, err := configs.Generate(cmd.Context(), k.Options)
	if err == nil {
		err = r.Write(k.out)
	}
	if err != nil {
		return cmdutil.UsageError("%w", err)
	}
	var text strings.Builder
	for _, stage := range configs.Stages {
		n := len(k.Brokers)
		if stage.Server() == "controller" {
			n = len(k.Controllers)
		}
		fmt.Fprintf(&text, "wrote %s in %s\n", humanize.Counted(n, "file"), report.Printable(stage.Dir(k.out)))
	}
	for _, note := range r.Notes {
		text.WriteString(report.Wrap("note: ", "  ", note))
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%snext: %s\n", &text, report.Command("kraft", "status", "--configs", k.out))
	return err
}

func (k *kraftConfigs) readFiles(notes io.Writer) (err error) {
	var skipped []string
	if k.Brokers, skipped, err = readiness.ReadFiles(k.servers...); err != nil {
		return err
	}
	if len(skipped) > 0 {
		fmt.Fprint(notes, report.Wrap("skipped, not a server's: ", "  ", humanize.List(skipped)))
	}
	if k.settings == "" {
		return nil
	}
	data, err := userfile.Read(k.settings, userfile.Settings)
	if err == nil {
		k.Settings, err = propfile.Parse(data)
	}
	if err != nil {
		return fmt.Errorf("--controller-settings: %w; name a properties file that you may read", err)
	}
	return nil
}
