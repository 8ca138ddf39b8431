package cli

import (
	"bufio"
	"encoding/json"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The program is started as docs/fixtures.md says, and gets its requests in their order. In an answer,
// "..." stands for any text. A test in package adminport checks the tables of the routes.
func TestFixtureManual(t *testing.T) {
	data, err := os.ReadFile("../../docs/fixtures.md")
	if err != nil {
		t.Fatal(err)
	}
	process, routes, _ := strings.Cut(string(data), "\n## HTTP\n")
	args := strings.Fields(regexp.MustCompile("```sh\nzkcontroller (.*)\n```").FindStringSubmatch(process)[1])
	ready, end := startAsFixture(t, args...)

	examples := regexp.MustCompile(`(?m)^\$ curl (?:-d '(.*)' )?"http://\$admin/fixture/(.*)"\n((?:[{.].*\n)+)`).FindAllStringSubmatch(routes, -1)
	if n := strings.Count(routes, "\n$ "); n == 0 || len(examples) != n {
		t.Fatalf("understood %d of %d examples", len(examples), n)
	}
	for _, example := range examples {
		body, path, want := example[1], example[2], strings.ReplaceAll(example[3], "\n", "")
		status, got := fixtureClient{t, ready["admin"].(string)}.send(path, body)
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$"
		if !regexp.MustCompile(pattern).MatchString(got) || (status != 200) != strings.HasPrefix(want, `{"error"`) {
			t.Errorf("%s %s: %d %s\nwant %s", path, body, status, got, want)
		}
	}
	end()

	ready, end = startAsFixture(t, append(args, "--secure")...) // it has all fields
	defer end()
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\|").FindAllStringSubmatch(process, -1) {
		listed = append(listed, strings.Split(row[1], "`, `")...)
	}
	if got := slices.Sorted(maps.Keys(ready)); !slices.Equal(got, slices.Sorted(slices.Values(listed))) {
		t.Errorf("the ready line has the fields %v, and the page lists %v", got, listed)
	}
	for field := range ready["brokers"].([]any)[0].(map[string]any) {
		if !strings.Contains(process, "`"+field+"`") {
			t.Errorf("the page lacks a broker's field %s", field)
		}
	}
}

// startAsFixture starts the program and returns its first line. end closes its input, and expects
// exit code 0 and no further output.
func startAsFixture(t *testing.T, args ...string) (ready map[string]any, end func()) {
	t.Helper()
	cmd := testenv.Command(t.Context(), installed(t), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(stdout)
	end = func() {
		stdin.Close()
		rest, _ := io.ReadAll(lines)
		if err := cmd.Wait(); err != nil || len(rest) > 0 {
			t.Errorf("%v; further output %q; standard error:\n%s", err, rest, &stderr)
		}
	}
	if line, _ := lines.ReadBytes('\n'); json.Unmarshal(line, &ready) != nil {
		end()
		t.Fatalf("the first line is %q", line)
	}
	return ready, end
}
