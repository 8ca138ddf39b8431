package badinput

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var typoSeeds = flag.Uint64("typo-seeds", 500, "how many seeds TestTypos runs; TEST_SEED gives fresh ones")

// TestTypos makes one typo in a valid write to a watched path. The controller must do what was typed, or the
// timeline must give a reason. The correction must then work, or the timeline must say why not, and then its remedy
// must work.
func TestTypos(t *testing.T) {
	t.Parallel()
	ends := map[string]int{}
	for seed := range sampling.Seeds(*typoSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { ends[playTypo(t, int64(seed))]++ })
	}
	t.Log(ends)
}

// playTypo returns how the run has ended, for the tally.
func playTypo(t *testing.T, seed int64) string {
	rng := rand.New(rand.NewSource(seed))
	u := newUser(t, seed, controller.Options{Version: versions[rng.Intn(len(versions))], DeleteTopics: true})
	r := requests[rng.Intn(len(requests))]
	meant := r.valid(rng)
	typed, kind := mistype(rng, meant, r.named)
	if typed.path != meant.path && u.exists(typed.path) {
		return "ZooKeeper refuses"
	}

	notes := len(u.w.Notes)
	u.write(typed.path, typed.data)
	isProbe := typed.data == string(zkpaths.EncodeISRNotification(nil)) && strings.HasPrefix(typed.path, zkpaths.ISRNotifications)
	if isProbe {
		u.expectNeedless("the notification lists no partitions")
	}
	done, told := r.done(u, typed, notes), hasReason(u.answers()) || isProbe
	if !told && (!done || kind == "duplicate") {
		u.fail("no answer to a typo of the kind %q", kind)
	}
	if pending := r.pending != nil && r.pending(u, typed); pending && len(u.ring.Unresolved(math.MaxUint64)) == 0 {
		u.fail("something waits, but the timeline has nothing unresolved")
	}
	end := map[bool]string{true: "done", false: "reason"}[done]

	mustWork := r.untouched(u, typed, meant)
	notes = len(u.w.Notes)
	u.write(meant.path, meant.data)
	done, told = r.done(u, meant, notes), hasReason(u.answers())
	switch {
	case done:
		end += ", corrected"
	case mustWork:
		u.fail("the correction does not work, although no record is at risk")
	case !told:
		u.fail("no answer to the correction")
	default:
		end += ", remedied"
		r.remedy(u, typed, meant)
		if u.answers(); !r.done(u, meant, notes) {
			u.fail("the remedy does not work")
		}
	}
	if typed.path == meant.path && r.clean(u, meant) {
		u.expectUnresolved()
	}
	if bad := u.w.Violations(); bad != nil && kind != "duplicate" && kind != "id" { // these may list a broker twice, as Kafka allows
		u.fail("%v", bad)
	}
	return r.name + ": " + end
}

func hasReason(answers []problem.Problem) bool {
	return slices.ContainsFunc(answers, func(p problem.Problem) bool { return !p.Ended })
}

type write struct{ path, data string }

// request is a kind of write. Its functions read JSON on their own, not as the controller does.
type request struct {
	name  string
	named bool // the path's last element is the user's choice
	valid func(*rand.Rand) write
	// done reports whether the cluster is as the write says. notes is the length of World.Notes before it.
	done func(u *user, w write, notes int) bool
	// pending reports whether the write still awaits its effect. It may be nil.
	pending func(u *user, typed write) bool
	// untouched reports whether the typo has started nothing, so that its correction must work.
	untouched func(u *user, typed, meant write) bool
	// remedy does what the timeline advises if a correction is ignored.
	remedy func(u *user, typed, meant write)
	// clean reports whether nothing is left of the typo.
	clean func(u *user, meant write) bool
}

func always(*user, write, write) bool { return true }
func allClean(*user, write) bool      { return true }

