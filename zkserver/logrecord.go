package zkserver

import "github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"

// LogRecord returns the log record for a single op and its result, a TxnError if it failed.
func LogRecord(op Op, r OpResult) zkwire.TxnRecord { return new(records).part(&op, &r) }

// records is the memory for the log record of one transaction. A server encodes each record
// at once, and reuses the memory for the next.
type records struct {
	multi   zkwire.TxnMulti
	creates []zkwire.TxnCreate
	deletes []zkwire.TxnDelete
	sets    []zkwire.TxnSetData
	checks  []zkwire.TxnCheck
}

func (m *records) reset() {
	m.multi.Parts = emptied(m.multi.Parts)
	m.creates, m.deletes, m.sets, m.checks = emptied(m.creates), emptied(m.deletes), emptied(m.sets), emptied(m.checks)
}

// emptied returns a list for reuse, which keeps nothing alive that it referred to.
func emptied[T any](list []T) []T {
	clear(list)
	return list[:0]
}

// place appends v to a list and returns its address.
func place[T any](list *[]T, v T) *T {
	*list = append(*list, v)
	return &(*list)[len(*list)-1]
}

func (m *records) ofWrite(op *Op, r *OpResult) zkwire.TxnRecord {
	m.reset()
	return m.part(op, r)
}

func (m *records) ofMulti(ops []Op, r Result) zkwire.TxnRecord {
	m.reset()
	failed := r.Code() != OK
	for i := range ops {
		if failed {
			m.multi.Parts = append(m.multi.Parts, &zkwire.TxnError{Err: zkwire.Err(r.Ops[i].Code)})
		} else {
			m.multi.Parts = append(m.multi.Parts, m.part(&ops[i], &r.Ops[i]))
		}
	}
	return &m.multi
}

func (m *records) part(op *Op, r *OpResult) zkwire.TxnRecord {
	if r.Code != OK {
		return &zkwire.TxnError{Err: zkwire.Err(r.Code)}
	}
	switch op.Kind {
	case OpCreate:
		typ := zkwire.OpCreate
		switch {
		case op.Mode == Container:
			typ = zkwire.OpCreateContainer
		case op.Mode.ttl():
			typ = zkwire.OpCreateTTL
		}
		return place(&m.creates, zkwire.TxnCreate{Op: typ, Path: r.Path, Data: op.Data, ACL: r.ACL, Ephemeral: op.Mode.ephemeral(),
			ParentCreated: r.ParentCreated, TTL: op.TTL})
	case OpDelete:
		return place(&m.deletes, zkwire.TxnDelete{Op: zkwire.OpDelete, Path: op.Path})
	case OpSweep:
		return place(&m.deletes, zkwire.TxnDelete{Op: zkwire.OpDeleteContainer, Path: op.Path})
	case OpSet:
		return place(&m.sets, zkwire.TxnSetData{Path: op.Path, Data: op.Data, Version: r.Stat.Version})
	case OpSetACL:
		return &zkwire.TxnSetACL{Path: op.Path, ACL: r.ACL, Version: r.Stat.Aversion}
	case OpCheck:
		return place(&m.checks, zkwire.TxnCheck{Path: op.Path, Version: op.Version})
	}
	return &zkwire.TxnError{Err: zkwire.ErrUnimplemented}
}
