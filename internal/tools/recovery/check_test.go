package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestCheck(t *testing.T) {
	same, behind := []string{"1,2 t-0 2..9 e4@2 id=A"}, []string{"1 t-0 0..5 e4@0 id=A", "2 t-0 0..9 e4@0 id=A"}
	otherID, deleting, unclean := []string{"1,2 t-0 2..9 e0@2 id=B"}, znodes{"/admin/delete_topics/t": ""}, config(uncleanElection, "true")
	for _, test := range []struct {
		name             string
		disks            []string
		backup           znodes
		losses, problems string
	}{
		{"up to date", same, oldTopic("1,2", nil), "", ""},
		{"behind, outside the ISR", behind, oldTopic("2", nil), "", ""},
		{"behind, in the ISR", behind, oldTopic("2,1", nil), "t-0 truncated 5..9", ""},
		{"unclean election", behind, oldTopic("2", znodes{"/config/topics/t": unclean}), "t-0 truncated 5..9", ""},
		{"unclean election by default", behind, oldTopic("2", znodes{"/config/brokers/<default>": unclean}), "t-0 truncated 5..9", ""},
		{"but not for this topic", behind, oldTopic("2", znodes{"/config/brokers/<default>": unclean, "/config/topics/t": config(uncleanElection, "false")}), "", ""},
		{"diverged", []string{"1 t-0 0..12 e3@0", "2 t-0 0..9 e3@0 e4@6"}, oldTopic("1", nil), "t-0 truncated 6..9", ""},
		{"reassigned", []string{"1,2", "3 t-0 2..9 e4@2"}, oldTopic("1", nil), "t-0 hidden 2..9", ""},
		{"new partition", append([]string{"1 t-1 0..3 e0@0"}, same...), oldTopic("1", nil), "t-1 hidden 0..3", ""},
		{"new topic", []string{"1,2 u-0 0..3 e0@0"}, oldTopic("1", nil), "u-0 hidden 0..3", "topics would vanish: u"},
		{"created again", otherID, oldTopic("1", nil), "t-0 hidden 2..9", "topics would vanish: t"},
		{"being deleted", same, oldTopic("1", deleting), "t-0 truncated 2..9", "topics would be deleted: t"},
		{"deleted and created again", otherID, oldTopic("1", deleting), "t-0 truncated 2..9", "topics would be deleted: t"},
		{"later elections", []string{"1,2 t-0 0..9 e5@0"}, oldTopic("1", nil), "", "the leader epochs of t-0 would go back, so replicas can diverge, followers can truncate"},
		{"empty ISR", same, oldTopic("1", znodes{"/brokers/topics/t/partitions/0/state": `{"controller_epoch":1,"leader":-1,"leader_epoch":4,"isr":[]}`}), "", "the ISR of t-0 would be empty"},
		{"later producers", same, oldTopic("1", znodes{zkpaths.ProducerIDBlock: ""}), "", "the producer ids from 0 to 7"},
		{"missing scan", []string{"1 t-0 0..9 e4@0"}, oldTopic("1", nil), "", "there is no scan of broker 2"},
	} {
		d := disksOf(test.disks...)
		c := must(Check(d, test.backup.backup(t)))
		// These records are from 1970. TestEffectsAndDoubts covers what retention would do to them.
		c.Problems = slices.DeleteFunc(c.Problems, func(p string) bool { return strings.HasPrefix(p, "the settings of") })
		var losses string
		for _, l := range c.Losses {
			losses += fmt.Sprintf("%s-%d %s %d..%d", l.Topic, l.Partition, l.Effect, l.From, l.To)
		}
		if problems := strings.Join(c.Problems, "; "); losses != test.losses || !strings.HasPrefix(problems, test.problems) || len(c.Problems) != min(len(test.problems), 1) {
			t.Errorf("%s: got %q and %q, want %q and %q", test.name, losses, problems, test.losses, test.problems)
		}
	}
	d := disksOf(same...)
	if c := must(Check(d, must(OpenBackup(t.Context(), oldTopic("1", nil).save(t, "", true), d)))); !strings.Contains(fmt.Sprint(c.Problems), "no transaction log") {
		t.Errorf("the doubts about the backup are not in %q", c.Problems)
	}
	d = disksOf("1 t-0 0..0 id=A", "2 t-0 0..0 id=B")
	_, err := Check(d, oldTopic("1", nil).backup(t))
	wantError(t, err, "has the topic ids")
}
