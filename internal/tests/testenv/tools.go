package testenv

import (
	"bufio"
	"cmp"
	_ "embed"
	"encoding/base64"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

//go:embed testdata/Tools.java
var toolsSource string

const (
	toolTimeout = 3 * time.Minute
	toolsLog4j  = `log4j.rootLogger=WARN, stderr
log4j.appender.stderr=org.apache.log4j.ConsoleAppender
log4j.appender.stderr.target=System.err
log4j.appender.stderr.follow=true
log4j.appender.stderr.layout=org.apache.log4j.PatternLayout
log4j.appender.stderr.layout.ConversionPattern=[%d] %p %m (%c)%n
`
)

// Tools runs Kafka's commands, one at a time, in one JVM. Starting a JVM takes
// longer than most commands do.
type Tools struct {
	mu      sync.Mutex
	number  int // of the last command
	in      io.Writer
	answers chan string // one line each; closed when the JVM has ended
	stderr  tail
}

// StartTools starts the JVM for Kafka 3.9.1, which ends with the test.
func StartTools(t testing.TB) *Tools {
	t.Helper()
	return StartToolsOf(t, "3.9.1")
}

// StartToolsOf is StartTools for another release.
func StartToolsOf(t testing.TB, release string) *Tools {
	t.Helper()
	jars, program := KafkaJars(t, release), toolsSource
	if release == Kafka4 { // it has moved the class
		program = strings.Replace(program, "utils.Exit;", "utils.internals.Exit;", 1)
	}
	dir := t.TempDir()
	source, log4j := filepath.Join(dir, "Tools.java"), filepath.Join(dir, "log4j.properties")
	for path, text := range map[string]string{source: program, log4j: toolsLog4j} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	k := &Tools{answers: make(chan string, 1)}
	cmd := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j.configuration=file:"+log4j,
		"-cp", filepath.Join(jars, "*"), source)
	cmd.Stderr = &k.stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		k.in, err = cmd.StdinPipe()
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatalf("start the tools: %v", err)
	}
	go k.read(out)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		for range k.answers {
		}
		_ = cmd.Wait() // it was killed
	})
	t.Log("real: tools of Kafka " + release)
	return k
}

func (k *Tools) read(out io.Reader) {
	defer close(k.answers)
	for r := bufio.NewReader(out); ; {
		line, err := r.ReadString('\n')
		if err != nil {
			return
		}
		k.answers <- strings.TrimSuffix(line, "\n")
	}
}

// Run calls the main method of class. It returns standard output and error together,
// and whether the exit code was 0.
func (k *Tools) Run(t testing.TB, stdin, class string, args ...string) (output string, ok bool) {
	t.Helper()
	r := k.Call(t, stdin, class, args...)
	return r.Output, r.Code == 0
}

// ToolResult is how a command has ended.
type ToolResult struct {
	Code   int
	Stdout string
	Output string // standard output and error together
}

// Call is like Run, for a test that needs the exit code or standard output alone.
func (k *Tools) Call(t testing.TB, stdin, class string, args ...string) ToolResult {
	t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.number++
	number, command := strconv.Itoa(k.number), class+" "+strings.Join(args, " ")
	line := number
	for _, word := range append([]string{class, stdin}, args...) {
		line += " " + cmp.Or(base64.StdEncoding.EncodeToString([]byte(word)), "-")
	}
	begin, timeout := time.Now(), time.After(toolTimeout)
	if _, err := io.WriteString(k.in, line+"\n"); err != nil {
		t.Fatalf("%s: the tools have ended: %v\n%s", command, err, &k.stderr)
	}
	for {
		select {
		case answer, open := <-k.answers:
			words := strings.Split(answer, " ")
			if open && words[0] != number { // of a command that timed out
				continue
			}
			if len(words) != 4 {
				t.Fatalf("%s: no answer: %q\n%s", command, answer, &k.stderr)
			}
			code, codeErr := strconv.Atoi(words[1])
			output, outputErr := base64.StdEncoding.DecodeString(words[2])
			stdout, stdoutErr := base64.StdEncoding.DecodeString(words[3])
			if err := cmp.Or(codeErr, outputErr, stdoutErr); err != nil {
				t.Fatal(err)
			}
			t.Logf("%5d ms, exit code %s: %s", time.Since(begin).Milliseconds(), words[1], command)
			return ToolResult{Code: code, Stdout: string(stdout), Output: string(output)}
		case <-timeout:
			t.Fatalf("%s: not within %v", command, toolTimeout)
		}
	}
}