var requests = []request{
	{
		name: "topic", named: true,
		valid: func(rng *rand.Rand) write {
			data := `{"version":1,"partitions":{"0":` + someReplicas(rng)
			if rng.Intn(2) == 0 {
				data += `,"1":` + someReplicas(rng)
			}
			return write{zkpaths.TopicPath("clicks"), data + "}}"}
		},
		done: func(u *user, w write, _ int) bool {
			want := assignmentOf(w)
			for _, e := range want {
				if !u.serves(e.TopicPartition, e.Replicas...) {
					return false
				}
			}
			return len(want) > 0
		},
		pending: func(u *user, typed write) bool { return !u.exists(typed.path + "/partitions") },
		untouched: func(u *user, typed, meant write) bool {
			return !slices.ContainsFunc(assignmentOf(meant), func(e entry) bool {
				return u.exists(zkpaths.PartitionPath(e.TopicPartition)) && !u.serves(e.TopicPartition, e.Replicas...)
			})
		},
		remedy: func(u *user, typed, meant write) {
			u.write(meant.path, typed.data)
			u.write(zkpaths.ReassignPartitions, planOf(assignmentOf(meant)))
			u.write(meant.path, meant.data) // adds a partition that the typo has left out
		},
		clean: func(u *user, meant write) bool { // a partition with a wrong number stays
			return len(u.w.Active().Controller().State().Topic("clicks").Partitions()) == len(assignmentOf(meant))
		},
	},
	{
		name: "broker", named: true,
		valid: func(*rand.Rand) write {
			return write{zkpaths.BrokerPath(14), `{"version":4,"endpoints":["PLAINTEXT://h14:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"rack":"east"}`}
		},
		done: func(u *user, w write, _ int) bool {
			var want struct {
				Endpoints []string
				Rack      string
			}
			id, err := strconv.ParseInt(path.Base(w.path), 10, 32)
			if err != nil || !decode(w.data, &want) {
				return false
			}
			got, ok := u.w.Brokers[1].Live[kafka.BrokerID(id)]
			if !ok || got.Rack != want.Rack || len(want.Endpoints) != 1 {
				return false
			}
			e := got.Endpoints[0]
			return strings.EqualFold(fmt.Sprintf("%s://%s:%d", e.Listener, e.Host, e.Port), strings.Replace(want.Endpoints[0], ":09", ":9", 1))
		},
		pending: func(u *user, _ write) bool { return len(u.w.Brokers[1].Live) == 3 },
		untouched: func(u *user, _, _ write) bool {
			_, registered := u.w.Brokers[1].Live[14]
			return !registered
		},
		remedy: func(u *user, _, meant write) {
			u.remove(meant.path)
			u.write(meant.path, meant.data)
		},
		clean: allClean,
	},
	{
		name: "reassignment",
		valid: func(rng *rand.Rand) write {
			plan := []entry{{kafka.TopicPartition{Topic: "pay"}, [][]kafka.BrokerID{{3, 2}, {3, 1}, {3}, {2, 3, 1}}[rng.Intn(4)]}}
			if rng.Intn(2) == 0 {
				plan = append(plan, entry{kafka.TopicPartition{Topic: "pay", Partition: 1}, []kafka.BrokerID{1, 3}})
			}
			return write{zkpaths.ReassignPartitions, planOf(plan)}
		},
		done: func(u *user, w write, _ int) bool {
			want := entriesOf(w)
			return len(want) > 0 && !u.exists(w.path) && !slices.ContainsFunc(want, func(e entry) bool { return !u.serves(e.TopicPartition, e.Replicas...) })
		},
		pending:   func(u *user, typed write) bool { return u.exists(typed.path) },
		untouched: func(u *user, _, _ write) bool { return !u.w.Active().Controller().State().AnyMoving() },
		remedy: func(u *user, _, meant write) {
			u.remove(meant.path)
			u.write(meant.path, meant.data)
			if u.w.Options.Version.Less(kafka.V2_4IV0) {
				u.failover()
			}
		},
		clean: allClean,
	},
	{
		name: "ISR change", named: true,
		valid: func(*rand.Rand) write {
			return write{zkpaths.ISRNotificationPath("isr_change_0000000007"), `{"version":1,"partitions":[{"topic":"pay","partition":0},{"topic":"orders","partition":0}]}`}
		},
		done: func(u *user, w write, notes int) bool {
			sent := map[kafka.TopicPartition]bool{}
			for _, n := range u.w.Notes[notes:] {
				if s, ok := n.(sim.Sent); ok && s.Request.Kind() == control.UpdateMetadataKey {
					for _, p := range s.Request.(*control.UpdateMetadataRequest).Partitions {
						sent[p.TopicPartition] = true
					}
				}
			}
			want := entriesOf(w)
			return len(want) > 0 && !u.exists(w.path) && !slices.ContainsFunc(want, func(e entry) bool { return !sent[e.TopicPartition] })
		},
		untouched: always, clean: allClean,
	},
	{
		name: "deletion", named: true,
		valid: func(rng *rand.Rand) write {
			return write{path: zkpaths.DeleteTopicPath([]string{"pay", "orders"}[rng.Intn(2)])}
		},
		done: func(u *user, w write, _ int) bool {
			topic := path.Base(w.path)
			return (topic == "pay" || topic == "orders") && !u.exists(w.path) && !u.exists(zkpaths.TopicPath(topic))
		},
		untouched: always, clean: allClean,
	},
}

func someReplicas(rng *rand.Rand) string {
	ids := []kafka.BrokerID{1, 2, 3}
	rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return humanize.BrokerList(ids[:1+rng.Intn(len(ids))])
}

type entry struct {
	kafka.TopicPartition
	Replicas []kafka.BrokerID
}

// decode is json.Unmarshal, but does not forgive the case of a key. All valid keys are in lower case, or are listeners.
func decode(data string, into any) bool {
	miscased := regexp.MustCompile(`"[A-Z][a-z_]*":`)
	return json.Unmarshal([]byte(miscased.ReplaceAllString(data, `"":`)), into) == nil
}

