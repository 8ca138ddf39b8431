package snapshot

import (
	"errors"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/base/inflate"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// A cluster of five million partitions has 10 million znodes and a file of 1.3 GB.
const (
	maxZnodeText = 32 << 20 // ZooKeeper's default for a payload is 1 MiB
	maxText      = 2 << 30
	maxZnodes    = 16_000_000
	maxDepth     = 1000 // of a path
)

// limitError reports a file that is too large, for which a new copy is no remedy.
type limitError string

func (e limitError) Error() string { return string(e) }

// withRemedy words an error of reading a file. The remedy is for one that is damaged.
func withRemedy(err error, remedy string) error {
	switch {
	case errors.Is(err, inflate.ErrTooLarge):
		remedy = "if it really is a cluster's metadata, unpack it with gunzip first"
	case errors.As(err, new(limitError)):
		remedy = "if it really is a cluster's metadata, use --zookeeper or ZooKeeper's data folder"
	}
	return fmt.Errorf("%w; %s", explainJSON(err), remedy)
}

// loader reads the text of a file and collects its znodes, both within the limits.
type loader struct {
	text       io.Reader
	tree       *zkmeta.Tree
	total      int64
	sinceZnode int
	listed     int // calls of put
}

func newLoader(text io.Reader) *loader { return &loader{text: text, tree: zkmeta.NewTree()} }

// Read fills p if it can, because decoders search an unfinished line again after each read.
func (l *loader) Read(p []byte) (n int, err error) {
	switch {
	case l.sinceZnode >= maxZnodeText:
		return 0, limitError(fmt.Sprintf("a znode takes more than %d MiB", maxZnodeText>>20))
	case l.total > maxText:
		return 0, limitError(fmt.Sprintf("the file has more than %d GiB of text", maxText>>30))
	}
	p = p[:min(len(p), maxZnodeText-l.sinceZnode)]
	for n < len(p) && err == nil {
		var more int
		more, err = l.text.Read(p[n:])
		n += more
	}
	l.total += int64(n)
	l.sinceZnode += n
	return n, err
}

func (l *loader) put(z zkmeta.Znode) error {
	l.tree.Put(z)
	l.sinceZnode = 0
	l.listed++
	switch n := l.tree.Len(); {
	case n > maxZnodes:
		return limitError(fmt.Sprintf("the file has more than %d million znodes", maxZnodes/1_000_000))
	case n > 100_000+4*l.listed: // the state of a partition implies one parent
		return limitError(fmt.Sprintf("the paths of %d znodes imply %d parents", l.listed, n-l.listed))
	}
	return nil
}
