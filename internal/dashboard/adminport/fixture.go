package adminport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Dev is the part of the dev command that the routes below /fixture/ need. It is the cluster's Narrator.
type Dev interface {
	cluster.Narrator
	// CheckFault refuses what the fault command would. given has the names of the fields that were sent.
	CheckFault(r brokers.FaultRequest, given []string) error
	// Timeline returns the latest events, oldest first.
	Timeline() []Event
}

// Event is a line that dev prints while it runs.
type Event struct {
	Time    time.Time `json:"time"`
	Event   string    `json:"event"`
	Message string    `json:"message"`
}

// fixture is a running dev cluster as the tests of other programs use it (docs/fixtures.md).
type fixture struct {
	cluster.Inside
	dev Dev
}

// fixtureRoutes has what each route does. It returns the answer, which is sent as JSON.
var fixtureRoutes = map[string]func(fixture, *http.Request) (any, error){
	"POST /fixture/faults":                        fixture.fault,
	"GET /fixture/partitions/{topic}/{partition}": fixture.partition,
	"POST /fixture/topics":                        fixture.createTopic,
	"GET /fixture/timeline":                       fixture.timeline,
}

// fixtureTimeout limits a request that names no limit of its own.
const fixtureTimeout = 30 * time.Second

func addFixtureRoutes(routes map[string]http.HandlerFunc, c *cluster.Cluster) {
	for pattern, serve := range fixtureRoutes {
		routes[pattern] = func(w http.ResponseWriter, r *http.Request) {
			var answer any
			f, err := enterFixture(r.Context(), c)
			if err == nil {
				answer, err = serve(f, r)
			}
			respond(w, answer, err)
		}
	}
	routes["/fixture/"] = func(w http.ResponseWriter, r *http.Request) {
		respond(w, nil, refuse(http.StatusNotFound, "there is no route %s %q; see docs/fixtures.md", r.Method, r.URL.Path))
	}
}

func enterFixture(ctx context.Context, c *cluster.Cluster) (fixture, error) {
	in, err := cluster.Enter(ctx, c)
	if err != nil {
		return fixture{}, err
	}
	dev, ok := in.Narrator().(Dev)
	if !ok {
		return fixture{}, errors.New("this route needs a dev cluster that is ready; wait until dev says so")
	}
	return fixture{in, dev}, nil
}

// refusal is an error with its HTTP status. All other errors get 503.
type refusal struct {
	error
	status int
}

func refuse(status int, format string, args ...any) error {
	return refusal{fmt.Errorf(format, args...), status}
}

// errorBody is the answer to every request that fails.
type errorBody struct {
	Error string `json:"error"`
}

func respond(w http.ResponseWriter, answer any, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err != nil {
		status := http.StatusServiceUnavailable
		if r, ok := errors.AsType[refusal](err); ok {
			status = r.status
		}
		w.WriteHeader(status)
		answer = errorBody{err.Error()}
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false) // people read the arrows of the timeline
	_ = e.Encode(answer)   // the client is gone if this fails
}

// decodeBody reads a JSON object into v, and returns the names of its fields that are not null.
func decodeBody(r *http.Request, v any) (given []string, err error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, 1<<20))
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "the body cannot be read: %v", err)
	}
	var fields map[string]any
	if err := json.Unmarshal(body, &fields); err != nil {
		return nil, refuse(http.StatusBadRequest, "the body is not a JSON object; see docs/fixtures.md")
	}
	known := fieldsOf(reflect.TypeOf(v).Elem())
	for name, value := range fields {
		if !slices.Contains(known, name) {
			return nil, refuse(http.StatusBadRequest, "unknown field %q; the fields are %s", name, strings.Join(known, ", "))
		}
		if value != nil {
			given = append(given, name)
		}
	}
	err = json.Unmarshal(body, v)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		name := e.Field[strings.LastIndex(e.Field, ".")+1:]
		return nil, refuse(http.StatusBadRequest, "%s takes no such %s; see docs/fixtures.md", name, e.Value)
	}
	slices.Sort(given)
	return given, err
}

// fieldsOf returns the JSON names of a struct's fields.
func fieldsOf(t reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// timelineBody is the answer of GET /fixture/timeline.
type timelineBody struct {
	Events []Event `json:"events"`
}

// flushTimeout limits the wait for a controller that is stuck. A failed test needs the timeline most then.
const flushTimeout = 5 * time.Second

func (f fixture) timeline(r *http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), flushTimeout)
	defer cancel()
	f.FlushNarration(ctx)
	return timelineBody{f.dev.Timeline()}, nil
}
