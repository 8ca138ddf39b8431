package adminport

import (
	"net/http"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
)

// readTimeoutTakes leaves out 0: the time also covers asking the brokers, so such a call could never succeed.
const readTimeoutTakes = "a whole number of milliseconds above 0"

// These say what each parameter of the two queries takes.
var (
	lossParameters   = map[string]string{"strict": "true or leave it out, since the list is always strict", "timeout_ms": readTimeoutTakes}
	recordParameters = map[string]string{"timeout_ms": readTimeoutTakes}
)

// recordsQuery has the parameters of both routes.
type recordsQuery struct {
	timeout time.Duration
}

// set applies a parameter, and reports whether its value is valid.
func (q *recordsQuery) set(name, value string) (ok bool) {
	if name == "timeout_ms" {
		q.timeout, ok = parseTimeout(value)
		return ok && q.timeout > 0
	}
	return value == "true" // strict
}

func (f testCluster) lostRecords(r *http.Request) (any, error) {
	q := recordsQuery{timeout: fixture.Timeout}
	if err := parseQuery(r.URL.RawQuery, lossParameters, q.set); err != nil {
		return nil, err
	}
	return f.within(q.timeout).LostRecords(r.Context())
}

func (f testCluster) records(r *http.Request) (any, error) {
	if f.hidesRecords {
		return nil, refuse(http.StatusConflict, "this cluster is secured, but its admin port asks for no credentials, so it serves no records; "+
			"use --fixture with the admin port on loopback, or name an SSL listener in zkc.admin.listener")
	}
	q := recordsQuery{timeout: fixture.Timeout}
	if err := parseQuery(r.URL.RawQuery, recordParameters, q.set); err != nil {
		return nil, err
	}
	return f.within(q.timeout).Records(r.Context(), r.PathValue("topic"))
}
