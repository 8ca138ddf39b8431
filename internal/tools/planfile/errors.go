package planfile

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Kinds of errors. All but emptyList are names of findings.
const (
	invalidJSON  = "invalid-json"
	missingField = "missing-field"
	wrongType    = "wrong-type"
	emptyList    = "empty-list"
)

// maxErrors is the number of faulty entries after which a file is not read further.
const maxErrors = 20

// fileError is a fault in a file, with the name and object of its finding.
type fileError struct {
	kind, about, text string
	hint              *fileError // the likely cause
}

func fileErrorf(kind, format string, args ...any) *fileError {
	return &fileError{kind: kind, about: "plan", text: report.Printable(fmt.Sprintf(format, args...))}
}

func (e *fileError) Error() string { return e.text }

func (e *fileError) as(kind, about string) *fileError {
	e.kind, e.about = kind, about
	return e
}

func isEmpty(err error) bool {
	e, ok := errors.AsType[*fileError](err)
	return ok && e.kind == emptyList
}

func findingsOf(errs ...error) (findings []report.Finding) {
	for _, err := range errs {
		e, ok := errors.AsType[*fileError](err)
		if !ok {
			e = fileErrorf(invalidJSON, "%v", err)
		}
		for ; e != nil; e = e.hint {
			findings = append(findings, report.NewFinding(e.kind, report.Error, e.text, e.about))
		}
	}
	return findings
}
