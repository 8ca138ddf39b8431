package adminport

import (
	"net/http"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
)

// readTimeoutTakes leaves out 0: the time also covers asking the brokers, so such a call could never succeed.
const readTimeoutTakes = "a whole number of milliseconds above 0"

// recordParameters says what each parameter of the two routes takes.
var recordParameters = map[string]string{"timeout_ms": readTimeoutTakes}

// readTimeout returns the limit that a request to either route asks for.
func readTimeout(r *http.Request) (time.Duration, error) {
	timeout := fixture.Timeout
	err := parseQuery(r.URL.RawQuery, recordParameters, func(_, value string) (ok bool) {
		timeout, ok = parseTimeout(value)
		return ok && timeout > 0
	})
	return timeout, err
}

func (f testCluster) lostRecords(r *http.Request) (any, error) {
	timeout, err := readTimeout(r)
	if err != nil {
		return nil, err
	}
	return f.within(timeout).LostRecords(r.Context())
}

func (f testCluster) records(r *http.Request) (any, error) {
	if f.hidesRecords {
		return nil, refuse(http.StatusConflict, "this cluster is secured, but its admin port asks for no credentials, so it serves no records; "+
			"use --fixture with the admin port on loopback, or name an SSL listener in zkc.admin.listener")
	}
	timeout, err := readTimeout(r)
	if err != nil {
		return nil, err
	}
	return f.within(timeout).Records(r.Context(), r.PathValue("topic"))
}
