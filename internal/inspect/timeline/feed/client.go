package feed

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Client reads the events of an admin port.
type Client struct {
	Address   string            // HOST:PORT
	Scope     timeline.Scope    // whose changes are wanted
	Timeout   time.Duration     // for each page; 0 means none
	Transport http.RoundTripper // nil means plain HTTP
	at        position
}

type page struct {
	Events []timeline.Event `json:"events"`
	position
}

// Read passes on the events that the process has added since the last call.
func (c *Client) Read(ctx context.Context, to timeline.Sink) error {
	var end, dropped uint64
	for {
		p, err := c.get(ctx)
		if err != nil {
			return fmt.Errorf("read the events of --admin %s: %w; give the admin address of a running dev, run or broker", c.Address, err)
		}
		if c.at.Next > 0 && !p.Started.Equal(c.at.Started) {
			to.Warn("the process at " + c.Address + " has restarted")
			c.at, end = position{}, 0
			continue
		}
		for _, e := range p.Events {
			if to.Add(e); e.Omitted > 0 {
				to.Warn(fmt.Sprintf("event %d was too large to keep, and lacks %s", e.Seq, humanize.Counted(e.Omitted, "change")))
			}
		}
		advanced := p.Next > c.at.Next
		c.at, end, dropped = p.position, cmp.Or(end, p.Last), dropped+p.Dropped
		if !advanced || p.Next >= end {
			break
		}
	}
	if dropped > 0 {
		to.Warn(fmt.Sprintf("%s has dropped %s; --event-log keeps all of them in a file", c.Address, humanize.Counted(int(dropped), "older event")))
	}
	return nil
}

func (c *Client) get(ctx context.Context) (p page, err error) {
	values := url.Values{"after": {strconv.FormatUint(c.at.Next, 10)}}
	if s := c.Scope; s.Partition != nil {
		values.Set("partition", kafka.TopicPartition{Topic: s.Topic, Partition: *s.Partition}.String())
	} else if s.Topic != "" {
		values.Set("topic", s.Topic)
	}
	target := url.URL{Scheme: "http", Host: c.Address, Path: Path, RawQuery: values.Encode()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return p, err
	}
	client := http.Client{Transport: c.Transport, Timeout: c.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		return p, errors.Unwrap(err) // without the URL, which the user never typed
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, 100))
		return p, fmt.Errorf("HTTP status %d %q", resp.StatusCode, bytes.TrimSpace(reason))
	}
	if err = json.NewDecoder(resp.Body).Decode(&p); err == nil && p.Started.IsZero() {
		err = errors.New("the answer is not a list of events")
	}
	return p, err
}
