package securedclients

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const patience = time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type process struct{ *testenv.Process }

func start(t *testing.T, cmd *exec.Cmd) *process { return &process{testenv.Start(t, cmd.Path, cmd)} }

// await calls try until it succeeds, the process exits or patience runs out.
func (p *process) await(try func() error) error {
	for deadline := time.Now().Add(patience); ; {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		select {
		case <-p.Exited:
			return fmt.Errorf("the process has exited: %w", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (p *process) logged(text string) error {
	if !strings.Contains(p.Output(), text) {
		return fmt.Errorf("the log lacks %q", text)
	}
	return nil
}

// A driver runs one operation on a new client and returns "ok VALUES" or "error CODE: TEXT".
// See franz_test.go for the operations.
type driver func(l login, limit time.Duration, words []string) string

// startDriver starts a program of testdata. It reads one JSON request a line, runs them
// concurrently, and answers each with a line of the request's id and the outcome.
func startDriver(t *testing.T, config func(login) map[string]string, name string, args ...string) driver {
	cmd := testenv.Command(t.Context(), name, args...)
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	p := start(t, cmd)
	var pending sync.Map
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			id, outcome, _ := strings.Cut(lines.Text(), " ")
			if answer, ok := pending.LoadAndDelete(id); ok {
				answer.(chan string) <- strings.TrimSpace(outcome)
			}
		}
	}()
	var mu sync.Mutex
	var id int
	return func(l login, limit time.Duration, words []string) string {
		answer := make(chan string, 1)
		mu.Lock()
		id++
		pending.Store(fmt.Sprint(id), answer)
		err := json.NewEncoder(in).Encode(map[string]any{"id": id, "config": config(l), "millis": limit.Milliseconds(), "words": words})
		mu.Unlock()
		if err != nil {
			return name + ": " + err.Error()
		}
		select {
		case outcome := <-answer:
			return outcome
		case <-p.Exited:
			return name + " has exited"
		case <-time.After(3 * patience): // includes the start of the JVM
			return name + " does not answer"
		}
	}
}

func startJava(t *testing.T) driver {
	jars := testenv.KafkaJars(t, "3.9.1")
	t.Log("real: client java")
	java := startDriver(t, login.java, "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars+"/*", "testdata/Cases.java")
	check(t, compare(java(login{}, patience, []string{"ready"}), "ok"))
	return java
}

func startLibrdkafka(t *testing.T) driver {
	python := testenv.ClientProgram(t, "confluent")[0]
	t.Log("real: client confluent")
	return startDriver(t, login.librdkafka, python, "-X", "faulthandler", "testdata/cases.py")
}
