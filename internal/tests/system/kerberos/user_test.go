package kerberos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const jaasFlag = "-Djava.security.auth.login.config="

// The program's exit codes.
const (
	failed      = 1
	usage       = 2
	unreachable = 3
	refused     = 4
	partlyDone  = 5
)

// user runs the program with one environment. A later variable or Java flag replaces an earlier one.
type user struct {
	*testing.T
	javaFlags string
	env       []string
}

func (s *site) anonymous(t *testing.T) user {
	return user{T: t, env: []string{"KRB5_CONFIG=" + s.Conf, "KRB5CCNAME=FILE:" + filepath.Join(t.TempDir(), "no-cache")}}
}

// withOptions returns a user whose JAAS file has these options for ZooKeeper and for brokers.
func (s *site) withOptions(t *testing.T, options string) user {
	return s.anonymous(t).withFlag(jaasFlag + jaasFile(t, options, "Client", "KafkaClient", "KafkaServer"))
}

func (s *site) withKeytab(t *testing.T, principal string) user {
	return s.withOptions(t, s.keytabOptions(principal))
}

func (s *site) withCache(t *testing.T, cache string) user {
	return s.withOptions(t, "useTicketCache=true").withEnv("KRB5CCNAME=FILE:" + cache)
}

// kinit returns a new ticket cache, with tickets for the given services.
func (s *site) kinit(principal string, services ...string) string {
	cache := s.Kinit(principal, s.keytabs[principal])
	for _, service := range services {
		s.Fetch(cache, service)
	}
	return cache
}

func (u user) withFlag(flag string) user {
	u.javaFlags += " " + flag
	return u
}

func (u user) withEnv(variable string) user {
	u.env = append(slices.Clip(u.env), variable)
	return u
}

// shell returns a script in which zkcontroller is the program under test.
func (u user) shell(script string) *exec.Cmd {
	dir := u.TempDir()
	check(u.T, os.Symlink(program.Path, filepath.Join(dir, "zkcontroller")))
	ctx, cancel := context.WithTimeout(context.Background(), 3*testenv.Patience)
	u.Cleanup(cancel)
	cmd := testenv.Command(ctx, "/bin/sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append([]string{"PATH=" + dir + ":" + os.Getenv("PATH"), "KAFKA_OPTS=" + u.javaFlags}, u.env...)
	return cmd
}

func (u user) command(words string) *exec.Cmd { return u.shell("exec zkcontroller " + words) }

// run runs the program, which must end with the exit code and print all texts.
func (u user) run(words string, exit int, texts ...string) string {
	u.Helper()
	return expect(u.T, u.command(words), exit, texts...)
}

func expect(t *testing.T, cmd *exec.Cmd, exit int, texts ...string) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != exit || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(string(out), s) }) {
		t.Errorf("%s: %v, want exit code %d and %q:\n%s", cmd, err, exit, texts, out)
	}
	return string(out)
}

// await runs the program until it succeeds with output that matches a pattern.
func (u user) await(words, pattern string) {
	u.Helper()
	check(u.T, testenv.Poll(testenv.Patience, func() error {
		out, err := u.command(words).CombinedOutput()
		if err != nil || !regexp.MustCompile(pattern).Match(out) {
			return fmt.Errorf("%s: %v, want %q:\n%s", words, err, pattern, out)
		}
		return nil
	}))
}

// reassign moves partition 0 of a topic and waits for the end. via is on ZooKeeper or on a broker.
func (u user) reassign(via, topic, replicas string) {
	u.Helper()
	plan := write(u.T, filepath.Join(u.TempDir(), "plan.json"),
		fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%s]}]}`, topic, replicas))
	u.run("reassign execute "+plan+" --yes --wait --timeout 3m"+via, 0)
}

func onZooKeeper(address string) string { return " --zookeeper " + address }

// onBroker returns the flags for a broker. settings are further client properties.
func onBroker(t *testing.T, address, settings string) string {
	return " --bootstrap-server " + address + " --command-config " + testenv.PropertiesFile(t, "security.protocol=SASL_PLAINTEXT "+settings)
}

// printed returns the only block of commands in the section on Kerberos of docs/security.md that contains text.
func printed(t *testing.T, text string) string {
	t.Helper()
	_, section, _ := strings.Cut(read(t, filepath.Join(testenv.Root(), "docs/security.md")), "\n## Kerberos\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := slices.DeleteFunc(regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(section, -1),
		func(block []string) bool { return !strings.Contains(block[1], text) })
	if len(blocks) != 1 {
		t.Fatalf("%d blocks contain %q", len(blocks), text)
	}
	return blocks[0][1]
}
