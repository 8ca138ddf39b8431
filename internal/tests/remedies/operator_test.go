package remedies

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/cli"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// output collects what a command prints, also from the goroutine that shows progress.
type output struct {
	sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(data []byte) (int, error) {
	o.Lock()
	defer o.Unlock()
	return o.text.Write(data)
}

// call runs a command in this process.
func (c *trial) call(stdin []byte, args ...string) (stdout, stderr string, code int) {
	var out, notes output
	root := cli.Root()
	root.SetArgs(args)
	root.SetIn(bytes.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&notes)
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute) // --wait has no limit of its own
	defer cancel()
	err := root.ExecuteContext(ctx)
	if err != nil && !errors.Is(err, cmdutil.ErrSilent) {
		fmt.Fprintln(&notes, err)
	}
	notes.Lock()
	defer notes.Unlock()
	return out.text.String(), notes.text.String(), cmdutil.ExitCode(err)
}

// do runs a command of the test's own, which must succeed.
func (c *trial) do(args ...string) {
	if stdout, stderr, code := c.call(nil, append(args, "--zookeeper", zooKeeperAddress)...); code != 0 {
		c.t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
	}
}

// capture stands in for the program: a shell does the quoting and the pipes, and the call then runs in virtual time.
const capture = `zkcontroller() { printf '%s\0' "$@" >"$SAVE/args"; cat >"$SAVE/stdin"; }` + "\n"

func isElection(line string) bool {
	return strings.Contains(line, " zk delete "+zkpaths.Controller+" ")
}

// typeIn runs a printed command line and returns its exit code.
func (c *trial) typeIn(line, dir string) int {
	c.tell("$ %.500s", line)
	if hazard := c.failoverHazard(); hazard != "" && isElection(line) {
		c.t.Fatalf("HAZARD: Kafka's next controller fails or does harm, because %s", hazard)
	}
	c.must(os.WriteFile("script", []byte(capture+line), 0o600))
	c.must(os.WriteFile("args", nil, 0o600))
	sh := exec.Command("/bin/sh", c.dir+"/script")
	sh.Dir, sh.Env = dir, []string{"SAVE=" + c.dir, "PATH=/bin:/usr/bin", "THROTTLE=1000000"}
	printed, err := sh.CombinedOutput()
	args, _ := os.ReadFile("args")
	if err != nil || len(args) == 0 {
		c.t.Fatalf("the shell does not reach zkcontroller: %v\n%s", err, printed)
	}
	stdin, _ := os.ReadFile("stdin")
	words := strings.Split(strings.TrimSuffix(string(args), "\x00"), "\x00")
	if words[0] == "doctor" {
		c.address = words[slices.Index(words, "--zookeeper")+1]
	}
	stdout, stderr, code := c.call(stdin, words...)
	if words[0] == "doctor" && code == report.Findings.Code() {
		return 0
	}
	c.refusedLongest = strings.Contains(stdout+stderr, "cannot be put first")
	if code != 0 {
		c.tell("%.2000s%.2000sexit code %d", stdout, stderr, code)
	}
	return code
}

func (c *trial) examine() (r doctor.Report) {
	args := append([]string{"doctor", "--zookeeper", c.address, "--probe=false", "--all", "-o", "json"}, c.flags...)
	stdout, stderr, _ := c.call(nil, args...)
	if err := json.Unmarshal([]byte(stdout), &r); err != nil {
		c.t.Fatalf("doctor: %v\n%s", err, stderr)
	}
	return r
}

// diagnose is examine, with a note for the story.
func (c *trial) diagnose() doctor.Report {
	r := c.examine()
	c.tell("doctor %s: %s", strings.Join(c.flags, " "), r.Exit)
	for _, f := range r.Findings {
		c.tell("  %s %v: %.300s", f.Name, f.All, f.Says)
	}
	return r
}

// alternative is one way to deal with a finding.
type alternative struct {
	report.Finding
	condition, words string
	commands         []string
	means            *report.Course
}

// alternativesOf returns them in their printed order. A remedy without words continues the one before it.
func alternativesOf(f report.Finding) (all []alternative) {
	for _, r := range f.Remedy {
		if r.Do != "" || all == nil {
			all = append(all, alternative{Finding: f, condition: r.If, words: r.Do, means: cmp.Or(r.Course, new(report.Course))})
		}
		if last := &all[len(all)-1]; r.Run != "" {
			last.commands = append(last.commands, r.Run)
		}
	}
	return all
}

var particulars = regexp.MustCompile(`\d+((, | and | or )\d+)*|\bt\d(-\d)?(, t\d-\d)*\b`)

var precautions = regexp.MustCompile(`^FIRST (check|copy|find out) .*?; then `)

