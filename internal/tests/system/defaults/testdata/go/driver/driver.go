// Package driver reads and answers the commands of the suite's doc.go, for the three Go libraries.
package driver

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

// CallbackTime is how long an assignment callback takes.
const CallbackTime = 400 * time.Millisecond

// A Producer writes one record at a time.
type Producer interface {
	Write(topic, value string) error
	Close() error
}

// A Subscription says what a consumer reads.
type Subscription struct {
	Servers      []string
	Group, Topic string
	Settings     []string
	Read         func(value []byte) // to be called for each record
}

// A Library makes clients.
type Library struct {
	NewProducer func(servers []string) (Producer, error)
	// Consume runs a consumer until ctx ends, and closes it.
	Consume func(ctx context.Context, s Subscription) error

	clients sync.Map // a Producer or a consumer, by name
}

// Serve answers commands until standard input ends.
func (l *Library) Serve() {
	fmt.Fprintln(os.Stderr, "ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() {
			if err := l.run(words[0], words[1], words[2:]); err != nil {
				fmt.Printf("%s failed %q\n", words[0], err)
			} else {
				fmt.Println(words[0], "ok")
			}
		}()
	}
}

func (l *Library) run(name, command string, args []string) error {
	client, _ := l.clients.Load(name)
	switch command {
	case "producer":
		producer, err := l.NewProducer(strings.Split(args[0], ","))
		l.clients.Store(name, producer)
		return err
	case "write":
		for _, value := range args[1:] {
			if err := client.(Producer).Write(args[0], value); err != nil {
				return err
			}
		}
		return nil
	case "consumer":
		l.clients.Store(name, l.startConsumer(name, args))
		return nil
	case "close":
		l.clients.Delete(name)
		return client.(interface{ Close() error }).Close()
	}
	return fmt.Errorf("unknown command %q", command)
}

type consumer struct {
	stop  context.CancelFunc
	ended chan error
}

func (l *Library) startConsumer(name string, args []string) consumer {
	ctx, stop := context.WithCancel(context.Background())
	c := consumer{stop, make(chan error, 1)}
	s := Subscription{Servers: strings.Split(args[0], ","), Group: args[1], Topic: args[2], Settings: args[3:],
		Read: func(value []byte) { fmt.Println(name, "read", string(value)) }}
	go func() { c.ended <- l.Consume(ctx, s) }()
	return c
}

func (c consumer) Close() error {
	c.stop()
	return <-c.ended
}
