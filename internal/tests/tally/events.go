package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/zkcontroller/zkcontroller/"

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// packageRun is a package whose tests are running.
type packageRun struct {
	output map[string][]string // of each test that has not ended, and under "" of the package itself
	failed bool
}

// follow reads the events of "go test -json". It prints a line for each package, the output of
// what fails, and at the end the slowest packages.
func follow(events io.Reader, w io.Writer) ([]result, error) {
	var results []result
	running, seconds := map[string]*packageRun{}, map[string]float64{}
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			printSlowest(w, seconds)
			return results, nil
		} else if err != nil {
			return results, err
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		name := strings.TrimPrefix(e.Package, module)
		if running[name] == nil {
			running[name] = &packageRun{output: map[string][]string{}}
		}
		p := running[name]
		switch e.Action {
		case "build-output":
			fmt.Fprint(w, e.Output)
		case "output":
			p.output[e.Test] = append(p.output[e.Test], e.Output)
		case "pass", "fail", "skip":
			if e.Test != "" {
				results = append(results, p.endTest(w, e.Action, name, e.Test))
			} else if e.Action != "skip" { // which means that it has no tests
				seconds[name] = e.Elapsed
				results = append(results, p.end(w, e.Action, name)...)
			}
		}
	}
}

func (p *packageRun) endTest(w io.Writer, status, pkg, test string) result {
	output := p.output[test]
	delete(p.output, test)
	if status == "pass" {
		return result{status, pkg, test, ""}
	}
	if status == "fail" {
		p.failed = true
		fmt.Fprint(w, strings.Join(output, ""))
	}
	return result{status, pkg, test, lastMessage(output)}
}

// end returns the failures that no test reported: a timeout, a crash, a leak or a failed build.
func (p *packageRun) end(w io.Writer, status, pkg string) (failures []result) {
	own := p.output[""]
	delete(p.output, "")
	if status == "pass" {
		fmt.Fprint(w, strings.Join(own[max(0, len(own)-1):], ""))
		return nil
	}
	for _, test := range slices.Sorted(maps.Keys(p.output)) {
		r := p.endTest(w, "fail", pkg, test)
		r.reason = "did not end"
		failures = append(failures, r)
	}
	fmt.Fprint(w, strings.Join(own, ""))
	if !p.failed {
		failures = append(failures, result{"fail", pkg, "", "failed outside its tests"})
	}
	return failures
}

var logLine = regexp.MustCompile(`^ +\S+\.go:\d+: (.*)`)

// lastMessage returns the first line of what a test logged last, which is why it was skipped or
// most likely why it failed.
func lastMessage(output []string) string {
	for _, line := range slices.Backward(output) {
		if m := logLine.FindStringSubmatch(line); m != nil && !strings.HasPrefix(m[1], "the last lines of ") {
			return m[1]
		}
	}
	return ""
}

func printSlowest(w io.Writer, seconds map[string]float64) {
	if len(seconds) < 2 {
		return
	}
	names := slices.SortedFunc(maps.Keys(seconds), func(a, b string) int { return cmp.Compare(seconds[b], seconds[a]) })
	names = names[:min(5, len(names))]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %.0f s", name, seconds[name])
	}
	fmt.Fprintf(w, "slowest: %s\n", strings.Join(names, ", "))
}
