package firstclusters

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// step returns the alternative of a finding that matches a pattern for "IF: DO".
func (c *cluster) step(f report.Finding, pattern string) report.Remedy {
	c.Helper()
	for _, r := range f.Remedy {
		if regexp.MustCompile(pattern).MatchString(r.If + ": " + r.Do) {
			return r
		}
	}
	c.Fatalf("%s has no step like %s: %+v", f.Name, pattern, f.Remedy)
	return report.Remedy{}
}

// An edit changes a stopped broker as the words of a step say, and does nothing that they leave out.
type edit func(b *broker, words string)

// follow restarts the brokers that a step names, and edits each in between.
func (c *cluster) follow(f report.Finding, pattern string, change edit) {
	c.Helper()
	step := c.step(f, pattern)
	starts := slices.DeleteFunc(slices.Clone(step.Actions), func(a report.Action) bool { return a.Kind != report.StartBroker && a.Kind != report.StartEmpty })
	if len(starts) == 0 {
		c.Fatalf("the step starts no broker: %s", step.Do)
	}
	for _, a := range starts {
		c.restart(c.broker(a.Brokers[0]), step, change)
	}
}

func (c *cluster) restart(b *broker, step report.Remedy, change edit) {
	c.Helper()
	b.stop()
	change(b, step.Do)
	c.start(b)
}

// asPrinted copies each key=value of the words into the file.
func asPrinted(b *broker, words string) {
	b.set(strings.Join(regexp.MustCompile(`[a-z.]+=\w+`).FindAllString(words, -1), " "))
}

// choose is for values that only the reader knows. It sets those keys that the words name.
func choose(settings string) edit {
	return func(b *broker, words string) {
		for setting := range strings.FieldsSeq(settings) {
			if key, _, _ := strings.Cut(setting, "="); strings.Contains(words, " "+key) {
				b.set(setting)
			}
		}
	}
}

func addListener(b *broker, words string) {
	for _, key := range []string{"listeners", "advertised.listeners"} {
		if b.settings[key] != "" && strings.Contains(words, " "+key) {
			b.settings[key] += ",CLIENTS://" + b.second
		}
	}
	if m := regexp.MustCompile(`(\S+) must have ([\w:,]+)`).FindStringSubmatch(words); m != nil {
		b.settings[m[1]] = m[2]
	}
}

func (c *cluster) renumber(b *broker, words string) {
	asPrinted(b, words)
	id := b.settings["broker.id"]
	for _, dir := range b.logDirs() {
		path := filepath.Join(dir, "meta.properties")
		text, err := os.ReadFile(path)
		c.must(err)
		c.must(os.WriteFile(path, regexp.MustCompile(`broker\.id=\d+`).ReplaceAll(text, []byte("broker.id="+id)), 0o600))
	}
}
