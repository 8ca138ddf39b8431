package zkshell

import (
	"context"
	"fmt"
	"iter"
	"path"
	"strings"
	"unicode"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// CleanPath checks a path and removes a trailing slash. It does not resolve "//"
// or "..": in a script, they usually come from a variable with the wrong value.
func CleanPath(typed string) (string, error) {
	clean := path.Clean(typed)
	switch {
	case !strings.HasPrefix(typed, "/"):
		return "", fmt.Errorf("path %q must start with /", typed)
	case typed == "//", typed != clean && typed != clean+"/":
		return "", fmt.Errorf("path %q has an empty or relative part; did you mean %q?", typed, clean)
	case strings.ContainsFunc(typed, forbidden):
		return "", fmt.Errorf("path %q has a character that ZooKeeper does not allow", typed)
	}
	return clean, nil
}

func forbidden(r rune) bool {
	return unicode.IsControl(r) || 0xd800 <= r && r <= 0xf8ff || r >= 0xfff0
}

// chroots yields each way to split p into a chroot and a path below it, starting
// with no chroot. The names of topics are never taken for the start of a path.
func chroots(p string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for i := range len(p) {
			if p[i] != '/' {
				continue
			}
			if rest := p[i:]; !yield(p[:i], rest) || below(rest, zkpaths.BrokerTopics) || below(rest, zkpaths.ConfigTopics) {
				return
			}
		}
	}
}

func below(p, dir string) bool { return strings.HasPrefix(p, dir+"/") }

// lookUp reads one node, whatever its code.
func lookUp(ctx context.Context, src zkmeta.Source, op zkpaths.ReadOp, p string) (zkpaths.Node, error) {
	nodes, err := src.Read(ctx, []zkpaths.Read{{Op: op, Path: p}})
	if err != nil {
		return zkpaths.Node{}, fmt.Errorf("read %s: %w", p, err)
	}
	return nodes[0], nil
}

// read reads one node, which must exist and be readable.
func read(ctx context.Context, src zkmeta.Source, op zkpaths.ReadOp, p string) (zkpaths.Node, error) {
	n, err := lookUp(ctx, src, op, p)
	if err != nil {
		return n, err
	}
	return n, readError(ctx, src, p, n)
}

const needCredentials = `see "zk acl", and log in with a JAAS file, --zk-tls-config-file or zkc.zk.digest`

func readError(ctx context.Context, src zkmeta.Source, p string, n zkpaths.Node) error {
	if n.Code == zkpaths.NoAuth {
		return fmt.Errorf("%s: no permission to read it; %s", p, needCredentials)
	}
	if n.Code != zkpaths.NoNode {
		return n.Error(p)
	}
	for dir := p; dir != "/"; {
		dir = path.Dir(dir)
		switch parent, err := lookUp(ctx, src, zkpaths.GetChildren, dir); {
		case err != nil:
			return err
		case len(parent.Children) > 0:
			return fmt.Errorf("%s: no such node; in %s there are: %s", p, dir, report.Printable(humanize.List(parent.Children)))
		case parent.Code == zkpaths.OK:
			return fmt.Errorf("%s: no such node; %s has no children", p, dir)
		}
	}
	return fmt.Errorf("%s: no such node", p)
}
