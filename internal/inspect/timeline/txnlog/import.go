package txnlog

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/infer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Summary describes an import.
type Summary struct {
	Transactions int // that changed Kafka's znodes
	First, Last  time.Time
	Chroot       string
	Warnings     []string
}

// Import writes a record of the logs in a data directory, which is named as for snapshot.Open and is not changed.
func Import(ctx context.Context, name string, w io.Writer) (Summary, error) {
	logs, err := snapshot.OpenLogs(name)
	if err != nil {
		return Summary{}, err
	}
	out := bufio.NewWriter(w)
	m := &importer{Summary: Summary{Chroot: logs.Chroot, Warnings: logs.Warnings}, out: out}
	_, err = zkserver.ReadTree(logs.Files, func(tree *zkserver.Tree, txn *zkwire.Txn) error {
		return cmp.Or(ctx.Err(), m.transaction(tree, txn))
	})
	switch {
	case err != nil:
		return m.Summary, fmt.Errorf("import %s: %w", name, err)
	case m.Transactions == 0:
		return m.Summary, fmt.Errorf("%s has no logged change of Kafka's znodes; if zoo.cfg has a dataLogDir, give DATADIR,LOGDIR", name)
	}
	return m.Summary, out.Flush()
}

type importer struct {
	Summary
	out     *bufio.Writer
	run     string
	seq     uint64
	cluster *infer.Cluster
}

// roots are the top-level znodes that a controller deals with.
var roots = []string{zkpaths.Brokers, zkpaths.Admin, zkpaths.Config, zkpaths.Controller, zkpaths.ControllerEpoch,
	zkpaths.ISRNotifications, zkpaths.LogDirNotifications, zkpaths.Feature, zkpaths.Migration}

// relative removes the chroot, and reports whether the path is to be imported.
func (m *importer) relative(path string) (string, bool) {
	path, ok := strings.CutPrefix(path, m.Chroot)
	return path, ok && slices.ContainsFunc(roots, func(root string) bool { return path == root || strings.HasPrefix(path, root+"/") })
}

func writesOf(tree *zkserver.Tree, session int64, record zkwire.TxnRecord) (all []infer.Write) {
	switch r := record.(type) {
	case *zkwire.TxnCreate:
		return []infer.Write{{Op: infer.Create, Path: r.Path, Data: r.Data}}
	case *zkwire.TxnSetData:
		return []infer.Write{{Op: infer.Set, Path: r.Path, Data: r.Data, Version: r.Version}}
	case *zkwire.TxnDelete:
		return []infer.Write{{Op: infer.Delete, Path: r.Path}}
	case *zkwire.TxnCloseSession:
		paths := r.Paths
		if !r.Known {
			paths = tree.Ephemerals(session)
		}
		for _, path := range paths {
			all = append(all, infer.Write{Op: infer.Delete, Path: path, Expired: true})
		}
	case *zkwire.TxnMulti:
		for _, part := range r.Parts {
			all = append(all, writesOf(tree, session, part)...)
		}
	}
	return all
}

// begin loads the snapshot that the log continues, and writes the header.
func (m *importer) begin(tree *zkserver.Tree, first *zkwire.Txn) error {
	m.cluster, m.run = infer.New(), fmt.Sprintf("log-%x", first.Zxid)
	tree.Walk(func(n zkserver.Saved) {
		if path, ok := m.relative(n.Path); ok {
			m.cluster.Apply(infer.Write{Op: infer.Create, Path: path, Data: n.Data, Version: n.Stat.Version, At: infer.Stamp{Zxid: n.Stat.Mzxid, Millis: n.Stat.Mtime}})
		}
	})
	return json.NewEncoder(m.out).Encode(map[string]any{"record": eventlog.Form, "run": m.run, "at": time.UnixMilli(first.Time).UTC(), "imported": true})
}

// transaction writes one event, or one for each cause if a batch of state changes has several.
func (m *importer) transaction(tree *zkserver.Tree, txn *zkwire.Txn) error {
	if m.cluster == nil {
		if err := m.begin(tree, txn); err != nil {
			return err
		}
	}
	parts := []part{{}}
	for _, w := range writesOf(tree, txn.Session, txn.Record) {
		var ok bool
		if w.Path, ok = m.relative(w.Path); ok {
			w.At = infer.Stamp{Zxid: txn.Zxid, Millis: txn.Time}
			parts = m.add(parts, w)
		}
	}
	if len(parts[0].Writes) == 0 {
		return nil
	}
	m.Last = time.UnixMilli(txn.Time).UTC()
	if m.Transactions++; m.Transactions == 1 {
		m.First = m.Last
	}
	for i := range parts {
		if err := m.emit(&parts[i], txn); err != nil {
			return err
		}
	}
	return nil
}

// part is the writes of a transaction that have the same cause.
type part struct {
	eventlog.Event
	why     infer.Trigger
	brokers []kafka.BrokerID
}

func (m *importer) add(parts []part, w infer.Write) []part {
	p := &parts[0]
	if d, why, ok := m.cluster.Decide(w); ok {
		i := slices.IndexFunc(parts, func(p part) bool { return p.why == why || len(p.Decisions) == 0 })
		if i < 0 {
			i, parts = len(parts), append(parts, part{})
		}
		p = &parts[i]
		p.why, p.Decisions = why, append(p.Decisions, d)
	}
	m.cluster.Apply(w)
	if id, ok := zkpaths.ParseBrokerPath(w.Path); ok {
		p.brokers = append(p.brokers, id)
	}
	row := record.RecordedWrite{Op: w.Op, Path: w.Path, Expect: zkpaths.AnyVersion, Code: zkpaths.OK.String(), Version: w.Version}
	if data, _ := zkmeta.Redact(w.Path, w.Data); data != nil && !zkmeta.Foreign(w.Path) {
		row.Data = new(string(data))
	}
	p.Writes = append(p.Writes, row)
	return parts
}

func (m *importer) emit(p *part, txn *zkwire.Txn) error {
	m.seq++
	p.Run, p.Seq, p.Time, p.Epoch, p.Record.Event = m.run, m.seq, m.Last, m.cluster.Epoch, cmp.Or(p.why.Event, "Write")
	p.Txn = &eventlog.Txn{Zxid: fmt.Sprintf("%#x", txn.Zxid), Session: fmt.Sprintf("%#x", uint64(txn.Session)), Controller: m.cluster.Controller, Brokers: p.brokers}
	p.Txn.Because = "session " + p.Txn.Session
	if txn.Record.Type() == zkwire.OpCloseSession {
		p.Record.Event = "SessionEnd"
	}
	if p.why.Text != "" {
		p.Cause, p.Txn.Because = &cause.Cause{Notice: p.why.Notice, Path: p.why.Path, Inferred: true}, p.why.Text
	}
	if p.why.At.Millis > 0 {
		p.Txn.Because += fmt.Sprintf(" %v earlier", time.Duration(max(txn.Time-p.why.At.Millis, 0))*time.Millisecond)
	}
	return p.Encode(func(line []byte) error {
		m.out.Write(line)
		return m.out.WriteByte('\n')
	})
}
