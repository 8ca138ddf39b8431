package defaults

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A fixture is a running "dev --fixture". A call that fails ends the test.
type fixture struct {
	t       *testing.T
	Servers string `json:"bootstrap_servers"`
	Admin   string `json:"admin"`
}

type object = map[string]any

// direct ignores proxy settings.
var direct = &http.Client{Transport: &http.Transport{}}

func startFixture(t *testing.T, flags ...string) *fixture {
	cmd := exec.Command(program.Path, append([]string{"dev", "--fixture"}, flags...)...)
	_, err := cmd.StdinPipe() // the fixture ends when this is closed
	check(t, err)
	output, err := cmd.StdoutPipe()
	check(t, err)
	testenv.Start(t, "the fixture", cmd)
	f := &fixture{t: t}
	check(t, json.NewDecoder(output).Decode(f))
	t.Cleanup(func() {
		if t.Failed() {
			f.logTimeline()
		}
	})
	return f
}

func (f *fixture) logTimeline() {
	var timeline struct {
		Events []struct{ Time, Message string }
	}
	f.get("timeline", &timeline)
	var text strings.Builder
	for _, e := range timeline.Events {
		fmt.Fprintf(&text, "\n%s %s", e.Time, e.Message)
	}
	f.t.Log("the timeline:" + text.String())
}

// send sends a request to a route below /fixture, and returns the response with its body.
func (f *fixture) send(method, route string, body []byte) (*http.Response, []byte) {
	f.t.Helper()
	request, err := http.NewRequest(method, "http://"+f.Admin+"/fixture/"+route, bytes.NewReader(body))
	check(f.t, err)
	response, err := direct.Do(request)
	check(f.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(f.t, err)
	return response, text
}

// call is send for a request that must succeed, and decodes its answer.
func (f *fixture) call(method, route string, body []byte, answer any) {
	f.t.Helper()
	response, text := f.send(method, route, body)
	if response.StatusCode != http.StatusOK {
		f.t.Fatalf("%s %s %s: %s: %s", method, route, body, response.Status, text)
	}
	check(f.t, json.Unmarshal(text, answer))
}

func (f *fixture) get(route string, answer any) {
	f.t.Helper()
	f.call(http.MethodGet, route, nil, answer)
}

func (f *fixture) post(route string, request object) {
	f.t.Helper()
	body, err := json.Marshal(request)
	check(f.t, err)
	f.call(http.MethodPost, route, body, new(object))
}

func (f *fixture) awaitReading(group string, members int) {
	f.t.Helper()
	var answer json.RawMessage
	f.get(fmt.Sprintf("groups/%s?reading=true&members=%d&timeout_ms=%d", group, members, testenv.Patience.Milliseconds()), &answer)
	f.t.Logf("reads: %s", answer)
}

type record struct {
	Partition, Offset int
	Value             []byte
}

func (f *fixture) records(topic string) []record {
	f.t.Helper()
	var answer struct{ Records []record }
	f.get("records/"+topic, &answer)
	return answer.Records
}

func (f *fixture) values(topic string) (values []string) {
	f.t.Helper()
	for _, r := range f.records(topic) {
		values = append(values, string(r.Value))
	}
	return values
}

// awaitCommit waits until a group has committed the last of a topic's records.
func (f *fixture) awaitCommit(group, topic string) {
	f.t.Helper()
	records := f.records(topic)
	last := records[len(records)-1]
	f.get(fmt.Sprintf("groups/%s?committed=%s-%d:%d&timeout_ms=%d", group, topic, last.Partition, last.Offset+1,
		testenv.Patience.Milliseconds()), new(object))
}
