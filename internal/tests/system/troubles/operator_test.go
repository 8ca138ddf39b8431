package troubles

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

func (c *cluster) doctor() (r doctor.Report) {
	c.Helper()
	out, _ := program.Run(c.T, slices.Concat([]string{"doctor", "--probe=false", "--zookeeper", c.zk.Addr(), "--confirm", "300ms", "-o", "json"}, c.flags)...)
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil {
		c.Fatalf("doctor: %v\n%s", err, out)
	}
	return r
}

// troubles returns the errors and warnings of a report as "NAME ABOUT: SAYS", in the order of its plan.
func troubles(r doctor.Report) (all []string) {
	for _, step := range r.Plan {
		if f := r.Findings[step.Index]; f.Severity != report.Info {
			all = append(all, fmt.Sprintf("%s %s: %s", f.Name, strings.Join(f.All, ","), f.Says))
		}
	}
	return all
}

// diagnose waits until doctor's plan has exactly the steps that match the patterns, and returns their findings.
func (c *cluster) diagnose(patterns ...string) (plan []report.Finding) {
	c.Helper()
	var r doctor.Report
	c.must(testenv.Poll(testenv.Patience, func() error {
		r = c.doctor()
		if got := troubles(r); !slices.EqualFunc(got, patterns, func(s, pattern string) bool { return regexp.MustCompile("^" + pattern).MatchString(s) }) {
			return fmt.Errorf("want the steps %q, got:\n%s", patterns, strings.Join(got, "\n"))
		}
		return nil
	}))
	for _, step := range r.Plan {
		if f := r.Findings[step.Index]; f.Severity != report.Info {
			plan = append(plan, f)
		}
	}
	return plan
}

// wantHealthy waits until doctor finds nothing, and nothing is in progress.
func (c *cluster) wantHealthy() {
	c.Helper()
	testenv.Eventually(c, "no operation is in progress", func() bool { r := c.doctor(); return len(r.Reassigning)+len(r.Deleting) == 0 })
	c.diagnose()
}

// follow chooses the one remedy whose text, "if CONDITION: ACTION", matches the pattern, and gives its
// commands to a shell. What the remedy says in words is left to the caller.
func (c *cluster) follow(f report.Finding, pattern string) {
	c.Helper()
	var chosen, script []string
	taking := false
	for _, r := range f.Remedy {
		key := f.Name + ": if " + digits.ReplaceAllString(r.If, "N")
		if r.Do != "" {
			text := "if " + r.If + ": " + strings.TrimPrefix(r.Do, advicetest.Unmounted+"; ")
			if taking = regexp.MustCompile(pattern).MatchString(text); taking {
				chosen = append(chosen, text)
			}
			if r.Run != "" && r.Actions[0].Kind != report.Probe {
				c.wasRun[key] = c.wasRun[key] || taking
			}
		}
		if taking && r.Run != "" {
			script = append(script, r.Run)
		}
	}
	if len(chosen) != 1 {
		c.Fatalf("%d remedies match %q in %+v", len(chosen), pattern, f)
	}
	c.Logf("%s: %s\n%s", f.Name, chosen[0], strings.Join(script, "\n"))
	c.typeIn(c.TempDir(), strings.Join(script, "\n"))
}

// typeIn gives commands to a shell in dir. They must succeed.
func (c *cluster) typeIn(dir, script string) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), testenv.Patience)
	defer cancel()
	sh := testenv.Command(ctx, "sh", "-ec", script)
	sh.Dir = dir
	sh.Env = append(os.Environ(), "THROTTLE=10000000", "PATH="+filepath.Dir(program.Path)+string(os.PathListSeparator)+os.Getenv("PATH"))
	if out, err := sh.CombinedOutput(); err != nil {
		c.Fatalf("%v:\n%s", err, out)
	}
}

var digits = regexp.MustCompile(`\d+`)
