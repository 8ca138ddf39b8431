package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// Describe names the cluster at a for a prompt. Without an id, the address has to do.
func (a Address) Describe(c clusteradmin.Identity) string {
	if c.Id == "" {
		return a.String()
	}
	return fmt.Sprintf("%v, cluster %s with %s", a, c.Id, humanize.Counted(c.Brokers, "broker"))
}

// difference says why a and b are not one cluster, or returns "".
func difference(a, b Address, x, y clusteradmin.Identity) string {
	shared := slices.ContainsFunc(x.Endpoints, func(e string) bool { return slices.Contains(y.Endpoints, e) })
	switch {
	case x.Id == "" && a.mayLackID && (shared || len(x.Endpoints) == 0):
	case x.Id != y.Id:
		return fmt.Sprintf("have the cluster ids %s and %s", cmp.Or(x.Id, "(none)"), cmp.Or(y.Id, "(none)"))
	case !a.ZooKeeper && !b.ZooKeeper: // they may be two listeners
	case len(x.Endpoints) > 0 && len(y.Endpoints) > 0 && !shared:
		return "have the same cluster id but no broker in common, like a cluster and its copy, or a restored ZooKeeper and brokers that it locks out (then restart nothing, and follow docs/recovery.md)"
	}
	return ""
}

// identify connects to a.
func (a Address) identify(ctx context.Context, c *config.Config, timeout time.Duration, p Patience) (clusteradmin.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if a.ZooKeeper {
		r := OpenSource{Config: c, Log: logging.Discard(logrus.PanicLevel), Patience: p}
		if err := r.Dial(ctx, ReadOnly); err != nil {
			return clusteradmin.Identity{}, err
		}
		defer r.Close()
		return clusteradmin.ByZnode{Store: r.store()}.Identity(ctx)
	}
	client, err := clusteradmin.NewClient(a.Servers, timeout, a.client)
	if err != nil {
		return clusteradmin.Identity{}, err
	}
	defer client.Close()
	return client.FirstIdentity(ctx)
}

// CheckOneCluster fails if the address that a command uses and another of all lead to
// different clusters. A flag settles which one is meant.
func CheckOneCluster(cmd *cobra.Command, c *config.Config, timeout time.Duration, p Patience, used Address, all []Address) error {
	if used.rank == rankFlag || usesDevCredentials(c, used) {
		return nil
	}
	for _, other := range all {
		if other.Servers != used.Servers {
			if err := compareClusters(cmd, c, timeout, p, used, other); err != nil {
				return err
			}
		}
	}
	return nil
}

// usesDevCredentials reports whether UseDevCredentials has chosen a login. No other cluster
// accepts it, and there is none for the second address.
func usesDevCredentials(c *config.Config, used Address) bool {
	dir := os.Getenv(SecureDirVariable)
	return dir != "" && slices.ContainsFunc([]string{c.Lookup("zookeeper.ssl.truststore.location").Value, used.client.File}, func(file string) bool {
		return filepath.Dir(file) == filepath.Clean(dir)
	})
}

// Irreversible annotates a command that must not act on the cluster of a variable that may be left over.
const Irreversible = "irreversible"

// compareClusters only warns if an address does not answer, unless the command is Irreversible: the tools are needed
// most when the brokers are down.
func compareClusters(cmd *cobra.Command, c *config.Config, timeout time.Duration, p Patience, used, other Address) error {
	timeout /= 6
	var x, y clusteradmin.Identity
	var usedErr, otherErr error
	var wg sync.WaitGroup
	wg.Go(func() { x, usedErr = used.identify(cmd.Context(), c, timeout, p) })
	// A script does not wait for a ZooKeeper that it will not use, and that may be gone for good.
	wg.Go(func() {
		y, otherErr = other.identify(cmd.Context(), c, timeout, Patience{untilTimeout: p.untilTimeout})
	})
	wg.Wait()
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	_, irreversible := cmd.Annotations[Irreversible]
	mustChoose := irreversible && used.fromVariable && other.rank <= rankVariable
	if mustChoose && usedErr != nil && otherErr != nil {
		return errkind.Unreachable.Errorf("neither %v nor %v answers: %w", used, other, usedErr)
	}
	if err := cmp.Or(otherErr, usedErr); err != nil && mustChoose {
		return UsageError("cannot tell whether %v and %v are the same cluster: %v; nothing was changed: choose one with --zookeeper or --bootstrap-server", used, other, err)
	} else if err != nil {
		report.PrintLine(cmd.ErrOrStderr(), fmt.Sprintf("warning: using %v; cannot tell whether %v is the same cluster: %v", used, other, err))
	} else if why := difference(used, other, x, y); why != "" {
		if used.ZooKeeper || other.ZooKeeper {
			if err := checkEnsemble(cmd.Context(), c, timeout); err != nil {
				return err
			}
		}
		remedy := "remove one of them, or choose with a flag"
		if other.rank == rankFlag {
			remedy = "give both addresses of one cluster"
			if used.ZooKeeper != other.ZooKeeper {
				remedy += "; if that is a new broker that should have joined, correct its zookeeper.connect, with the chroot, and give it new, empty log.dirs"
			}
		}
		return UsageError("two addresses lead to different clusters: %v and %v %s; %s", used, other, why, remedy)
	}
	return nil
}
