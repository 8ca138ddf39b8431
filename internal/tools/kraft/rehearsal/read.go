package rehearsal

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// original is what Read takes from the cluster.
type original struct {
	tree     *zkmeta.Tree // with addresses and secrets; dropped once the copy is made
	cluster  *zkmeta.Cluster
	redacted bool
	version  kafka.ProtocolVersion
	perms    map[string]int32         // what anyone may do with the znodes of the finding no-auth
	took     map[string]time.Duration // reading, by the step that it counts towards
}

// Read checks the cluster and reads its znodes into memory. root is as for
// readiness.Check, and tree is the same below the chroot. The caller closes
// their session before it calls Run.
func (t *Trial) Read(ctx context.Context, root, tree zkmeta.Source, o readiness.Options) error {
	began := time.Now()
	checked, err := readiness.Check(ctx, root, o)
	if err != nil {
		return err
	}
	t.report.adopt(checked)
	src := &original{redacted: o.Redacted, version: o.MetadataVersion, perms: map[string]int32{},
		took: map[string]time.Duration{"check": time.Since(began)}}
	roots := append(zkmeta.KafkaRoots(), zkpaths.ACLs, zkpaths.ACLChanges, zkpaths.ExtendedACLs, zkpaths.ExtendedACLChanges,
		path.Dir(zkpaths.DelegationTokens))
	if src.tree, err = zkmeta.Copy(ctx, tree, roots); err != nil {
		return err
	}
	if src.version == (kafka.ProtocolVersion{}) {
		src.version, _ = kafka.ParseProtocolVersion(strings.TrimSpace(t.opts.Controller["inter.broker.protocol.version"])) // zero if unset
	}
	if src.redacted {
		t.report.assume("users, ACLs and delegation tokens migrate too; this snapshot does not have them")
		src.tree.Delete(zkpaths.ConfigUsers) // it has no payloads, and may have been unreadable
		src.tree.Put(zkmeta.Znode{Path: zkpaths.ConfigUsers})
	}
	if src.cluster, err = zkmeta.Read(ctx, src.tree); err != nil {
		return err
	}
	if acls, ok := tree.(zkmeta.ACLSource); ok {
		err = src.readPermissions(ctx, acls, t.report.objects("no-auth"))
	}
	src.took["copy"] = time.Since(began) - src.took["check"]
	t.original = src
	return err
}

// readPermissions lets the copy refuse what the cluster would refuse to controllers without a login.
func (o *original) readPermissions(ctx context.Context, src zkmeta.ACLSource, paths []string) error {
	for _, p := range paths[:min(len(paths), 1000)] { // a round trip each, and one is enough to stop the controller
		acl, _, err := src.ACL(ctx, p)
		if err != nil {
			return err
		}
		o.perms[p] = 0
		for _, entry := range acl {
			if entry.Scheme == "world" {
				o.perms[p] |= entry.Perms
			}
		}
	}
	return nil
}

// unregistered returns the ids that only replica lists name.
func (o *original) unregistered() (ids []kafka.BrokerID) {
	for _, topic := range o.cluster.Topics {
		for _, p := range topic.Partitions {
			for _, id := range p.Replicas {
				if id >= 0 && o.cluster.Broker(id) == nil && !slices.Contains(ids, id) {
					ids = append(ids, id)
				}
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// check decides whether the findings allow a trial.
func (t *Trial) check(context.Context) (string, error) {
	r := t.report
	if t.opts.AsIfRegistered {
		t.assumeRegistered()
	}
	if r.Controller != nil && r.Controller.KRaft && !r.Has(report.Error) {
		r.add("already-migrating", report.Error, "a KRaft controller is in charge, so the migration has already begun",
			"rehearse on a snapshot from before it", zkpaths.Controller)
	}
	if r.Ignored > 0 {
		r.assume("what --ignore hides does no harm (" + humanize.Counted(r.Ignored, "finding") + ")")
	}
	hidden := t.original.unreadable()
	if len(hidden) > 0 {
		r.Complete = false
		if !r.Has(report.Error) {
			r.add("not-copied", report.Warning, "ZooKeeper refuses to show these znodes, so they cannot be copied", logIn, hidden...)
		}
	}
	switch totals := r.totals(); {
	case r.Exit == report.NotACluster:
		return "", notReady("there is no Kafka cluster")
	case !r.Has(report.Error) && len(hidden) == 0:
		return totals, nil
	case t.opts.Anyway:
		return totals + "; going on because of --anyway", nil
	default:
		return "", notReady(totals)
	}
}

// unreadable returns the znodes that the copy needs and ZooKeeper did not show.
func (o *original) unreadable() (paths []string) {
	for z := range o.tree.Below("/") {
		if z.Code == zkpaths.OK || !needed.MatchString(z.Path) && !verbatim.MatchString(z.Path) {
			continue
		}
		if path.Dir(z.Path) == zkpaths.DelegationTokens {
			z.Path = zkpaths.DelegationTokens // the id is a secret
		}
		paths = append(paths, z.Path)
	}
	return slices.Compact(paths)
}

// assumeRegistered turns the errors that only missing brokers cause into warnings.
func (t *Trial) assumeRegistered() {
	var missing []string
	for _, id := range t.original.unregistered() {
		missing = append(missing, fmt.Sprint("broker ", id))
	}
	if len(missing) == 0 {
		return
	}
	t.report.assume("these are started before the migration: " + strings.Join(missing, ", "))
	stopped := len(t.original.cluster.Brokers) == 0
	for i, f := range t.report.Findings {
		caused := f.Name == "replica-on-missing-broker" || slices.Contains(missing, f.About) || slices.Contains(missing, f.BecauseOf) ||
			stopped && (f.Name == "no-controller" || f.About == "brokers")
		if caused && f.Severity == report.Error {
			t.report.Findings[i].Severity = report.Warning
		}
	}
}
