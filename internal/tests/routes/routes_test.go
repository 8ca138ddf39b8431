package routes

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// A change is one thing that a user wants, as each route spells it. A route without a spelling cannot make it.
type change struct {
	command string // for both ways to connect, and for --dry-run=rehearse
	plan    string // its standard input
	action  string // a form of the dashboard's Actions, such as grow-topic?topic=t&partitions=3
	znode   string // the path to write with zk or the dashboard's editor
	data    string // TOPIC_ID stands for the id that the znode has
	remove  bool   // the znode is deleted instead
}

// A route tries a change. It returns what the user sees, and the verdict.
type route func(*cluster, change) (string, verdict)

type verdict string

const (
	accepted  verdict = "accepted"
	refused   verdict = "refused"
	noSuchWay verdict = "not offered"
)

const (
	brokers   = "brokers"
	zooKeeper = "zookeeper"
	zk        = "zk"
	editor    = "editor"
	actions   = "actions"
	rehearsal = "rehearsal"
)

var routes = map[string]route{
	brokers: func(c *cluster, ch change) (string, verdict) {
		return c.judgeCommand(ch, "--yes --bootstrap-server "+c.brokers)
	},
	zooKeeper: func(c *cluster, ch change) (string, verdict) {
		return c.judgeCommand(ch, "--yes --zookeeper "+c.zooKeeper)
	},
	rehearsal: func(c *cluster, ch change) (string, verdict) {
		out, got := c.judgeCommand(ch, "--dry-run=rehearse --zookeeper "+c.zooKeeper)
		if got == refused && strings.Contains(out, `"rehearse"`) { // the command's --dry-run is only true or false
			return out, noSuchWay
		}
		return out, got
	},
	zk: func(c *cluster, ch change) (string, verdict) {
		if ch.remove {
			return c.judge("zk delete "+ch.znode+" --yes --zookeeper "+c.zooKeeper, "")
		}
		op := "create"
		if _, exists := c.version(ch.znode); exists {
			op = "set"
		}
		return c.judge(fmt.Sprintf("zk %s %s %s --yes --zookeeper %s", op, ch.znode, c.payload(ch), c.zooKeeper), "")
	},
	editor: func(c *cluster, ch change) (string, verdict) {
		if ch.remove {
			return c.judgeForm("delete-znode", url.Values{"path": {ch.znode}})
		}
		form := url.Values{"path": {ch.znode}, "data": {c.payload(ch)}}
		if version, exists := c.version(ch.znode); exists {
			form.Set("version", fmt.Sprint(version))
		}
		return c.judgeForm("write-znode", form)
	},
	actions: func(c *cluster, ch change) (string, verdict) {
		name, query, _ := strings.Cut(ch.action, "?")
		if name == "" {
			return "", noSuchWay
		}
		form, err := url.ParseQuery(query)
		c.must(err)
		return c.judgeForm(name, form)
	},
}

func (c *cluster) payload(ch change) string {
	if !strings.Contains(ch.data, "TOPIC_ID") {
		return ch.data
	}
	id := regexp.MustCompile(`"topic_id":"([^"]+)"`).FindStringSubmatch(c.get(ch.znode))[1]
	return strings.Replace(ch.data, "TOPIC_ID", id, 1)
}

func (c *cluster) judgeCommand(ch change, flags string) (string, verdict) {
	if ch.command == "" {
		return "", noSuchWay
	}
	return c.judge(ch.command+" "+flags, ch.plan)
}

// judge counts a failure and a usage error as refusals too. The row's pattern shows whether the reason is right.
func (c *cluster) judge(line, stdin string) (string, verdict) {
	out, code := c.try(line, stdin)
	switch code {
	case 0:
		return out, accepted
	case 1, 2, 4:
		return out, refused
	}
	c.Fatalf("%.200s: exit code %d\n%.2000s", line, code, out)
	return "", ""
}

func (c *cluster) judgeForm(action string, form url.Values) (string, verdict) {
	page, done := c.confirm(action, form)
	if _, content, found := strings.Cut(page, "<main"); found {
		page = content
	}
	if done {
		return page, accepted
	}
	return page, refused
}

func TestEveryRouteGivesTheSameVerdict(t *testing.T) {
	for _, row := range table {
		for name, try := range routes {
			t.Run(row.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := startCluster(t, row.freeBytes)
				row.setUp(c)
				before := c.requests(row.topic)
				out, got := try(c, row.harm)
				if excuse, excused := row.excuses[name]; excused {
					if got != excuse.verdict {
						t.Errorf("the harm is %s, so it is no longer true that %s:\n%.2000s", got, excuse.because, out)
					}
					return
				}
				if said := strings.Join(strings.Fields(out), " "); got != refused || !regexp.MustCompile(row.refusal).MatchString(said) {
					t.Fatalf("the harm is %s, want a refusal with %q:\n%.2000s", got, row.refusal, out)
				}
				if after := c.requests(row.topic); after != before {
					t.Fatalf("the refusal has changed\n%.1000s\ninto\n%.1000s", before, after)
				}
				if out, got := try(c, row.neighbor); got != accepted {
					t.Errorf("the harmless neighbor is %s:\n%.2000s", got, out)
				}
			})
		}
	}
}
