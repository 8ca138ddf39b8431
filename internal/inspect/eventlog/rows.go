package eventlog

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	readNames  = [...]string{zkpaths.GetData: "getData", zkpaths.GetChildren: "getChildren", zkpaths.Exists: "exists"}
	writeNames = [...]string{zkpaths.Create: "create", zkpaths.CreateEphemeral: "create-ephemeral",
		zkpaths.CreateSequential: "create-sequential", zkpaths.Set: "set", zkpaths.Delete: "delete", zkpaths.Check: "check"}
)

// unknown is the code of the rows of a call that failed as a whole.
const unknown = zkpaths.Failed + 1

func codeName(c zkpaths.Code) string {
	if c == unknown {
		return "unknown"
	}
	return c.String()
}

func parseCode(name string) (zkpaths.Code, bool) {
	for c := range unknown {
		if c.String() == name {
			return c, true
		}
	}
	return zkpaths.Failed, false
}

func readRow(r zkpaths.Read, n zkpaths.Node) record.RecordedRead {
	return record.RecordedRead{Op: readNames[r.Op], Path: r.Path, Watch: r.Watch, Code: codeName(n.Code), Data: text(n.Data),
		Version: n.Stat.Version, Children: slices.Clone(n.Children), Czxid: n.Stat.Czxid, Mzxid: n.Stat.Mzxid, Mtime: n.Stat.Mtime,
		Owner: n.Stat.EphemeralOwner, NumChildren: n.Stat.NumChildren, Error: errorText(n.Err)}
}

// nodeOf returns the answer in a row.
func nodeOf(r record.RecordedRead) zkpaths.Node {
	code, _ := parseCode(r.Code)
	n := zkpaths.Node{Code: code, Children: slices.Clone(r.Children), Err: textError(r.Error),
		Stat: zkpaths.Stat{Version: r.Version, Czxid: r.Czxid, Mzxid: r.Mzxid, Mtime: r.Mtime, EphemeralOwner: r.Owner, NumChildren: r.NumChildren}}
	if r.Data != nil {
		n.Data = []byte(*r.Data)
	}
	return n
}

// ReadOf returns the read in a row, and its answer.
func ReadOf(r record.RecordedRead) (zkpaths.Read, zkpaths.Node) {
	return zkpaths.Read{Op: zkpaths.ReadOp(slices.Index(readNames[:], r.Op)), Path: r.Path, Watch: r.Watch}, nodeOf(r)
}

func writeRow(w zkpaths.Write, o zkpaths.Outcome) record.RecordedWrite {
	return record.RecordedWrite{Op: writeNames[w.Op], Path: w.Path, Data: text(w.Data), Expect: w.Version,
		Code: codeName(o.Code), Version: o.Version, Created: o.Path, Error: errorText(o.Err)}
}

// outcomeOf returns the answer in a row.
func outcomeOf(w record.RecordedWrite) zkpaths.Outcome {
	code, _ := parseCode(w.Code)
	return zkpaths.Outcome{Code: code, Version: w.Version, Path: w.Created, Err: textError(w.Error)}
}

func text(data []byte) *string {
	if data == nil {
		return nil
	}
	return new(string(data))
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func textError(s string) error {
	switch s {
	case "":
		return nil
	case lostwrite.ErrRolledBack.Error(): // the controller finds the refused write by it
		return lostwrite.ErrRolledBack
	}
	return errors.New(s)
}
