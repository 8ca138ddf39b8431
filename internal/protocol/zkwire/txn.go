package zkwire

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// ErrTxnType means that a transaction, or a part of a multi, has an unknown type.
var ErrTxnType = errors.New("zkwire: unknown type of transaction")

// Txn is one committed transaction, as a server's log holds it. Time is ms since 1970,
// Cxid the xid of the request that asked for it. An attempt that failed is a transaction
// too (TxnError): it consumes a zxid.
type Txn struct {
	Session int64
	Cxid    int32
	Zxid    int64
	Time    int64
	Record  TxnRecord
}

// TxnRecord is the effect of a transaction. Type returns its op code in the log.
type TxnRecord interface{ Type() int32 }

// TxnCreate records a new node. Op is OpCreate or OpCreate2, OpCreateContainer,
// OpCreateTTL. ParentCreated is the parent's count of creations after it (Apache calls it
// parentCVersion).
type TxnCreate struct {
	Op            int32
	Path          string
	Data          []byte // nil is null
	ACL           []ACL
	Ephemeral     bool  // its owner is the transaction's session
	ParentCreated int32 // -1 in logs before 3.4: increment the parent's count
	TTL           int64 // ms, OpCreateTTL only
}

// TxnDelete records a deletion. Container sweeps are OpDeleteContainer.
type TxnDelete struct {
	Op   int32 // OpDelete or OpDeleteContainer
	Path string
}

// TxnSetData records a node's new data and version. An ensemble's reconfig, which writes
// /zookeeper/config, is also decoded as one.
type TxnSetData struct {
	Path    string
	Data    []byte
	Version int32
}

// TxnSetACL records a node's new ACL and aversion.
type TxnSetACL struct {
	Path    string
	ACL     []ACL
	Version int32
}

// TxnCheck is a check that passed inside a multi.
type TxnCheck struct {
	Path    string
	Version int32
}

// TxnCreateSession records a new session. Timeout is in ms.
type TxnCreateSession struct{ Timeout int32 }

// TxnCloseSession records the end of a session and its ephemeral nodes. Old logs omit the
// paths (Known is false), which stands for all nodes of the session.
type TxnCloseSession struct {
	Paths []string
	Known bool
}

// TxnError is an attempt that failed.
type TxnError struct{ Err Err }

// TxnMulti records a multi. In a failed one every part is a TxnError, OK before the failing one.
type TxnMulti struct{ Parts []TxnRecord }

// Type returns t.Op.
func (t *TxnCreate) Type() int32 { return t.Op }

// Type returns t.Op.
func (t *TxnDelete) Type() int32 { return t.Op }

// Type returns OpSetData.
func (*TxnSetData) Type() int32 { return OpSetData }

// Type returns OpSetACL.
func (*TxnSetACL) Type() int32 { return OpSetACL }

// Type returns OpCheck.
func (*TxnCheck) Type() int32 { return OpCheck }

// Type returns OpCreateSession.
func (*TxnCreateSession) Type() int32 { return OpCreateSession }

// Type returns OpCloseSession.
func (*TxnCloseSession) Type() int32 { return OpCloseSession }

// Type returns OpError.
func (*TxnError) Type() int32 { return OpError }

// Type returns OpMulti.
func (*TxnMulti) Type() int32 { return OpMulti }

// digestSize is the size of the optional digest after a record: a version and the tree's hash.
const digestSize = 4 + 8

// AppendTxn encodes a transaction as a log holds it, without a digest
// (spec/zookeeper.md §7). An OpCreate2 inside a multi becomes the equivalent OpCreate:
// servers up to 3.8.0 do not know it there.
func AppendTxn(b []byte, t *Txn) []byte {
	b = AppendInt64(b, t.Session)
	b = AppendInt32(b, t.Cxid)
	b = AppendInt64(b, t.Zxid)
	b = AppendInt64(b, t.Time)
	b = AppendInt32(b, t.Record.Type())
	return appendTxnRecord(b, t.Record)
}

func appendTxnRecord(b []byte, r TxnRecord) []byte {
	switch r := r.(type) {
	case *TxnCreate:
		return r.append(b)
	case *TxnDelete:
		return AppendString(b, r.Path)
	case *TxnSetData:
		return AppendInt32(AppendBuffer(AppendString(b, r.Path), r.Data), r.Version)
	case *TxnSetACL:
		return AppendInt32(AppendACLs(AppendString(b, r.Path), r.ACL), r.Version)
	case *TxnCheck:
		return AppendInt32(AppendString(b, r.Path), r.Version)
	case *TxnCreateSession:
		return AppendInt32(b, r.Timeout)
	case *TxnCloseSession:
		if !r.Known {
			return b
		}
		return AppendStrings(b, r.Paths)
	case *TxnError:
		return AppendInt32(b, int32(r.Err))
	case *TxnMulti:
		b = AppendInt32(b, int32(len(r.Parts)))
		for _, p := range r.Parts {
			typ := p.Type()
			if typ == OpCreate2 {
				typ = OpCreate
			}
			var mark int
			b, mark = BeginFrame(AppendInt32(b, typ)) // a buffer has the same length prefix as a frame
			b = EndFrame(appendTxnRecord(b, p), mark)
		}
	}
	return b
}

