package brokernode

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A sandbox is a chroot that "broker --ids" or package assembly has founded. Its brokers are taken to
// have had no disks, so they may start again although they are in ISRs.
//
// No znode marks it, because the chroots of earlier releases must count too. It shows in the order of
// creation: a sandbox gets /cluster/id first, and /brokers only when a broker or controller starts to
// run. Kafka, "run", "recover" and brokers that are LikeReal create /brokers before the id, or in the
// same transaction. "dev" creates the id first too, but may have disks, so its marker rules it out.

func isSandbox(ctx context.Context, z adminzk.Reader) (bool, error) {
	if _, ofDev, err := adminzk.Stat(ctx, z, zkmeta.DevMarker); err != nil || ofDev {
		return false, err
	}
	id, hasID, err := adminzk.Stat(ctx, z, zkpaths.ClusterID)
	if err != nil || !hasID {
		return false, err
	}
	root, _, err := adminzk.Stat(ctx, z, zkpaths.Brokers)
	return id.Czxid < root.Czxid, err
}

// FoundSandbox makes a chroot a sandbox, unless it has a cluster already.
func FoundSandbox(ctx context.Context, z adminzk.Store) error {
	for _, path := range []string{zkpaths.Brokers, zkpaths.Cluster} {
		if _, used, err := adminzk.Stat(ctx, z, path); err != nil || used {
			return err
		}
	}
	_, err := ensureClusterID(ctx, z, nil)
	return err
}
