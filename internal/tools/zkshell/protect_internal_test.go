package zkshell

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestGrowingAnInternalTopic(t *testing.T) {
	const refusal = "in the wrong ones; --force"
	assign := func(partitions string) Request {
		return set(zkpaths.TopicPath(kafka.OffsetsTopic), `{"version":1,"partitions":{`+partitions+`}}`)
	}
	two, three := assign(`"0":[11],"1":[12]`), assign(`"0":[11],"1":[12],"2":[13]`)
	g := treetest.Healthy()
	g.Topic(kafka.OffsetsTopic, treetest.IDs{11}, treetest.IDs{12})
	s := serve(t, g.Tree)
	write(t, s, three, refusal)
	for _, damage := range []Request{assign(`"0":[11]`), set(two.Path, "{")} {
		write(t, s, forced(damage), "")
		write(t, s, three, refusal)
		write(t, s, two, "")
	}
	write(t, s, forced(assign(`"0":[11],"1":[12],"3":[13]`)), "")
	write(t, s, assign(`"0":[11],"1":[12],"2":[13],"3":[13]`), "")
}

func TestRetentionOfAnInternalTopic(t *testing.T) {
	const refusal, missing, damaged = "retention deletes", "missing", "{"
	const compact, deleting = `"cleanup.policy":"compact"`, `"cleanup.policy":"delete"`
	at := zkpaths.TopicConfigPath(kafka.TransactionTopic)
	payload := func(settings string) string { return `{"version":1,"config":{` + settings + `}}` }
	s := serve(t, treetest.Healthy().Tree)
	for _, row := range []struct{ before, after, want string }{
		{compact, "", refusal},
		{compact, deleting, refusal},
		{compact, `"cleanup.policy":"compact, delete"`, refusal},
		{compact, compact + `,"retention.ms":"1"`, ""},
		{deleting, compact, ""},
		{`"cleanup.policy":"compacted"`, `"cleanup.policy":""`, ""}, // doctor's repair
		{`"cleanup.policy":""`, "", refusal},
		{deleting, deleting + `,"segment.ms":"9000"`, ""},
		{deleting, deleting + `,"retention.ms":"-1"`, ""},
		{deleting, deleting + `,"retention.bytes":"9000"`, refusal},
		{deleting + `,"retention.ms":"-1"`, deleting, refusal},
		{"", deleting, refusal},
		{"", `"segment.ms":"9000"`, ""},
		{missing, "", refusal},
		{missing, compact, ""},
		{damaged, "", refusal},
		{damaged, compact, ""},
	} {
		t.Run(row.before+" to "+row.after, func(t *testing.T) {
			change := set(at, payload(row.after))
			switch row.before {
			case missing:
				change.Op = zkpaths.Create
			case damaged:
				write(t, s, forced(create(at, damaged)), "")
			default:
				write(t, s, forced(create(at, payload(row.before))), "")
			}
			write(t, s, change, row.want)
			if row.before != missing || row.want == "" {
				write(t, s, forced(remove(at)), "")
			}
		})
	}
}

func TestCreatingAnInternalTopic(t *testing.T) {
	const refusal = "retention deletes"
	at, config := zkpaths.TopicPath(kafka.OffsetsTopic), zkpaths.TopicConfigPath(kafka.OffsetsTopic)
	topic := create(at, `{"version":1,"partitions":{"0":[11]}}`)
	s := serve(t, treetest.Healthy().Tree)
	write(t, s, topic, refusal)

	// doctor restores a vanished topic from a znode without partitions. That is no way around the check.
	write(t, s, create(at, `{"version":1,"partitions":{}}`), "")
	write(t, s, set(at, string(topic.Data)), "internal topics")
	write(t, s, forced(remove(at)), "")

	write(t, s, forced(create(config, "{")), "")
	write(t, s, topic, refusal)
	write(t, s, forced(set(config, `{"version":1,"config":{}}`)), "")
	write(t, s, topic, refusal)
	write(t, s, set(config, `{"version":1,"config":{"cleanup.policy":"compact"}}`), "")
	write(t, s, topic, "")
}
