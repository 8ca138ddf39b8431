package servecmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// readSnapshot reads the file of --load, and takes the brokers and the default profile from it.
func (d *dev) readSnapshot(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("brokers") {
		return cmdutil.UsageError("give --brokers or --load, not both: the snapshot names the brokers")
	}
	if cmdutil.IsSourceFile(d.eventLog.path, d.load) {
		return cmdutil.UsageError("--load and --event-log both name %s; write the event log to another file", d.eventLog.path)
	}
	if d.saved, _, err = cmdutil.TakeFromFile(cmd, d.load, true); err != nil {
		return err
	}
	if d.members, err = snapshot.MembersOf(cmd.Context(), d.saved); err != nil {
		return err
	}
	if d.brokers = len(d.members.Up); d.brokers < 1 || d.brokers >= devController {
		return cmdutil.UsageError("%s has %d brokers, and dev runs 1 to %d; use snapshot load to serve its znodes", d.load, d.brokers, devController-1)
	}
	if d.members.TopicIDs && !cmd.Flags().Changed("profile") {
		d.profile = "3.9"
	}
	if err := cmdutil.UnreadableError(snapshot.Unreadable(d.saved), "the cluster is incomplete"); err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
	}
	if down := d.members.Down; len(down) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Brokers that are down in %s are not started: %s\n", d.load, humanize.BrokerList(down))
	}
	return nil
}

// loadTree gives the snapshot's znodes to the server that o configures.
func (d *dev) loadTree(cmd *cobra.Command, o *zkserver.Options) (err error) {
	saved := d.saved
	d.saved = nil // it is large, and not needed again
	if d.dataDir == "" {
		if o.Tree, err = snapshot.Stopped(saved); err != nil {
			return cmdutil.UsageError("%s: %w", d.load, err)
		}
		d.loaded = true
		return nil
	}
	switch err := snapshot.Load(d.dataDir, saved); {
	case !errors.Is(err, snapshot.ErrHasData):
		d.loaded = err == nil
		return err
	case !snapshot.Loaded(d.dataDir, saved):
		return errkind.Refused.Wrap(err)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Continuing with the znodes in %s; only the brokers are taken from %s.\n", d.dataDir, d.load)
	return nil
}

// matchSnapshot keeps the controller and the leaders where the snapshot has them.
func (d *dev) matchSnapshot(o *cluster.ClusterOptions) {
	if d.loaded {
		o.FromSnapshot = true
	}
	index := func(id kafka.BrokerID) int {
		return slices.IndexFunc(o.Brokers, func(b brokernode.BrokerOptions) bool { return b.Broker.ID == id })
	}
	if i := index(d.members.Controller); i > 0 { // the first broker is elected
		o.Brokers = slices.Concat(o.Brokers[i:], o.Brokers[:i])
	}
	for index(o.ControllerID) >= 0 || slices.Contains(d.members.Down, o.ControllerID) {
		o.ControllerID++
	}
	if !d.config.Given(fixture.AutoRebalanceKey) {
		o.Rules.AutoRebalance = false
	}
}
