package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/zkcontroller/zkcontroller/internal/base/inflate"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Open reads a tree in any format of docs/tools.md#other-formats. If the tree has one
// cluster, below a chroot, that subtree is returned. Unless a file of that very
// name exists, "NAME#/chroot" selects a subtree, and "DATADIR,LOGDIR" adds the
// folder of ZooKeeper's transaction logs.
func Open(name string) (*zkmeta.Tree, Header, error) {
	name, chroot := splitName(name, "#")
	t, h, err := openAny(splitName(name, ","))
	if err != nil {
		return nil, Header{}, err
	}
	if chroot == "" {
		found := chroots(t)
		if len(found) == 0 {
			return t, h, nil
		}
		if chroot = found[0]; len(found) > 1 {
			return nil, Header{}, fmt.Errorf("%s has several clusters (%s); select one as in %s#%s", name, strings.Join(found, ", "), name, chroot)
		}
	}
	if _, ok := t.Get(chroot); !ok {
		return nil, Header{}, fmt.Errorf("%s has no znode %s; omit #%s to search for the cluster", name, chroot, chroot)
	}
	if chroot != "/" {
		t, h.Chroot, h.Beside = subtree(t, chroot), chroot, beside(t, chroot)
	}
	return t, h, nil
}

// beside returns the siblings of a znode and of its parents.
func beside(t *zkmeta.Tree, path string) (others []string) {
	parent := ""
	for step := range strings.SplitSeq(path[1:], "/") {
		for _, name := range children(t, parent) {
			if name != step {
				others = append(others, parent+"/"+name)
			}
		}
		parent += "/" + step
	}
	return others
}

func splitName(name, separator string) (before, after string) {
	i := strings.LastIndex(name, separator)
	if _, err := os.Stat(name); err == nil || i < 0 || separator == "#" && !strings.HasPrefix(name[i:], "#/") {
		return name, ""
	}
	return name[:i], name[i+1:]
}

// chroots returns the paths that have a cluster below them.
func chroots(t *zkmeta.Tree) (found []string) {
	var search func(prefix string)
	search = func(prefix string) {
		for _, name := range children(t, prefix) {
			switch path := prefix + "/" + name; {
			case "/"+name != zkpaths.Brokers:
				search(path)
			case exists(t, prefix+zkpaths.BrokerTopics) || exists(t, prefix+zkpaths.BrokerIDs):
				found = append(found, cmp.Or(prefix, "/"))
			}
		}
	}
	search("")
	return found
}

func exists(t *zkmeta.Tree, path string) bool {
	_, ok := t.Get(path)
	return ok
}

func children(t *zkmeta.Tree, path string) []string {
	nodes, _ := t.Read(context.Background(), []zkpaths.Read{{Op: zkpaths.GetChildren, Path: cmp.Or(path, "/")}}) // only a context makes it fail
	return nodes[0].Children
}

func subtree(t *zkmeta.Tree, root string) *zkmeta.Tree {
	sub := zkmeta.NewTree()
	sub.NoStats = t.NoStats
	for z := range t.Below(root) {
		z.Path = z.Path[len(root):]
		sub.Put(z)
	}
	return sub
}

func openAny(path, logDir string) (*zkmeta.Tree, Header, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, Header{}, fmt.Errorf("%w; name a snapshot file or ZooKeeper's data folder", err)
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.IsDir() || logDir != "" {
		return readDataDir(path, logDir)
	}
	t, h, err := read(path, f)
	if errors.Is(err, errZooKeeperSnapshot) {
		return readDataDir(path, "")
	}
	return t, h, err
}

var (
	errZooKeeperSnapshot = errors.New("a snapshot in ZooKeeper's own format")

	beginsZKShell      = regexp.MustCompile(`^\s*\{\s*"/`)
	beginsZooNavigator = regexp.MustCompile(`^\s*\[\s*\{`)
)

func beginsWith(in *bufio.Reader, prefix string) bool {
	head, _ := in.Peek(len(prefix))
	return string(head) == prefix
}

// plainText unpacks gzip, and converts text with a byte order mark to UTF-8.
func plainText(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReader(r)
	if beginsWith(in, "\x1f\x8b") {
		z, err := inflate.Limit(in, func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) })
		if err != nil {
			return nil, err
		}
		in = bufio.NewReader(z)
	}
	return bufio.NewReader(transform.NewReader(in, unicode.BOMOverride(transform.Nop))), nil
}

// read recognizes the format of a file by its contents, and reads it.
func read(name string, r io.Reader) (*zkmeta.Tree, Header, error) {
	in, err := plainText(r)
	if err != nil {
		return nil, Header{}, fmt.Errorf("%s:1: %w; copy the file again", name, explainJSON(err))
	}
	begins := func(prefix string) bool { return beginsWith(in, prefix) }
	head, err := in.Peek(1024)
	reason := "unknown format; use a file from `snapshot save`, ZooKeeper's data folder, a zk-shell copy or a ZooNavigator export"
	switch {
	case begins("ZKSN"), begins("\x82SNAPPY"):
		return nil, Header{}, errZooKeeperSnapshot
	case beginsZKShell.Match(head):
		return readExport(name, zkShellCopy, in, decodeZKShell)
	case beginsZooNavigator.Match(head):
		return readExport(name, "ZooNavigator export", in, decodeZooNavigator)
	case begins("{"):
		return readLines(name, in)
	case err != nil && err != io.EOF:
		reason = explainJSON(err).Error() + "; copy the file again"
	case len(head) == 0:
		reason = "the file is empty; copy or save the snapshot again"
	case begins("ZKLG"):
		reason = "this is one of ZooKeeper's transaction logs; name its folder"
	case bytes.Contains(head, []byte("ZNode Details")):
		reason = "this is the output of SnapshotFormatter; name the file that it was made from"
	}
	return nil, Header{}, fmt.Errorf("%s:1: %s", name, reason)
}
