package zkshell

import (
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rollsBack reports whether the request is one of the steps that roll back a
// migration to KRaft (spec/kraft-migration.md §1.6).
func (r Request) rollsBack() bool {
	return r.Op == zkpaths.Delete && (r.Path == zkpaths.Controller || r.Path == zkpaths.Migration) ||
		r.Op == zkpaths.Set && r.Path == zkpaths.ControllerEpoch
}

// affectsKRaft reports whether a step of a rollback changes a node that a KRaft controller relies on.
func (c *Change) affectsKRaft() bool { return c.migration.KRaft() || c.Path == zkpaths.Migration }

// protectMigration refuses a step of a rollback while a KRaft controller may be running. One that
// is stuck writes nothing, so only the user can know that the holder of /controller has stopped.
func (c *Change) protectMigration() error {
	if m := c.migration; m.KRaft() || m.Phase == phase.Split && c.affectsKRaft() {
		return refuse(c.Path, "the migration to KRaft is in phase %s; to roll it back, stop all KRaft controllers and add --force", m.Phase)
	}
	return nil
}

// rollbackNote returns the note for a step of a rollback.
func (c *Change) rollbackNote() string {
	note := "The migration to KRaft is in phase " + c.migration.Describe() + ". "
	if c.affectsKRaft() {
		return note + "This is a step of a rollback. Stop all KRaft controllers first."
	}
	return strings.TrimSpace(note + c.note())
}

// isKafkas reports whether p is one of Kafka's top-level nodes or lies below one.
func isKafkas(p string) bool {
	roots := append(zkmeta.KafkaRoots(), zkpaths.ACLs, zkpaths.ACLChanges, zkpaths.ExtendedACLs, zkpaths.ExtendedACLChanges, path.Dir(zkpaths.DelegationTokens))
	return slices.ContainsFunc(roots, func(root string) bool { return below(p+"/", root) })
}
