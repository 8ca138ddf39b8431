package bugs_test

import (
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
)

// A cluster is a child process, as docs/fixtures.md describes. A Go test could also use zktest, but these
// old releases of clients should not share a module with it.
type cluster struct {
	t       *testing.T
	Servers string `json:"bootstrap_servers"`
	Admin   string `json:"admin"`
}

// startCluster starts a cluster that ends with the test. The program must be on the PATH.
func startCluster(t *testing.T, flags ...string) *cluster {
	t.Helper()
	cmd := exec.Command("zkcontroller", append([]string{"dev", "--fixture"}, flags...)...)
	cmd.Env = []string{} // without ZKC_* variables
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	check(t, err)
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		stdin.Close()
		check(t, cmd.Wait())
	})
	c := &cluster{t: t}
	check(t, json.NewDecoder(stdout).Decode(c))
	return c
}

func (c *cluster) bootstrap() []string { return strings.Split(c.Servers, ",") }

// call sends a request to a route below /fixture/, and decodes the answer.
func (c *cluster) call(method, route, body string, answer any) {
	c.t.Helper()
	request, err := http.NewRequest(method, "http://"+c.Admin+"/fixture/"+route, strings.NewReader(body))
	check(c.t, err)
	response, err := http.DefaultClient.Do(request) // Go uses no proxy for loopback
	check(c.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(c.t, err)
	if response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s", route, text)
	}
	check(c.t, json.Unmarshal(text, answer))
}

func (c *cluster) fault(op string, broker int) {
	c.t.Helper()
	body, err := json.Marshal(map[string]any{"op": op, "broker": broker})
	check(c.t, err)
	c.call(http.MethodPost, "faults", string(body), new(any))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
