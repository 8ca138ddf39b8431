package firstclusters

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A wrong address for clients leaves all replicas in sync, so only doctor can stop the script.
func rollOfWrongAddress(c *cluster) {
	c.clientWorks()
	restarted, output, err := c.roll("advertised.listeners=PLAINTEXT://{first},CLIENTS://{closed}")
	if err == nil || restarted != 1 || !strings.Contains(output, "address-unreachable") {
		c.Fatalf("the wrong address went to %d brokers, and the script ended with %v:\n%s", restarted, err, output)
	}
	c.follow(c.finds("warning address-unreachable broker 1"), "address is wrong", choose(advertised))
	if restarted, output, err := c.roll(""); err != nil || restarted != len(c.brokers) {
		c.Fatalf("a correct roll restarted %d brokers, and ended with %v:\n%s", restarted, err, output)
	}
}

// roll runs the manual's script for rolling restarts, and gives each broker the settings.
func (c *cluster) roll(settings string) (restarted int, output string, _ error) {
	page, err := os.ReadFile("../../../docs/tools.md")
	c.must(err)
	script := regexp.MustCompile("```sh\n([^`]*restart-broker[^`]*)```").FindStringSubmatch(string(page))[1]
	script = strings.Replace(script, " doctor ", " doctor --ignore disk-nearly-full ", 1) // the disk of this machine
	dir := c.TempDir()
	c.must(os.WriteFile(filepath.Join(dir, "restart-broker"), []byte("#!/bin/sh\necho \"restart $1\"\nread done\n"), 0o700))
	ctx, cancel := context.WithTimeout(c.Context(), 3*c.patience())
	defer cancel()
	shell := c.shell(ctx, "exec 2>&1\n"+script)
	shell.Dir = dir
	in, _ := shell.StdinPipe() // they fail only after Start
	out, _ := shell.StdoutPipe()
	c.must(shell.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		output += lines.Text() + "\n"
		var id kafka.BrokerID
		if _, err := fmt.Sscanf(lines.Text(), "restart %d", &id); err == nil {
			b := c.broker(id)
			b.stop()
			b.set(settings)
			c.start(b)
			restarted++
			fmt.Fprintln(in)
		}
	}
	return restarted, output, shell.Wait()
}
