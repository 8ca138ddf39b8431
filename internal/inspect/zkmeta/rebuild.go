package zkmeta

import (
	"errors"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// RebuildGuard is the payload of /cluster/id while "recover build" writes into a running ZooKeeper.
// It is not JSON, so a broker exits before it opens its logs. Later releases must recognize it.
const RebuildGuard = `unfinished: "zkcontroller recover build" is writing this cluster, or was interrupted`

// RebuildRemedy is the only safe way past a RebuildGuard.
const RebuildRemedy = `let "zkcontroller recover build" finish, or run it again (docs/recovery.md); ` +
	"do not change this znode, because brokers that start on a part of the cluster can lose records"

var errRebuilding = &zkpaths.PayloadError{Path: zkpaths.ClusterID, Reason: "is not JSON, but the mark of an unfinished recovery", Remedy: RebuildRemedy}

// DecodeClusterID is like zkpaths.DecodeClusterID, but does not advise to overwrite a RebuildGuard.
func DecodeClusterID(data []byte) (string, error) {
	if string(data) == RebuildGuard {
		return "", errRebuilding
	}
	return zkpaths.DecodeClusterID(data)
}

// Rebuilding reports whether the cluster has a RebuildGuard, so that any of its znodes may be missing.
func (c *Cluster) Rebuilding() bool {
	p := c.Problem(zkpaths.ClusterID)
	return p != nil && errors.Is(p.Err, errRebuilding)
}
