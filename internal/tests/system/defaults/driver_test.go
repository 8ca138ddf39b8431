package defaults

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A driver is the process that runs one library's clients.
type driver struct {
	process *testenv.Process
	input   io.Writer

	mu      sync.Mutex
	clients map[string]*client
}

func startDriver(t *testing.T, library string) *driver {
	argv := testenv.ClientProgram(t, library+"-defaults")
	cmd := exec.Command(argv[0], argv[1:]...)
	input, err := cmd.StdinPipe()
	check(t, err)
	output, err := cmd.StdoutPipe()
	check(t, err)
	d := &driver{process: testenv.Start(t, library, cmd), input: input, clients: map[string]*client{}}
	d.process.AwaitMatch(`(?m)^(ready)$`)
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			d.receive(lines.Text())
		}
	}()
	return d
}

func (d *driver) receive(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	name, answer, _ := strings.Cut(line, " ")
	c := d.clients[name]
	if c == nil { // the library's own output
		return
	}
	if value, ok := strings.CutPrefix(answer, "read "); ok {
		c.values = append(c.values, value)
	} else {
		c.answers <- answer
	}
}

// A client is a producer or a consumer in a driver.
type client struct {
	driver  *driver
	name    string
	answers chan string
	values  []string // that it has read; guarded by the driver's mutex
	close   func()   // the end of the test calls it too
}

// start carries out the command that makes a client.
func (d *driver) start(t *testing.T, command ...string) *client {
	t.Helper()
	d.mu.Lock()
	// A failed test may leave one answer unread before it closes the client.
	c := &client{driver: d, name: fmt.Sprint(command[0], len(d.clients)), answers: make(chan string, 2)}
	d.clients[c.name] = c
	d.mu.Unlock()
	check(t, c.do(command...))
	c.close = sync.OnceFunc(func() {
		if err := c.do("close"); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(c.close)
	return c
}

func (d *driver) producer(f *fixture, settings ...string) *client {
	return d.start(f.t, append([]string{"producer", f.Servers}, settings...)...)
}

func (d *driver) consumer(f *fixture, group, topic string, settings ...string) *client {
	return d.start(f.t, append([]string{"consumer", f.Servers, group, topic}, settings...)...)
}

func (c *client) do(command ...string) error { return c.begin(command...)() }

// begin sends a command, and returns a function that waits for its answer.
func (c *client) begin(command ...string) (result func() error) {
	line := c.name + " " + strings.Join(command, " ")
	_, err := fmt.Fprintln(c.driver.input, line)
	return func() error {
		if err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
		select {
		case answer := <-c.answers:
			if answer != "ok" {
				return fmt.Errorf("%s: %s", line, answer)
			}
			return nil
		case <-c.driver.process.Exited:
			return fmt.Errorf("%s: the driver has ended", line)
		case <-time.After(testenv.Patience):
			return fmt.Errorf("%s: no answer within %v", line, testenv.Patience)
		}
	}
}

// read returns the values that a consumer has read so far.
func (c *client) read() []string {
	c.driver.mu.Lock()
	defer c.driver.mu.Unlock()
	return slices.Clone(c.values)
}
