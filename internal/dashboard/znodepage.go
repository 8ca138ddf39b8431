package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	maxLines    = 2000 // of a payload; the JSON interface has it whole
	maxSiblings = 20
	maxLevels   = 10 // with siblings
)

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
	Path     string
	Levels   []level   // from the root to the node
	Closing  []level   // the same backwards
	Node     *nodeView // nil if it cannot be shown
	Why      string
	More     string
	Acts     bool
	Missing  bool
	Example  string // a payload to start from
	Requests []string
	Token    string

	Unresolved, Refused problemsView // the controller's answers to this znode and its children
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
	v := znodeView{links: q.links, Path: p, Levels: s.levels(q, p), Acts: s.o.Actions != nil, Token: s.token, Example: requestExamples[p]}
	v.Closing = slices.Clone(v.Levels)
	slices.Reverse(v.Closing)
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
	// The controller deletes a request whether it accepts it or not, so the znode alone does not tell.
	concerns := func(found problem.Problem) bool { return found.Path == p || path.Dir(found.Path) == p }
	v.Unresolved, v.Refused = s.unresolvedAmong(q, concerns), s.refused(q, concerns)
	answer.view = v
	return answer, nil
}

// level is a node on the way from the root, with its nearest siblings.
type level struct {
	Path, Name    string
	Before, After []childView
}

// levels lists no siblings where they are many or cannot be read; the parent's own page has them, or says why not.
func (s *Server) levels(q *request, p string) []level {
	levels := []level{{Path: "/", Name: "/"}}
	for ; p != "/"; p = path.Dir(p) {
		levels = slices.Insert(levels, 1, level{Path: p, Name: path.Base(p)})
	}
	ctx, cancel := context.WithTimeout(q.Context(), readTimeout)
	defer cancel()
	_ = s.o.Source.Browse(ctx, q.at, func(tree zkmeta.Source) {
		for i := 1; i < min(len(levels), maxLevels); i++ {
			l, parent := &levels[i], levels[i-1].Path
			for _, name := range fewChildren(ctx, tree, parent) {
				sibling := childView{Name: name, Link: q.Znode(path.Join(parent, name))}
				if order := byNumber(name, l.Name); order < 0 {
					l.Before = append(l.Before, sibling)
				} else if order > 0 {
					l.After = append(l.After, sibling)
				}
			}
		}
	})
	return levels
}

func fewChildren(ctx context.Context, tree zkmeta.Source, p string) []string {
	nodes, err := tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: p}})
	if err != nil || nodes[0].Stat.NumChildren > maxSiblings {
		return nil
	}
	if nodes, err = tree.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: p}}); err != nil {
		return nil
	}
	return slices.SortedFunc(slices.Values(nodes[0].Children), byNumber)
}
