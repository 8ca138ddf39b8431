package servecmd

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// checkExternal refuses the flags that contradict --zookeeper. Only that flag selects an external
// server: ZKC_ZOOKEEPER and zookeeper.connect usually name the cluster of somebody else.
func (d *dev) checkExternal(cmd *cobra.Command) error {
	f := cmd.Flags()
	if d.external = f.Changed("zookeeper"); !d.external {
		return nil
	}
	if strings.TrimSpace(cmdutil.FlagsOf(cmd).Text("zookeeper")) == "" {
		return cmdutil.UsageError("--zookeeper is empty; give HOST:PORT/CHROOT, or leave it out to get the embedded server")
	}
	for _, other := range []struct {
		flag  string
		given bool
		why   string
	}{
		{"listen", f.Changed("listen"), "it is the port of the embedded ZooKeeper"},
		{"load", f.Changed("load"), "a snapshot is loaded only into the embedded ZooKeeper"},
		{"secure", d.secure, "it secures the embedded ZooKeeper too"},
		{"kraft-migration", d.kraft, "dev migrates only on the embedded ZooKeeper"},
	} {
		if other.given {
			return cmdutil.UsageError("give --zookeeper or --%s, not both: %s", other.flag, other.why)
		}
	}
	if d.dataDir != "" && !d.records {
		return cmdutil.UsageError("--data-dir would stay empty: the znodes are at --zookeeper, and --records=false keeps no records; remove it")
	}
	return nil
}

// runOnExternal is run for the ZooKeeper of --zookeeper.
func (d *dev) runOnExternal(cmd *cobra.Command, command []string) (err error) {
	ctx, o, dataDir := cmd.Context(), d.cluster(nil), ""
	if o.ZooKeeper, err = cmdutil.StoreOptions(d.config, d.log); err != nil {
		return err
	}
	if d.dataDir != "" {
		if dataDir, err = filepath.Abs(d.dataDir); err != nil {
			return err
		}
	}
	d.zooKeeper = strings.Join(o.ZooKeeper.Servers, ",") + o.ZooKeeper.Chroot
	zk, err := cluster.UseExternal(ctx, &o, dataDir)
	if err != nil {
		return cmdutil.UnlessInterrupted(ctx, err)
	}
	defer zk.Close()
	if zk.Earlier && d.dataDir == "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "Continuing with the znodes that an earlier dev left at %s; its topics are empty again.\n", d.zooKeeper)
	}
	return d.serve(ctx, cmd, o, command)
}
