package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/survey"
	"github.com/zkcontroller/zkcontroller/internal/zkshell"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	pageChildren = 100
	maxLines     = 2000 // of a payload; the JSON interface has it whole
	readTimeout  = 5 * time.Second
)

// znode is a node with a page of its children. Its JSON extends that of "zk get -o json".
type znode struct {
	*zkshell.Node
	Hidden   string   `json:"hidden,omitempty"` // why something is left out
	Children []string `json:"children"`
	Next     string   `json:"next,omitempty"` // the value of "after" for more children
	stats    []zkpaths.Node
}

// readZnode reads a node and, if wanted, the children after the one that the request names.
func (s *Server) readZnode(q *request, p string, children bool) (z *znode, err error) {
	ctx, cancel := context.WithTimeout(q.Context(), readTimeout)
	defer cancel()
	failed := s.o.Source.Browse(ctx, q.at, func(tree survey.Source) {
		z = &znode{Children: []string{}}
		if z.Node, err = zkshell.Get(ctx, tree, p); err != nil {
			err = classify(ctx, tree, p, err)
		} else if children {
			err = z.list(ctx, tree, q.query.Get("after"))
		}
	})
	if err := cmp.Or(failed, err); err != nil {
		return nil, err
	}
	switch {
	case slices.Contains(z.LeftOut, survey.WholePayload):
		z.Hidden = "The payload is hidden, because it may hold credentials or other secrets."
	case z.LeftOut != nil:
		z.Hidden = "These values are hidden, because they are secrets: " + strings.Join(z.LeftOut, ", ") + "."
	}
	return z, nil
}

// classify gives the error of reading a node its status.
func classify(ctx context.Context, tree survey.Source, p string, err error) error {
	switch nodes, failed := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: p}}); {
	case failed != nil:
	case nodes[0].Code == zkpaths.NoNode:
		return failure{http.StatusNotFound, err}
	case nodes[0].Code == zkpaths.NoAuth:
		return failure{http.StatusForbidden, err}
	}
	return err
}

func (z *znode) list(ctx context.Context, tree survey.Source, after string) error {
	nodes, err := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: z.Path}})
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(nodes[0].Children, func(name string) bool { return after != "" && byNumber(name, after) <= 0 })
	slices.SortFunc(names, byNumber)
	if len(names) > pageChildren {
		names, z.Next = names[:pageChildren], names[pageChildren-1]
	}
	reads := make([]zkpaths.Read, len(names))
	for i, name := range names {
		reads[i] = zkpaths.Read{Op: zkpaths.Exists, Path: path.Join(z.Path, name)}
	}
	z.Children = append(z.Children, names...)
	z.stats, err = tree.Read(ctx, reads)
	return err
}

// byNumber sorts names that are numbers first and by their value.
func byNumber(a, b string) int {
	rank := func(name string) int {
		if strings.Trim(name, "0123456789") == "" {
			return len(name)
		}
		return 1 << 30
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

func (q *request) znodePath() (string, error) {
	p, err := zkshell.CleanPath("/" + q.PathValue("path"))
	if err != nil {
		return "", badRequest("%v", err)
	}
	return p, nil
}

// nodeView shows one znode.
type nodeView struct {
	*znode
	Link      string
	Holder    string // of an ephemeral node
	Lines     []string
	MoreLines int
	Below     []childView
}

type childView struct {
	Name, Link, Holder string
	zkpaths.Stat
}

func (s *Server) nodeView(q *request, p string, children bool) (*nodeView, error) {
	z, err := s.readZnode(q, p, children)
	if err != nil {
		return nil, err
	}
	holders := map[string]string{}
	_ = s.look(q, func(now sight) error { // without a cluster, sessions just have no names
		for _, b := range now.Brokers {
			holders[fmt.Sprintf("%#x", uint64(b.Session))] = fmt.Sprintf(" of broker %d", b.ID)
		}
		return nil
	})
	holder := func(session string) string {
		if session == "0x0" {
			return ""
		}
		return "session " + session + holders[session]
	}
	v := &nodeView{znode: z, Link: q.Znode(p), Holder: holder(z.Owner), Lines: strings.Split(strings.TrimSuffix(z.Layout(), "\n"), "\n")}
	if len(v.Lines) > maxLines {
		v.Lines, v.MoreLines = v.Lines[:maxLines], len(v.Lines)-maxLines
	}
	for i, name := range z.Children {
		stat := z.stats[i].Stat
		v.Below = append(v.Below, childView{name, q.Znode(path.Join(p, name)), holder(fmt.Sprintf("%#x", uint64(stat.EphemeralOwner))), stat})
	}
	return v, nil
}

type znodeView struct {
	links
	Path, Name string
	Ancestors  []childView
	Node       *nodeView // nil if it cannot be shown
	Why        string
	More       string
	Acts       bool
	Missing    bool
	Example    string // a payload to start from
	Requests   []string
	Token      string
}

// requestExamples are payloads for the znodes by which tools ask the controller for something.
var requestExamples = map[string]string{
	zkpaths.ReassignPartitions: `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}]}`,
	zkpaths.PreferredElection:  `{"version":1,"partitions":[{"topic":"orders","partition":0}]}`,
}

func (s *Server) znodePage(q *request) (*page, error) {
	p, err := q.znodePath()
	if err != nil {
		return nil, err
	}
	v := znodeView{links: q.links, Path: p, Name: path.Base(p), Acts: s.o.Lab != nil, Token: s.token, Example: requestExamples[p]}
	for dir := p; dir != "/"; {
		dir = path.Dir(dir)
		v.Ancestors = slices.Insert(v.Ancestors, 0, childView{Name: path.Base(dir), Link: q.Znode(dir)})
	}
	answer := &page{Title: p, Section: "znodes", template: "znode"}
	if v.Node, err = s.nodeView(q, p, true); err != nil {
		v.Why, v.Missing, answer.status = err.Error(), statusOf(err) == http.StatusNotFound, statusOf(err)
		if v.Missing && (v.Acts || q.links.at != "") {
			answer.status = http.StatusOK // it can be created here, or exists at another step
		}
	} else if v.Node.Next != "" {
		v.More = q.same("after", v.Node.Next)
	}
	if v.Acts && p == zkpaths.Admin {
		v.Requests = []string{zkpaths.ReassignPartitions, zkpaths.PreferredElection}
	}
	answer.view = v
	return answer, nil
}
