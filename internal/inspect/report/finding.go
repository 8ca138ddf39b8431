package report

import (
	"errors"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/shell"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Severity says how urgent a finding is.
type Severity string

const (
	Info    Severity = "info"
	Warning Severity = "warning" // it will cause harm later
	Error   Severity = "error"   // something does not work, or will not
	Never   Severity = "never"   // a threshold that no finding reaches
)

func (s Severity) rank() int { return slices.Index([]Severity{Info, Warning, Error, Never}, s) }

// Compare puts the graver severity first.
func (s Severity) Compare(other Severity) int { return other.rank() - s.rank() }

// Set, String and Type make a Severity the value of a flag.
func (s *Severity) Set(word string) error {
	if Severity(word).rank() < 0 {
		return errors.New("give error, warning, info or never")
	}
	*s = Severity(word)
	return nil
}

func (s Severity) String() string { return string(s) }
func (Severity) Type() string     { return "string" }

// Finding is one cause of trouble.
type Finding struct {
	Name      string     `json:"finding"`
	Severity  Severity   `json:"severity"`
	About     string     `json:"about"` // the first of All
	All       []string   `json:"all"`
	Count     int        `json:"count"`
	Says      string     `json:"says"`
	BecauseOf string     `json:"because_of,omitempty"`
	Evidence  []Evidence `json:"evidence,omitempty"`
	Remedy    []Remedy   `json:"remedy,omitempty"`

	OfPartitions bool `json:"-"` // All names partitions, which text groups by topic

	// Requested has the partitions that the finding is about, if All only names the znode of their request.
	Requested []kafka.TopicPartition `json:"-"`
}

// Evidence is a znode that a finding rests on.
type Evidence struct {
	Path    string `json:"path"`
	Version int32  `json:"version"`
	Has     string `json:"has"`
}

// Remedy is something to do or a command to run. One without a condition
// continues the remedy before it.
type Remedy struct {
	If  string `json:"if,omitempty"`
	Do  string `json:"do,omitempty"`
	Run string `json:"run,omitempty"`

	*Course // nil in one that only continues another
}

// NewFinding returns a finding about one or more objects.
func NewFinding(name string, severity Severity, says string, about ...string) Finding {
	all := slicesx.SortedSet(about)
	return Finding{Name: name, Severity: severity, Says: says, About: all[0], All: all, Count: len(all)}
}

// Command returns a command line of this program, quoted for the user's shell.
func Command(args ...string) string {
	words := []string{"zkcontroller"}
	for _, arg := range args {
		words = append(words, shell.Current().Quote(arg))
	}
	return strings.Join(words, " ")
}

// Quote returns a word as a POSIX shell needs it, for commands that only Unix has.
func Quote(word string) string { return shell.POSIX.Quote(word) }
