package snapshot

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// formatVersion is the version that Save writes, and the highest that Open reads.
const formatVersion = 1

// Header describes a snapshot. It is the first line of the file.
type Header struct {
	Version int       `json:"snapshot"`
	Taken   time.Time `json:"taken,omitzero"`
	// Zxid has the server's last zxid before and after the tree was read.
	Zxid    [2]Hex   `json:"zxid,omitzero"`
	Nodes   int      `json:"nodes"` // the number of lines that follow
	NoStats bool     `json:"no_stats,omitempty"`
	LeftOut []string `json:"left_out"`
	Has     string   `json:"has"`

	Chroot   string   `json:"-"` // where Open found the cluster in a larger tree
	Warnings []string `json:"-"` // why the tree from Open may differ from the cluster's
	Beside   []string `json:"-"` // the top znodes of that larger tree that neither are in Chroot nor lead to it
	// ACLs has those that are not open, by their path in the larger tree. It is nil unless the source is ZooKeeper's own files.
	ACLs map[string][]zkmeta.ACL `json:"-"`
}

// Hex is a zxid or session id, which ZooKeeper prints in hexadecimal.
type Hex int64

func (h Hex) String() string { return "0x" + strconv.FormatUint(uint64(h), 16) }

// MarshalText implements encoding.TextMarshaler.
func (h Hex) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hex) UnmarshalText(text []byte) error {
	digits, ok := strings.CutPrefix(string(text), "0x")
	n, err := strconv.ParseUint(digits, 16, 64)
	if !ok || err != nil {
		return errors.New(`a zxid or owner must be of the form "0x5c3"`)
	}
	*h = Hex(n)
	return nil
}