func (t *TxnCreate) append(b []byte) []byte {
	b = AppendACLs(AppendBuffer(AppendString(b, t.Path), t.Data), t.ACL)
	if t.Op == OpCreate || t.Op == OpCreate2 {
		b = AppendBool(b, t.Ephemeral)
	}
	b = AppendInt32(b, t.ParentCreated)
	if t.Op == OpCreateTTL {
		b = AppendInt64(b, t.TTL)
	}
	return b
}

// DecodeTxn decodes a transaction; the result does not alias b. It ignores trailing bytes
// such as a digest, and accepts the shorter closeSession and create records of old logs.
func DecodeTxn(b []byte) (*Txn, error) {
	d := NewDecoder(b)
	t := &Txn{Session: d.Int64(), Cxid: d.Int32(), Zxid: d.Int64(), Time: d.Int64()}
	typ := d.Int32()
	if d.err != nil {
		return nil, fmt.Errorf("header of a transaction: %w", d.err)
	}
	t.Record = decodeTxnRecord(d, typ, false)
	if d.err != nil {
		return nil, fmt.Errorf("transaction 0x%x of type %d: %w", t.Zxid, typ, d.err)
	}
	return t, nil
}

// decodeTxnRecord reads the record of the type. Failures are left in d.
func decodeTxnRecord(d *Decoder, typ int32, part bool) TxnRecord {
	switch typ {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL:
		return decodeTxnCreate(d, typ)
	case OpDelete, OpDeleteContainer:
		return &TxnDelete{typ, d.String()}
	case OpSetData, OpReconfig:
		return &TxnSetData{d.String(), bytes.Clone(d.Buffer()), d.Int32()}
	case OpSetACL:
		return &TxnSetACL{d.String(), d.ACLs(), d.Int32()}
	case OpCheck:
		return &TxnCheck{d.String(), d.Int32()}
	case OpCreateSession:
		return &TxnCreateSession{d.Int32()}
	case OpCloseSession:
		return decodeTxnClose(d)
	case OpError:
		return &TxnError{Err(d.Int32())}
	case OpMulti:
		if !part {
			return decodeTxnMulti(d)
		}
	}
	d.fail(fmt.Errorf("%w: %d", ErrTxnType, typ))
	return nil
}

func decodeTxnCreate(d *Decoder, typ int32) TxnRecord {
	t := &TxnCreate{Op: typ, Path: d.String(), Data: bytes.Clone(d.Buffer()), ACL: d.ACLs()}
	if typ == OpCreate || typ == OpCreate2 {
		if t.Ephemeral = d.Bool(); typ == OpCreate && d.err == nil && d.Len() == 0 {
			t.ParentCreated = -1
			return t
		}
	}
	t.ParentCreated = d.Int32()
	if typ == OpCreateTTL {
		t.TTL = d.Int64()
	}
	return t
}

// decodeTxnClose reads the paths, if present. Twelve bytes that begin with 2 are a digest
// of that version: two paths would not fit.
func decodeTxnClose(d *Decoder) TxnRecord {
	if d.err == nil && (d.Len() == 0 || d.Len() == digestSize && NewDecoder(d.b[d.at:]).Int32() == 2) {
		return &TxnCloseSession{}
	}
	return &TxnCloseSession{d.Strings(), true}
}

func decodeTxnMulti(d *Decoder) TxnRecord {
	n := max(d.count(8), 0)
	t := &TxnMulti{}
	for range n {
		typ, body := d.Int32(), NewDecoder(d.Buffer())
		p := decodeTxnRecord(body, typ, true)
		if d.err == nil && body.err != nil {
			d.fail(body.err)
		}
		if d.err != nil {
			return nil
		}
		t.Parts = append(t.Parts, p)
	}
	t.fail()
	return t
}

// fail turns all parts into errors if one is an error. Apache logs the parts before the
// failed one as successes, and skips them on replay.
func (t *TxnMulti) fail() {
	first := slices.IndexFunc(t.Parts, func(p TxnRecord) bool { return p.Type() == OpError })
	if first < 0 {
		return
	}
	for i, p := range t.Parts {
		switch {
		case p.Type() == OpError:
		case i < first:
			t.Parts[i] = &TxnError{}
		default:
			t.Parts[i] = &TxnError{ErrRuntimeInconsistency}
		}
	}
}