// gist returns the words without what is to be checked or saved first.
func (a alternative) gist() string { return precautions.ReplaceAllString(a.words, "") }

// String is the same for alternatives that differ only in the brokers and topics that they name.
func (a alternative) String() string {
	words, _, _ := strings.Cut(a.gist(), ";")
	if a.condition == "the brokers can be reached from here" { // the judge adds the same to any step
		return words
	}
	return strings.ReplaceAll(particulars.ReplaceAllString(a.Name+": if "+a.condition+": "+words, "N"), "brokers N", "broker N")
}

// choose returns what to do about a finding: all that has no condition, or one alternative whose condition holds.
func (c *trial) choose(f report.Finding) []alternative {
	var open [][]alternative
	var always []alternative
	for _, a := range alternativesOf(f) {
		c.offered(a)
		if a.condition == "" {
			always = append(always, a)
		} else if c.holds(a, len(open) == 0) {
			open = append(open, []alternative{a})
		}
	}
	checked := func(as []alternative) bool { return strings.HasPrefix(as[0].condition, networkWorks) }
	if always != nil && !slices.ContainsFunc(open, checked) {
		open = slices.Insert(open, 0, always)
	}
	if open == nil {
		c.tell("%s: no condition holds", f.Name)
		return nil
	}
	c.widest = max(c.widest, len(open))
	return open[c.choice%len(open)]
}

// carryOut reports whether all commands succeeded.
func (c *trial) carryOut(a alternative) bool {
	c.tell("%s: if %q: %s", a.Name, a.condition, a.words)
	if c.replaceEmptyLeaders(a) {
		c.outdated = true
		return true
	}
	if c.failsCheckOfDisks(a) {
		c.tell("the check fails")
		return true
	}
	c.actOut(a)
	c.noteRestart(a)
	dir, commands := c.dir, a.commands
	if strings.Contains(a.words, "run this in a log directory") {
		dir = c.hosts[c.live()[0]].options.LogDirs[0]
	}
	for _, action := range a.means.Actions {
		switch {
		case !action.Command:
			c.doByHand(a, action)
			continue
		case action.Kind == report.Probe:
			c.flags = append(c.flags, "--probe")
		default:
			if code := c.typeIn(commands[0], dir); code != 0 && !strings.Contains(a.words, fmt.Sprint("the exit code is ", code)) {
				return false
			}
		}
		commands = commands[1:]
	}
	c.outdated = c.outdated || a.means.Rerun && (a.means.Actions != nil || a.means.Question)
	c.taken(a)
	c.settle()
	c.checkDisks()
	c.checkEpochs()
	c.produceAll()
	return true
}

// todo returns the findings to act on, in the order of the plan. Notes matter only if a trouble is about them.
func (c *trial) todo(r doctor.Report) []report.Finding {
	return slicesx.Filter(slicesx.Map(r.Plan, func(s doctor.Step) report.Finding { return r.Findings[s.Index] }), c.matters)
}

func (c *trial) matters(f report.Finding) bool {
	return f.Severity != report.Info || slices.Contains(c.staged, f.Name)
}

// follow works through a plan from the top. It does not ask whether a step is still needed, as a tired operator
// would not. It returns how many steps it has done, and whether it ended at a command that failed.
func (c *trial) follow(r doctor.Report) (done int, failed bool) {
	c.outdated = false
	for _, f := range c.todo(r) {
		for _, a := range c.choose(f) {
			if !c.carryOut(a) {
				return done, true
			}
			done++
		}
		if c.outdated {
			break
		}
	}
	return done, false
}

// maxPlans allows for remedies that make others possible, such as an election before a reassignment.
const maxPlans = 12

// cure follows doctor's plans, beginning with r, until it finds nothing.
func (c *trial) cure(r doctor.Report) {
	for plans := 0; slices.ContainsFunc(r.Findings, c.matters); plans++ {
		if plans == maxPlans {
			c.t.Fatalf("NOT CURED: %s remains after %d plans", slicesx.Filter(r.Findings, c.matters)[0].Name, plans)
		}
		switch done, failed := c.follow(r); {
		case !failed:
		case c.refusedLongest && !slices.Contains(c.flags, "--probe"): // with the lengths, doctor can do what the refusal asks for
			c.flags = append(c.flags, "--probe")
		case c.combined && c.controllerHangs(): // which the znodes need not show; the command has now shown it
			c.replaceController()
			c.settle()
		case c.combined && done > 0: // the remedy of one trouble has outdated that of another, and the plan says so
		default:
			c.t.Fatal("FAILED: a printed command")
		}
		r = c.diagnose()
	}
}
