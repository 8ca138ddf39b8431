package timeline

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Explanation says why a partition has its leader. What the source cannot know is null or empty.
type Explanation struct {
	Partition string `json:"partition"`
	Tenure
	Epoch int32 `json:"leader_epoch"` // the latest; -1 if unknown
	// EpochBecause is set if the controller raised Epoch because it left a follower out of the ISR.
	EpochBecause string                      `json:"leader_epoch_because,omitempty"`
	Rule         string                      `json:"rule"`
	Unclean      bool                        `json:"unclean"`
	Written      *Written                    `json:"written"`
	Told         map[string][]kafka.BrokerID `json:"told"` // by kind of request
	Answered     *Answer                     `json:"answered"`
	Before       *Tenure                     `json:"before"`
	ISR          ISR                         `json:"isr"`
	Failed       string                      `json:"failed,omitempty"` // the last failure since the last change
	Deleted      *time.Time                  `json:"deleted,omitempty"`
	Source       Source                      `json:"source"`

	applied string // Rule without the rule's name, which is for scripts
	raised  bool   // Epoch is not the one that the partition had at Since
}

// Tenure is the time of one leader, or of none.
type Tenure struct {
	Leader   kafka.BrokerID `json:"leader"`
	Since    time.Time      `json:"since"`
	Earlier  bool           `json:"or_earlier,omitempty"` // Since is only when the source first shows this leader
	Because  string         `json:"because"`
	Inferred bool           `json:"inferred,omitempty"`
	Event    string         `json:"event,omitempty"` // RUN:SEQ
}

// Written is a write of a state znode.
type Written struct {
	Path    string `json:"path"`
	Version int32  `json:"version"` // after the write
}

// Answer is the new leader's answer to its LeaderAndIsr.
type Answer struct {
	Micros int64  `json:"micros"` // from the start of the event until the controller handled the answer
	Error  string `json:"error,omitempty"`
}

// ISR is the latest ISR, with a reason if it changed after the election.
type ISR struct {
	Members []kafka.BrokerID `json:"members"`
	Since   time.Time        `json:"since,omitzero"`
	Because string           `json:"because,omitempty"`
}

// Source says where an explanation comes from, and what cannot be known from there.
type Source struct {
	Kind     string    `json:"kind"`
	Address  string    `json:"address"`
	Until    time.Time `json:"until,omitzero"`
	Limits   []string  `json:"limits,omitempty"`
	Warnings []string  `json:"warnings,omitempty"`
}

// Print writes the explanation in the local time zone. Times have a date unless they are from the day of now.
func (x *Explanation) Print(w io.Writer, now time.Time) error {
	clock := func(t time.Time) string {
		if t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
			return t.Local().Format(clockLayout)
		}
		return t.Local().Format(time.DateOnly + " " + clockLayout)
	}
	since := func(t *Tenure) string {
		if t.Since.IsZero() {
			return ""
		} else if t.Earlier {
			return "since " + clock(t.Since) + " or earlier"
		}
		return "since " + clock(t.Since)
	}
	head := join(", ", x.headline(), since(&x.Tenure))
	if x.raised {
		head += fmt.Sprintf("; the latest epoch is %d", x.Epoch)
	}
	text := report.Wrap("", "  ", head)
	line := func(label, value string) {
		if value != "" {
			text += report.Wrap(fmt.Sprintf("  %-9s", label), "           ", value)
		}
	}
	line("because", x.Because)
	line("rule", cmp.Or(x.applied, x.Rule))
	line("written", x.writtenText())
	if b := x.Before; b != nil {
		line("before", LeaderText(b.Leader)+" "+since(b)+": "+b.Because)
	}
	line("epoch", x.EpochBecause)
	if x.ISR.Because != "" {
		line("ISR", humanize.BrokerList(x.ISR.Members)+" since "+clock(x.ISR.Since)+": "+x.ISR.Because)
	} else if x.Earlier {
		line("ISR", humanize.BrokerList(x.ISR.Members))
	}
	line("failed", x.Failed)
	if x.Deleted != nil {
		line("deleted", "with its topic at "+clock(*x.Deleted))
	}
	kind := x.Source.Kind
	if kind == FromRecord || kind == FromForm1 {
		kind = "event log"
	}
	source := kind + " " + x.Source.Address
	if !x.Source.Until.IsZero() {
		source += ", up to " + clock(x.Source.Until)
	}
	line("source", strings.Join(append([]string{source}, x.Source.Limits...), "; "))
	_, err := io.WriteString(w, text)
	return err
}

func (x *Explanation) headline() string {
	is, has := " is", " has"
	if x.Deleted != nil {
		is, has = " was", " had"
	}
	text := x.Partition + is + " led by " + LeaderText(x.Leader)
	if x.Leader < 0 {
		text = x.Partition + has + " no leader"
	}
	if x.Epoch != unknown && !x.raised {
		text += fmt.Sprintf(", epoch %d", x.Epoch)
	}
	return text
}

func (x *Explanation) writtenText() string {
	if x.Written == nil {
		return ""
	}
	version, answer := " created", ""
	if v := x.Written.Version; v > 0 {
		version = fmt.Sprintf(", version %d -> %d", v-1, v)
	}
	if a := x.Answered; a != nil {
		answer = join(" with ", fmt.Sprintf("the leader answered after %.1f ms", float64(a.Micros)/1000), a.Error)
	} else if x.Source.Kind != FromForm1 && slices.Contains(x.Told[control.LeaderAndISRKey.String()], x.Leader) {
		answer = "no answer of the leader is known"
	}
	return join("; ", x.Written.Path+version, toldText(x.Told), answer)
}
