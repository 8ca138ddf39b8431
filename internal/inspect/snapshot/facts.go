package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type subjectKind int

const (
	controllerKind subjectKind = iota
	brokerKind
	topicKind
	znodeKind
)

// subject is what a difference is about.
type subject struct {
	kind   subjectKind
	name   string // a topic or path
	number int32  // a broker or partition, or wholeTopic
}

const wholeTopic = -1

func (s subject) String() string {
	switch {
	case s.kind == controllerKind:
		return "controller"
	case s.kind == brokerKind:
		return humanize.Broker(s.number)
	case s.kind == znodeKind:
		return s.name
	case s.number == wholeTopic:
		return "topic " + s.name
	}
	return kafka.TopicPartition{Topic: s.name, Partition: s.number}.String()
}

// fact names one value that a znode holds.
type fact struct {
	about  subject
	field  string
	detail bool // compared only on request
}

// existence is the field that every subject has while it exists.
const existence = "exists"

// leadingFields are listed first, in this order.
var leadingFields = []string{existence, "replicas", "adding", "removing", "leader", "ISR"}

func (f fact) compare(g fact) int {
	rank := func(f fact) uint { return uint(slices.Index(leadingFields, f.field)) } // -1 sorts last
	return cmp.Or(cmp.Compare(f.about.kind, g.about.kind), cmp.Compare(f.about.name, g.about.name), cmp.Compare(f.about.number, g.about.number),
		cmp.Compare(rank(f), rank(g)), cmp.Compare(f.field, g.field))
}

// detailKeys are the JSON keys that change without a change of meaning.
var detailKeys = []string{"version", "timestamp", "controller_epoch", "leader_epoch"}

var fieldOfKey = map[string]string{"isr": "ISR", "brokerid": "broker"}

type facts map[fact]string

// factsOf returns what a znode means. A payload that is not understood is
// compared as it is, so no change goes unnoticed.
func factsOf(z zkmeta.Znode) facts {
	f := facts{}
	dir, name := path.Dir(z.Path), path.Base(z.Path)
	topic := subject{topicKind, name, wholeTopic}
	id, isID := zkpaths.ParseBrokerID(name)
	broker := subject{kind: brokerKind, number: int32(id)}
	tp, isState := zkpaths.ParsePartitionStatePath(z.Path)
	switch {
	case isState:
		f.addPayload(subject{topicKind, tp.Topic, tp.Partition}, z.Data)
	case dir == zkpaths.BrokerTopics:
		f.addTopic(topic, z.Data)
	case dir == zkpaths.DeleteTopics:
		f.add(topic, "deletion", "requested")
	case dir == zkpaths.ConfigTopics:
		f.addConfig(topic, z)
	case dir == zkpaths.ConfigBrokers && isID:
		f.addConfig(broker, z)
	case dir == zkpaths.BrokerIDs && isID:
		f.add(broker, existence, "")
		f.addPayload(broker, z.Data)
	case z.Path == zkpaths.Controller:
		f.add(subject{}, existence, "")
		f.addPayload(subject{}, z.Data)
	case z.Path == zkpaths.ControllerEpoch:
		f.add(subject{}, "epoch", payloadText(z.Data))
	case dir == zkpaths.ConfigChanges, dir == zkpaths.ISRNotifications, dir == zkpaths.LogDirNotifications:
		// A notification repeats what other znodes say.
	default:
		node := subject{kind: znodeKind, name: z.Path}
		f.add(node, existence, "")
		if len(z.Data) > 0 {
			f.addPayload(node, z.Data)
		}
	}
	return f
}

func (f facts) add(about subject, field, value string) { f[fact{about: about, field: field}] = value }

func (f facts) addPayload(about subject, data []byte) {
	var object map[string]json.RawMessage
	if json.Unmarshal(jsonerr.TrimMark(data), &object) != nil || len(object) == 0 || object[existence] != nil {
		f.add(about, "data", payloadText(data))
		return
	}
	for key, value := range object {
		f[fact{about, cmp.Or(fieldOfKey[key], key), slices.Contains(detailKeys, key)}] = valueText(value)
	}
}

func (f facts) addTopic(about subject, data []byte) {
	t, err := zkpaths.DecodeTopic(about.name, data)
	if err != nil {
		f.add(about, existence, "")
		f.add(about, "data", payloadText(data))
		return
	}
	f.add(about, existence, humanize.Counted(len(t.Partitions), "partition"))
	if t.ID != (kafka.TopicID{}) {
		f.add(about, "id", t.ID.String())
	}
	for _, p := range t.Partitions {
		about.number = p.Partition
		f.add(about, existence, "")
		for field, ids := range map[string][]kafka.BrokerID{"replicas": p.Replicas, "adding": p.Adding, "removing": p.Removing} {
			if len(ids) > 0 {
				list, _ := json.Marshal(ids) // numbers cannot fail
				f.add(about, field, valueText(list))
			}
		}
	}
}

func (f facts) addConfig(about subject, z zkmeta.Znode) {
	config, err := zkpaths.DecodeConfig(z.Path, z.Data)
	if err != nil {
		f.add(about, "config", payloadText(z.Data))
	}
	isSecret := zkmeta.SecretKey
	if within(z.Path, zkpaths.ConfigBrokers) {
		isSecret = zkmeta.SecretBrokerKey
	}
	for key, value := range config {
		if isSecret(key) {
			value = "(left out)"
		}
		f.add(about, "config "+key, value)
	}
}

func (f facts) addStat(z zkmeta.Znode) {
	about, s := subject{kind: znodeKind, name: z.Path}, z.Stat
	maps.Copy(f, facts{
		{about, "znode version", true}: strconv.Itoa(int(s.Version)),
		{about, "czxid", true}:         Hex(s.Czxid).String(),
		{about, "mzxid", true}:         Hex(s.Mzxid).String(),
		{about, "owner", true}:         Hex(s.EphemeralOwner).String(),
		{about, "mtime", true}:         time.UnixMilli(s.Mtime).UTC().Format(time.RFC3339Nano),
	})
}

// valueText returns valid JSON with sorted keys and no spaces, and a list of
// numbers without its brackets.
func valueText(raw []byte) string {
	var value any
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return string(raw)
	}
	text, _ := json.Marshal(value) // it was just decoded
	if list, _ := value.([]any); len(list) > 0 && len(bytes.Trim(text[1:len(text)-1], "0123456789,-")) == 0 {
		return strings.Trim(string(text), "[]")
	}
	return string(text)
}

func payloadText(data []byte) string {
	switch {
	case data == nil:
		return "(null)"
	case !utf8.Valid(data):
		return strconv.Quote(string(data))
	}
	return string(data)
}
