package zkmeta

import (
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Chroot returns the part of src below root, which is "" or a clean absolute path
// and need not exist. The result is an ACLSource if src is one.
func Chroot(src Source, root string) Source {
	if root == "" || root == "/" {
		return src
	}
	if acls, ok := src.(ACLSource); ok {
		return chrootWithACLs{chroot{src, root}, acls}
	}
	return chroot{src, root}
}

type chroot struct {
	src  Source
	root string
}

func (c chroot) path(p string) string { return c.root + strings.TrimSuffix(p, "/") }

func (c chroot) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	reads = slices.Clone(reads)
	for i := range reads {
		reads[i].Path = c.path(reads[i].Path)
	}
	return c.src.Read(ctx, reads)
}

type chrootWithACLs struct {
	chroot
	acls ACLSource
}

func (c chrootWithACLs) ACL(ctx context.Context, path string) ([]ACL, zkpaths.Code, error) {
	return c.acls.ACL(ctx, c.path(path))
}
