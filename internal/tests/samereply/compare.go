package samereply

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// Node is a broker or controller to send requests to.
type Node struct {
	Name, Addr string
}

// Compare sends every question to both nodes, at each version that right supports, and returns one
// entry per differing response. It fails if right does not answer.
func Compare(ctx context.Context, right, other Node, questions []Question) ([]string, error) {
	versions, err := offered(ctx, right.Addr)
	if err != nil {
		return nil, err
	}
	var diffs []string
	for _, q := range questions {
		req := q.Build()
		v, ok := versions[req.Key()]
		if !ok {
			return nil, fmt.Errorf("%s does not serve %s", right.Name, kmsg.NameForKey(req.Key()))
		}
		top := min(v.Max, req.MaxVersion())
		if q.To > 0 {
			top = min(top, q.To)
		}
		for version := max(q.From, v.Min); version <= top; version++ {
			want, err := settled(ctx, right.Addr, q.Build, version)
			if err != nil {
				return nil, fmt.Errorf("%s: %s v%d: %w", q.Name, right.Name, version, err)
			}
			got, err := settled(ctx, other.Addr, q.Build, version)
			if err != nil {
				got = err.Error()
			}
			if got != want {
				diffs = append(diffs, fmt.Sprintf("%s (%s v%d)\n  %s: %s\n  %s: %s", q.Name, kmsg.NameForKey(req.Key()), version, right.Name, want, other.Name, got))
			}
		}
	}
	return diffs, nil
}

// settled is like Ask, but waits while the answer is COORDINATOR_NOT_AVAILABLE: the first
// FindCoordinator creates a topic, and each node learns of it at another time.
func settled(ctx context.Context, addr string, build func() kmsg.Request, version int16) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		answer, err := Ask(ctx, addr, build(), version)
		if err != nil || !strings.Contains(answer, `"ErrorCode":15,`) {
			return answer, err
		}
		if ctxtime.Sleep(ctx, 20*time.Millisecond) != nil {
			return answer, fmt.Errorf("%w; the last answer was %s", ctx.Err(), answer)
		}
	}
}

func offered(ctx context.Context, addr string) (wire.Versions, error) {
	c, err := wire.Dial(ctx, addr, wire.DialOptions{ClientID: "anynode"})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.APIVersions(ctx)
}

// Ask returns the answer to one request as text that can be compared.
func Ask(ctx context.Context, addr string, req kmsg.Request, version int16) (string, error) {
	c, err := wire.Dial(ctx, addr, wire.DialOptions{ClientID: "anynode"})
	if err != nil {
		return "", err
	}
	defer c.Close()
	req.SetVersion(version)
	resp, err := c.Request(ctx, req)
	if err != nil {
		return "", err
	}
	return text(resp)
}

// text returns resp as JSON, without messages and with rows sorted.
func text(resp kmsg.Response) (string, error) {
	raw, err := json.Marshal(resp)
	if err != nil {
		return "", fmt.Errorf("show the answer: %w", err)
	}
	var all any
	if err := json.Unmarshal(raw, &all); err != nil {
		return "", fmt.Errorf("show the answer: %w", err)
	}
	raw, err = json.Marshal(normalize(all))
	return string(raw), err
}

func normalize(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for _, name := range []string{"ErrorMessage", "ThrottleMillis", "UnknownTags", "Version", "Documentation"} {
			delete(v, name)
		}
		for k, inner := range v {
			v[k] = normalize(inner)
		}
	case []any:
		rows := make([]string, len(v))
		for i := range v {
			v[i] = normalize(v[i])
			raw, _ := json.Marshal(v[i]) // it came from JSON
			rows[i] = string(raw)
		}
		if len(v) > 0 {
			if _, ok := v[0].(map[string]any); ok {
				slices.Sort(rows)
				for i := range rows {
					v[i] = json.RawMessage(rows[i])
				}
			}
		}
	}
	return v
}
