// Package lostwrite decides what became of a ZooKeeper write whose answer was lost, from its znode as
// read afterwards. The real store and the simulated one share it, so that they answer alike.
package lostwrite

import (
	"bytes"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// verdict is what a node shows about a write whose answer was lost.
type verdict uint8

const (
	undecided  verdict = iota // its history since is not known
	applied                   // it looks as the write leaves it
	notApplied                // certainly not applied: the node shows what came instead
	notSeen                   // not applied, unless another client undid it since
)

// Finding is the verdict on one write. zxid is the transaction that applied it, or 0 if unknown.
type Finding struct {
	verdict verdict
	zxid    int64
	out     zkpaths.Outcome // if it was applied
}

// Applied returns the finding on a write whose node shows that it was applied.
func Applied(out zkpaths.Outcome) Finding { return Finding{applied, out.Zxid, out} }

// NotSeen returns the finding on a sequential node that was not found.
func NotSeen() Finding { return Finding{verdict: notSeen} }

// Outcome returns the outcome of the write, and whether its node shows that it was applied.
func (f Finding) Outcome() (zkpaths.Outcome, bool) { return f.out, f.verdict == applied }

// Settle returns the outcomes of the writes of one multi from the findings on them, or nil if the multi
// must be sent again. One certain finding decides for the whole transaction.
func Settle(writes []zkpaths.Write, found []Finding) []zkpaths.Outcome {
	v, zxid := conclude(found)
	if v == notApplied || v == notSeen {
		return nil
	}
	outs := make([]zkpaths.Outcome, len(writes))
	for i, w := range writes {
		if v == applied {
			outs[i] = whenApplied(w, found[i], zxid)
		} else {
			outs[i] = whenUndecided(w, found[i])
		}
	}
	return outs
}

// Find compares a write of a session with its node. before is a zxid from before the write was sent.
func Find(w zkpaths.Write, n zkpaths.Node, before, session int64) Finding {
	missing := n.Code == zkpaths.NoNode
	if n.Code != zkpaths.OK && !missing {
		return Finding{}
	}
	switch w.Op {
	case zkpaths.Set:
		return findSet(w, n, before)
	case zkpaths.Delete:
		switch {
		case missing:
			return Finding{verdict: applied}
		case n.Stat.Czxid > before:
			return Finding{} // perhaps deleted and recreated
		}
		return Finding{verdict: notApplied}
	case zkpaths.Create, zkpaths.CreateEphemeral:
		return findCreate(w, n, before, session)
	}
	return Finding{verdict: notSeen} // a check leaves no trace, and may be sent again
}

func findSet(w zkpaths.Write, n zkpaths.Node, before int64) Finding {
	same := n.Code == zkpaths.OK && SameData(w.Data, n.Data)
	switch {
	case n.Code != zkpaths.OK:
		return Finding{}
	case n.Stat.Mzxid <= before, n.Stat.Version == w.Version && n.Stat.Czxid <= before:
		return Finding{verdict: notApplied} // nothing was set since
	case w.Version == zkpaths.AnyVersion && same, n.Stat.Version == w.Version+1 && same:
		return Finding{applied, n.Stat.Mzxid, zkpaths.Outcome{Version: n.Stat.Version, Zxid: n.Stat.Mzxid}}
	case w.Version == zkpaths.AnyVersion:
		return Finding{verdict: notSeen}
	case n.Stat.Version == w.Version+1:
		return Finding{verdict: notApplied} // another client wrote this version
	}
	return Finding{}
}

func findCreate(w zkpaths.Write, n zkpaths.Node, before, session int64) Finding {
	owner := int64(0)
	if w.Op == zkpaths.CreateEphemeral {
		owner = session
	}
	switch {
	case n.Code == zkpaths.NoNode:
		return Finding{verdict: notSeen}
	case n.Stat.Czxid <= before || n.Stat.EphemeralOwner != owner:
		return Finding{verdict: notApplied}
	case SameData(w.Data, n.Data) || owner != 0:
		return Finding{applied, n.Stat.Czxid, zkpaths.Outcome{Zxid: n.Stat.Czxid}}
	case n.Stat.Version == 0:
		return Finding{verdict: notApplied} // another client created it
	}
	return Finding{}
}

// conclude returns the verdict on a whole multi from those on its writes.
func conclude(found []Finding) (verdict, int64) {
	var zxid int64
	some, all := false, true
	for _, f := range found {
		switch f.verdict {
		case notApplied:
			return notApplied, 0
		case applied:
			if f.zxid != 0 && zxid != 0 && f.zxid != zxid {
				// Several transactions wrote these nodes, so it was not this multi.
				return notApplied, 0
			}
			zxid = max(zxid, f.zxid)
			some = true
		case undecided:
			all = false
		}
	}
	unseen := slices.ContainsFunc(found, func(f Finding) bool { return f.verdict == notSeen })
	switch {
	case zxid != 0:
		return applied, zxid
	case unseen:
		return notSeen, 0
	case some && all:
		return applied, 0 // deletes only, and all are gone
	}
	return undecided, 0
}

// whenApplied returns the outcome of a write whose multi was applied, whatever happened
// to its node since.
func whenApplied(w zkpaths.Write, f Finding, zxid int64) zkpaths.Outcome {
	if f.verdict == applied {
		return f.out
	}
	out := zkpaths.Outcome{Zxid: zxid}
	if w.Op == zkpaths.Set {
		if w.Version == zkpaths.AnyVersion {
			// The version that it produced can no longer be determined.
			return zkpaths.Outcome{Code: zkpaths.BadVersion}
		}
		out.Version = w.Version + 1
	}
	return out
}

// whenUndecided returns an outcome that makes the caller read again.
func whenUndecided(w zkpaths.Write, f Finding) zkpaths.Outcome {
	switch {
	case w.Op == zkpaths.Delete && f.verdict == applied:
		return zkpaths.Outcome{}
	case w.Op == zkpaths.Set, w.Op == zkpaths.Check, w.Op == zkpaths.Delete:
		return zkpaths.Outcome{Code: zkpaths.BadVersion}
	}
	return zkpaths.Outcome{Code: zkpaths.NodeExists}
}

// SameData compares contents; null and empty are different.
func SameData(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
