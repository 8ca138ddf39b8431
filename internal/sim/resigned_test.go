package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
)

// outlivesTerm has the fields of a Controller that may differ from a new one's while it
// stands by, and why. Every other field, a future one too, has to be reset.
var outlivesTerm = map[string]string{
	"settings":                   "given",
	"session.store":              "given",
	"session.tap":                "given",
	"session.ahead.session":      "given",
	"channels":                   "given",
	"clock":                      "given",
	"stateLog.observer":          "given",
	"queue":                      "given",
	"log":                        "given",
	"recorder":                   "the history of the process",
	"problems.events":            "counts the events of the process",
	"stats":                      "the counters of the process",
	"stateLog.UncleanElections":  "a counter of the process",
	"stateLog.FailedTransitions": "a counter of the process",
	"leaderLog.on":               "set by each event",
	"leaderLog.event":            "set by each event",
	"stateLog.traced":            "set by each event",
	"clusterID":                  "read once in a process",
	"candidacy.lastEpoch":        "replaces a lost /controller_epoch",
	"activeControllerID":         "who holds the role",
	"term.timers.stopRoleTimer":  "the next candidacy",
	"candidacy.claim":            "recognises /controller when it is handed back",
	"candidacy.NotBefore":        "the pause between candidacies",
	"candidacy.GiveUps":          "the pause between candidacies",
	"candidacy.LastFailure":      "keeps the log from repeating itself",
	"candidacy.holder":           "keeps the log from repeating itself",
}

// leftovers compares each controller that is not in charge with a new one, field by field.
func leftovers(w *World) (bad []string) {
	fresh := newController(w)
	for _, id := range ids(w.Candidates) {
		if c := w.Candidates[id]; !c.Active() {
			for _, field := range differences("", reflect.ValueOf(c.ctrl), fresh) {
				bad = append(bad, fmt.Sprintf("controller %d has resigned, but %s is not as in a new one", id, field))
			}
			if len(c.Links) > 0 {
				bad = append(bad, fmt.Sprintf("controller %d has resigned, but keeps channels to %v", id, ids(c.Links)))
			}
		}
	}
	return bad
}

func newController(w *World) reflect.Value {
	opts := w.Options
	opts.Now = w.ZK.Time
	return reflect.ValueOf(controller.New(opts, nil, nil, nil, nil, logrus.New()))
}

// Otherwise leftovers could pass because it compares nothing.
func TestActiveControllerDiffersFromANewOne(t *testing.T) {
	c := newChaos(t, 1, optionsOf(1))
	c.startAll()
	c.rest()
	var found []string
	for _, candidate := range c.w.Candidates {
		found = append(found, differences("", reflect.ValueOf(candidate.ctrl), newController(c.w))...)
	}
	for _, field := range []string{"term.active", "term.state.Epoch", "problems.inTerm"} {
		if !slices.Contains(found, field) {
			t.Errorf("%s is not among the differences %v", field, found)
		}
	}
}

func TestDifferencesFollowsInterfaces(t *testing.T) {
	type adapter struct{ pending []int }
	type part struct{ port any }
	fresh := reflect.ValueOf(part{&adapter{}})
	for _, c := range []struct {
		got  part
		want []string
	}{
		{part{&adapter{}}, nil},
		{part{&adapter{pending: []int{1}}}, []string{"port.pending"}},
		{part{"another type"}, []string{"port"}},
		{part{}, []string{"port"}},
	} {
		if got := differences("", reflect.ValueOf(c.got), fresh); !slices.Equal(got, c.want) {
			t.Errorf("%+v differs in %v, want %v", c.got, got, c.want)
		}
	}
}

// differences returns the paths of the fields that differ. The maps and slices of a new
// controller are empty, so their lengths tell all.
func differences(path string, got, fresh reflect.Value) (out []string) {
	var same bool
	switch kind := got.Kind(); {
	case outlivesTerm[path] != "", isReference(path, got.Type()):
		return nil
	case kind == reflect.Struct:
		for i := range got.NumField() {
			name := strings.TrimPrefix(path+"."+got.Type().Field(i).Name, ".")
			out = append(out, differences(name, got.Field(i), fresh.Field(i))...)
		}
		return out
	case kind == reflect.Pointer && !got.IsNil() && !fresh.IsNil():
		return differences(path, got.Elem(), fresh.Elem())
	case kind == reflect.Interface && !got.IsNil() && !fresh.IsNil() && got.Elem().Type() == fresh.Elem().Type():
		return differences(path, got.Elem(), fresh.Elem())
	case kind == reflect.Map, kind == reflect.Slice:
		same = got.Len() == fresh.Len()
	case kind == reflect.Func:
		same = got.IsNil() == fresh.IsNil()
	default:
		same = got.Equal(fresh)
	}
	if same {
		return nil
	}
	return []string{path}
}

// owners has the path of the field that owns each part of the controller. Other fields of its type only refer to it.
var owners = func() map[string]string {
	paths := map[string]string{}
	whole := reflect.TypeFor[controller.Controller]()
	for prefix, t := range map[string]reflect.Type{"": whole, "term.": structAt(whole, "term")} {
		for field := range t.Fields() {
			paths["*"+strings.TrimPrefix(field.Type.String(), "*")] = prefix + field.Name
		}
	}
	return paths
}()

// isReference reports whether a field of a part of the controller only refers to a port, the log or another part.
func isReference(path string, t reflect.Type) bool {
	if strings.HasSuffix(t.Name(), "Deps") {
		return true
	}
	switch t.String() {
	case "timers.Clock", "logrus.FieldLogger", "witness.Brokers", "diskguard.Disks":
		return true
	}
	owner, owned := owners[t.String()]
	return owned && path != owner
}