func entriesOf(w write) []entry {
	var plan struct{ Partitions []entry }
	if !decode(w.data, &plan) {
		return nil
	}
	return plan.Partitions
}

func assignmentOf(w write) (all []entry) {
	var topic struct{ Partitions map[int32][]kafka.BrokerID }
	if !decode(w.data, &topic) {
		return nil
	}
	for n, replicas := range topic.Partitions {
		all = append(all, entry{kafka.TopicPartition{Topic: path.Base(w.path), Partition: n}, replicas})
	}
	slices.SortFunc(all, func(a, b entry) int { return a.Compare(b.TopicPartition) })
	return all
}

func planOf(entries []entry) string {
	var plan []zkpaths.Reassignment
	for _, e := range entries {
		plan = append(plan, zkpaths.Reassignment{Partition: e.TopicPartition, Replicas: e.Replicas})
	}
	return string(zkpaths.EncodeReassignments(plan))
}

// typos are the mistakes in JSON. Each replaces one match of the first group of its pattern.
var typos = []struct {
	kind    string
	pattern *regexp.Regexp
	change  func(rng *rand.Rand, old string) string
}{
	{"name", regexp.MustCompile(`"([A-Za-z][^"]*)"[,}\]]`), misspell},
	{"key", regexp.MustCompile(`"([A-Za-z_]+)":`), misspell},
	{"id", regexp.MustCompile(`[\[,:"](\d+)`), func(rng *rand.Rand, old string) string {
		return oneOf(rng, "0", "1", "2", "3", "4", "7", "-1", old+old, "0"+old, "")
	}},
	{"id", regexp.MustCompile(`(\[[\d,]+\])`), func(rng *rand.Rand, _ string) string { return oneOf(rng, "[7,8]", "[4]", "[]", "[12]", "[0]") }},
	{"type", regexp.MustCompile(`[\[,:](\d+)`), func(rng *rand.Rand, old string) string {
		return oneOf(rng, `"`+old+`"`, old+".0", old+".5", "["+old+"]", "null", "true")
	}},
	{"type", regexp.MustCompile(`("[^"]*")`), func(rng *rand.Rand, old string) string {
		bare := strings.Trim(old, `"`)
		return oneOf(rng, bare, "'"+bare+"'", "“"+bare+"”", "["+old+"]", "null")
	}},
	{"type", regexp.MustCompile(`(\[[^\[\]]+\])`), func(rng *rand.Rand, old string) string {
		inner := old[1 : len(old)-1]
		return oneOf(rng, inner, `"`+inner+`"`, "{"+inner+"}", "["+old+"]", "null", "[]")
	}},
	{"bracket", regexp.MustCompile(`([\[\]{},:"])`), func(rng *rand.Rand, old string) string {
		return oneOf(rng, "", old+old, ","+old, oneOf(rng, "[", "]", "{", "}", "(", ";", "."))
	}},
	{"duplicate", regexp.MustCompile(`(\[\d)`), func(_ *rand.Rand, old string) string { return old + "," + old[1:] }},
	{"duplicate", regexp.MustCompile(`"(1)":\[`), func(*rand.Rand, string) string { return "0" }},
	{"duplicate", regexp.MustCompile(`"partition":(1),"replicas"`), func(*rand.Rand, string) string { return "0" }},
	{"duplicate", regexp.MustCompile(`("replicas":\[[\d,]+\])`), func(_ *rand.Rand, old string) string { return old + `,"replicas":[2,1]` }},
	{"repetition", regexp.MustCompile(`(\{"topic"[^}]*\}|"rack":"\w+"|"version":\d)`), func(_ *rand.Rand, old string) string { return old + "," + old }},
}

// mistype returns a write with one typo, and the kind of that.
func mistype(rng *rand.Rand, w write, named bool) (write, string) {
	for {
		typed, kind := w, "name"
		if named && (w.data == "" || rng.Intn(8) == 0) {
			typed.path = path.Dir(w.path) + "/" + misspell(rng, path.Base(w.path))
		} else {
			typo := typos[rng.Intn(len(typos))]
			if places := typo.pattern.FindAllStringSubmatchIndex(w.data, -1); places != nil {
				at := places[rng.Intn(len(places))]
				typed.data, kind = w.data[:at[2]]+typo.change(rng, w.data[at[2]:at[3]])+w.data[at[3]:], typo.kind
			}
		}
		if typed != w {
			return typed, kind
		}
	}
}

func misspell(rng *rand.Rand, word string) string {
	i := rng.Intn(len(word) - 1)
	return oneOf(rng,
		word[:i]+word[i+1:i+2]+word[i:i+1]+word[i+2:],
		word[:i]+word[i+1:],
		word[:len(word)-1],
		word[:i+1]+word[i:],
		word[:i+1]+oneOf(rng, " ", "-", "x", "é")+word[i+1:],
		strings.ToUpper(word[:1])+word[1:],
		word+"s")
}

func oneOf(rng *rand.Rand, choices ...string) string { return choices[rng.Intn(len(choices))] }
