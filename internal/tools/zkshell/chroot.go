package zkshell

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// chrootOf returns the chroot of the cluster that has p among its znodes. It returns "" if that is the
// session's own root, or if p belongs to no cluster.
func chrootOf(ctx context.Context, src zkmeta.Source, p string) (found string, _ error) {
	for chroot, rest := range chroots(p) {
		if chroot == "" || !isKafkas(rest) {
			continue
		}
		ids, err := lookUp(ctx, src, zkpaths.Exists, chroot+zkpaths.BrokerIDs)
		if err != nil {
			return "", err
		}
		if ids.Code != zkpaths.NoNode {
			found = chroot
		}
	}
	return found, nil
}

// chrooted is the part of a store below root. It writes only in transactions, whose outcomes have full paths.
type chrooted struct {
	adminzk.ReadOnly
	store adminzk.Store
	root  string
}

func inChroot(store adminzk.Store, root string) chrooted {
	return chrooted{adminzk.ReadOnly{Reader: zkmeta.Chroot(store, root)}, store, root}
}

func (c chrooted) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	writes = slices.Clone(writes)
	for i := range writes {
		writes[i].Path = c.root + writes[i].Path
	}
	return c.store.Transact(ctx, writes)
}
