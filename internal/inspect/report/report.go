package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Header begins every report, which embeds it.
type Header struct {
	Report     string      `json:"report"`
	Schema     int         `json:"schema"`
	Exit       Exit        `json:"exit"`
	Complete   bool        `json:"complete"`
	Accepted   *bool       `json:"accepted"` // nil where no change is proposed
	Source     Source      `json:"source"`
	Controller *Controller `json:"controller"` // nil if there is none
	Findings   []Finding   `json:"findings"`
	Ignored    int         `json:"ignored"`
	NotChecked []Gap       `json:"not_checked,omitempty"`
}

// Gap is something that a verdict does not cover.
type Gap struct {
	What string `json:"what"`          // such as "the brokers' log directories"
	How  string `json:"how,omitempty"` // such as "add --probe"
}

// Source says where a tree was read.
type Source struct {
	Kind    string    `json:"kind"`    // zookeeper, snapshot or brokers
	Address string    `json:"address"` // servers or a file name
	Chroot  string    `json:"chroot,omitempty"`
	Zxid    string    `json:"zxid,omitempty"`
	Taken   time.Time `json:"taken,omitzero"`
}

// At returns s with the given zxid, unless it has one.
func (s Source) At(zxid int64) Source {
	if s.Zxid == "" && zxid != 0 {
		s.Zxid = fmt.Sprintf("%#x", zxid)
	}
	return s
}

// Controller is the holder of /controller.
type Controller struct {
	ID         kafka.BrokerID `json:"id"`
	Epoch      int32          `json:"epoch"`
	Registered bool           `json:"registered"`
	KRaft      bool           `json:"kraft"`
}

// Exit is the word for how a command ended.
type Exit string

const (
	OK          Exit = "ok"
	Findings    Exit = "findings"
	Usage       Exit = "usage"
	Unreachable Exit = "unreachable"
	NotACluster Exit = "not-a-cluster"
	Refused     Exit = "refused"
	Incomplete  Exit = "incomplete"
	Interrupted Exit = "interrupted"
)

var exitCodes = map[Exit]int{Findings: 1, Usage: 2, Unreachable: 3, NotACluster: 3, Refused: 4, Incomplete: 5, Interrupted: 130}

// Code returns the exit code of the process.
func (e Exit) Code() int { return exitCodes[e] }

// NewHeader returns the header of a report about c, without findings. It is
// complete unless ZooKeeper refused to show a node.
func NewHeader(name string, c *zkmeta.Cluster) Header {
	h := Header{Report: name, Schema: 1, Exit: OK, Findings: []Finding{}}
	h.Complete = !slices.ContainsFunc(c.Problems, func(p zkmeta.Problem) bool { return p.Code != zkpaths.OK })
	if node := c.Controller.Payload; c.Controller.Status == zkmeta.Present {
		h.Controller = &Controller{ID: node.Broker, Epoch: c.ControllerEpoch.Payload, Registered: c.Broker(node.Broker) != nil, KRaft: node.KRaftEpoch >= 0}
	}
	return h
}

// Conclude sorts the findings, errors first, and sets Exit unless the command has
// already ended another way.
func (h *Header) Conclude(failOn Severity) {
	slices.SortStableFunc(h.Findings, func(a, b Finding) int {
		return cmp.Or(a.Severity.Compare(b.Severity), cmp.Compare(a.Name, b.Name), cmp.Compare(a.About, b.About))
	})
	switch {
	case h.Exit != OK:
	case h.Has(failOn):
		h.Exit = Findings
	case !h.Complete:
		h.Exit = Incomplete
	}
}

// Has reports whether a finding has at least the given severity.
func (h *Header) Has(s Severity) bool {
	return slices.ContainsFunc(h.Findings, func(f Finding) bool { return f.Severity.rank() >= s.rank() })
}
