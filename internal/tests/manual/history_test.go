package manual

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestPrintedFiltersTellWhoLedAPartition(t *testing.T) {
	testenv.DependOnProgram()
	block := codeBlock.FindStringSubmatch(Section(t, "docs/running.md", "Who led a partition"))
	grep, jq, _ := strings.Cut(strings.TrimSpace(block[2]), "\n")
	for format, filter := range map[string]string{"text": grep, "json": jq} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			tool, _, _ := strings.Cut(filter, " ")
			if _, err := exec.LookPath(tool); err != nil {
				t.Skipf("needs %s", tool)
			}
			log := logOfTwoKills(t, format)
			history := filtered(t, filter, log)
			withoutSyntax := strings.NewReplacer(`"`, "", ":", "=").Replace(history)
			for _, want := range []string{
				`cause=new.*\bleader=2\b`,
				`cause=offline.*\bleader=3\b.*previous_leader=2\b`,
				`cause=replica-offline.*\bleader=-1\b.*previous_leader=3\b`,
				`state change failed`, // this line has the fields topic and partition
			} {
				if !regexp.MustCompile(want).MatchString(withoutSyntax) {
					t.Errorf("no line matches %s:\n%s", want, history)
				}
			}
			for name, rename := range map[string]*strings.Replacer{
				"orders-10":   strings.NewReplacer("orders-1", "orders-10", "partition=1", "partition=10", `"partition":1`, `"partition":10`),
				"my-orders-1": strings.NewReplacer("orders", "my-orders"),
				"orders-1-1":  strings.NewReplacer("orders", "orders-1"),
			} {
				if got := filtered(t, filter, rename.Replace(log)); got != "" {
					t.Errorf("it prints the lines of %s:\n%s", name, got)
				}
			}
			if !strings.Contains(log, "NewPartition -> OnlinePartition") {
				t.Errorf("the log has no plain arrow:\n%s", log)
			}
		})
	}
}

// logOfTwoKills returns the log of a dev in which both replicas of orders-1 die, the leader first.
func logOfTwoKills(t *testing.T, format string) string {
	const script = `"$0" topics create orders --replica-assignment 1:2,2:3 && "$0" fault kill 2 && "$0" fault kill 3`
	cmd := testenv.Command(t.Context(), program, "dev", "--log-level", "info", "--log-format", format, "--", "/bin/sh", "-c", script, program)
	cmd.Dir = t.TempDir()
	log, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	return string(log)
}

func filtered(t *testing.T, filter, log string) string {
	cmd := testenv.Command(t.Context(), "/bin/sh", "-c", filter)
	cmd.Stdin, cmd.Stderr = strings.NewReader(log), os.Stderr
	out, _ := cmd.Output() // grep fails if no line matches
	return string(out)
}
