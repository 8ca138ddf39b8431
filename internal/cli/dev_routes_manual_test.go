package cli

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The program is started as docs/fixtures.md says, and gets its requests in their order. In an answer,
// "..." stands for any text. A test in package adminport checks the tables of the routes.
func TestFixtureManual(t *testing.T) {
	data, err := os.ReadFile("../../docs/fixtures.md")
	if err != nil {
		t.Fatal(err)
	}
	process, routes, _ := strings.Cut(string(data), "\n## HTTP\n")
	flags := regexp.MustCompile("```sh\nzkcontroller dev --fixture (.*)\n```").FindStringSubmatch(process)[1]
	f := startFixtureProcess(t, flags)

	examples := regexp.MustCompile(`(?m)^\$ curl (?:-d '(.*)' )?"http://\$admin/fixture/(.*)"\n((?:[{.].*\n)+)`).FindAllStringSubmatch(routes, -1)
	if n := strings.Count(routes, "\n$ "); n == 0 || len(examples) != n {
		t.Fatalf("understood %d of %d examples", len(examples), n)
	}
	for _, example := range examples {
		body, path, want := example[1], example[2], strings.ReplaceAll(example[3], "\n", "")
		status, got := fixtureClient{t, f.Admin}.send(path, body)
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$"
		if !regexp.MustCompile(pattern).MatchString(got) || (status != 200) != strings.HasPrefix(want, `{"error"`) {
			t.Errorf("%s %s: %d %s\nwant %s", path, body, status, got, want)
		}
	}
	f.end(t)

	secure := startFixtureProcess(t, flags+" --secure --set broker.rack=a")
	secure.end(t)          // a kill would leave its credentials behind
	ready := secure.fields // it has all of them but one
	maps.Copy(ready, startFixtureProcess(t, "--brokers 1 --advertise-second localhost").fields)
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
