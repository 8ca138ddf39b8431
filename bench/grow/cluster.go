//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const timeout = 5 * time.Minute

// cluster is a dev process, with the folder in which it and the commands run.
type cluster struct {
	program    string
	dir        string
	server     *exec.Cmd
	stdin      io.Closer // closing it stops the server
	admin      string
	client     *kgo.Client
	topics     []string
	partitions int                 // of each topic
	words      map[string][]string // what $NAME stands for in a case
	spent      cost                // by the commands of the current step
}

func startCluster(o options, flags string, topics, partitions int) (_ *cluster, err error) {
	c := &cluster{program: o.program, partitions: partitions / topics}
	for i := range topics {
		c.topics = append(c.topics, fmt.Sprintf(o.names, i))
	}
	if c.dir, err = os.MkdirTemp("", "grow"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	c.server = exec.Command(o.program, strings.Fields("dev --fixture --brokers 4 --set zkc.unkind=false "+flags)...)
	var stderr bytes.Buffer
	c.server.Dir, c.server.Stderr = c.dir, &stderr
	if c.stdin, err = c.server.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := c.server.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.server.Start(); err != nil {
		return nil, err
	}
	var ready struct {
		Bootstrap        string `json:"bootstrap_servers"`
		Admin, ZooKeeper string
	}
	if err := json.NewDecoder(stdout).Decode(&ready); err != nil {
		err = c.server.Wait()
		return nil, fmt.Errorf("dev did not start: %w: %s", err, &stderr)
	}
	c.admin = ready.Admin
	c.words = map[string][]string{
		"zk":      {"--zookeeper", ready.ZooKeeper, "--timeout", timeout.String()},
		"brokers": {"--bootstrap-server", ready.Bootstrap, "--timeout", timeout.String()},
		"admin":   {"--admin", ready.Admin, "--timeout", timeout.String()},
		"program": {c.program},
		"topics":  c.topics,
		"topic":   c.topics[:1],
		"count":   {strconv.Itoa(c.partitions)},
		"twice":   {strconv.Itoa(2 * c.partitions)},
	}
	for _, topic := range c.topics {
		c.words["znodes"] = append(c.words["znodes"], "/brokers/topics/"+topic)
		for p := range c.partitions {
			c.words["partitions"] = append(c.words["partitions"], fmt.Sprintf("%s-%d", topic, p))
		}
	}
	c.client, err = kgo.NewClient(kgo.SeedBrokers(strings.Split(ready.Bootstrap, ",")...),
		kgo.RequestTimeoutOverhead(timeout), kgo.MetadataMinAge(10*time.Millisecond))
	return c, err
}

func (c *cluster) close() {
	if c.client != nil {
		c.client.Close()
	}
	if c.stdin != nil {
		c.stdin.Close()
		_ = c.server.Wait() // a server that failed has failed a case
	}
	os.RemoveAll(c.dir)
}

func (c *cluster) adminClient() *kadm.Client {
	client := kadm.NewClient(c.client)
	client.SetTimeoutMillis(int32(timeout.Milliseconds()))
	return client
}

// expand replaces each $NAME inside a word.
func (c *cluster) expand(word string) string {
	return os.Expand(word, func(name string) string { return strings.Join(c.words[name], ",") })
}

// command runs the program. A word that is only $NAME becomes a list of arguments, and a
// last word >FILE takes the output. With findings, exit code 1 is a result and not a failure.
func (c *cluster) command(line string, findings bool) error {
	line, output, redirected := strings.Cut(line, " >")
	cmd := exec.Command(c.program)
	for word := range strings.FieldsSeq(line) {
		if name, ok := strings.CutPrefix(word, "$"); ok && c.words[name] != nil {
			cmd.Args = append(cmd.Args, c.words[name]...)
		} else {
			cmd.Args = append(cmd.Args, c.expand(word))
		}
	}
	if !redirected {
		output = "stdout"
	}
	stdout, err := os.Create(filepath.Join(c.dir, output))
	if err != nil {
		return err
	}
	defer stdout.Close()
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, stdout, &stderr

	// Linux counts the parent's peak memory as the child's too.
	debug.FreeOSMemory()
	if err := resetPeakMemory(os.Getpid()); err != nil {
		return err
	}
	err = cmd.Run()
	state := cmd.ProcessState
	if state == nil {
		return err
	}
	c.spent[commandCPU] += milliseconds(state.UserTime() + state.SystemTime())
	c.spent[commandMemory] = max(c.spent[commandMemory], float64(state.SysUsage().(*syscall.Rusage).Maxrss)/1024)

	printed, _ := stdout.Seek(0, io.SeekCurrent)
	reported := findings && state.ExitCode() == 1 && printed > 0
	if err != nil && !reported {
		return fmt.Errorf("%w: %.500s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return nil
}

// awaitChildren waits until the controller has given a znode a number of children. A missing znode is waited for.
func (c *cluster) awaitChildren(path string, count int) (err error) {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		if _, err := awaitIdle(c.server.Process.Pid); err != nil {
			return err
		}
		var out []byte
		out, err = exec.Command(c.program, slices.Concat([]string{"zk", "ls", path}, c.words["zk"])...).Output()
		if err == nil && len(bytes.Fields(out)) == count {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s does not have %d children after %v", path, count, timeout), err)
}
