package recovery

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestZnodes(t *testing.T) {
	const state, settings, topic = "/brokers/topics/t/partitions/0/state", "/config/topics/t", "/brokers/topics/t"
	plain := []string{"1,2 t-0 0..5 e3@0 id=A"}
	safe := config("cleanup.policy", "delete", "retention.ms", "-1", "retention.bytes", "-1", uncleanElection, "false")
	for _, test := range []struct {
		name       string
		disks      []string
		backup     znodes
		path, want string
	}{
		{"cluster id", plain, nil, zkpaths.ClusterID, testCluster},
		{"topic id", plain, nil, topic, topicIDs["A"]},
		{"leader epoch", plain, nil, state, `"leader_epoch":10003`},
		{"leader epoch of the backup", plain, oldTopic("1", nil), state, `"leader_epoch":10004`},
		{"controller epoch of the backup", plain, oldTopic("1", znodes{zkpaths.ControllerEpoch: "50"}), zkpaths.ControllerEpoch, "10050"},
		{"producer ids", plain, nil, zkpaths.ProducerIDBlock, `"block_end":"1000000007"`},
		{"producer ids of the backup", plain, oldTopic("1", nil), zkpaths.ProducerIDBlock, `"block_end":"1000000999"`},
		{"order of the backup", plain, oldTopic("1", nil), topic, `"0":[2,1]`},
		{"preferred leaders are spread", []string{"1,2 t-0 0..0", "1,2 t-1 0..0"}, nil, topic, `"0":[1,2],"1":[2,1]`},
		{"last partition only in the backup", plain, oldTopic("1", znodes{topic: `{"version":3,"topic_id":"` + topicIDs["A"] + `","partitions":{"0":[2,1],"1":[1,2]}}`}), topic, `"1":[`},
		{"unknown settings", plain, nil, settings, safe},
		{"settings of another topic id", []string{"1,2 t-0 0..5 id=B"}, oldTopic("1", nil), settings, safe},
		{"settings of the backup", plain, oldTopic("1", znodes{settings: config("retention.ms", "5", uncleanElection, "true", "leader.replication.throttled.replicas", "*")}),
			settings, safe},
		{"internal topic", []string{"1 __transaction_state-0 0..0"}, nil, "/config/topics/__transaction_state", `"cleanup.policy":"compact"`},
	} {
		d := disksOf(test.disks...)
		if got := payload(rebuilt(t, d, test.backup.backup(t)).Tree, test.path); !strings.Contains(got, test.want) {
			t.Errorf("%s: %s is %s, want %s", test.name, test.path, got, test.want)
		}
	}
}

func (a Account) String() string {
	var lines []string
	for kind, list := range map[string][]string{"known": a.Known, "guessed": a.Guessed, "lost": a.Lost, "warning": a.Warnings} {
		for _, line := range list {
			lines = append(lines, kind+": "+line)
		}
	}
	return strings.Join(slices.Sorted(slices.Values(lines)), "\n")
}

// Each line appears where it applies and, unless it always does, not for a cluster with a full backup.
func TestAccount(t *testing.T) {
	const plain, acl = "1,2 t-0 0..5 e3@0 id=A", "/kafka-acl/Topic/t"
	d := disksOf(plain)
	usual := rebuilt(t, d, oldTopic("1", znodes{acl: rule("a", "Allow")}).backup(t)).String()
	for _, want := range []string{"known: the cluster id " + testCluster, "known: 1 topic with 1 partition and 2 replicas on brokers 1 and 2",
		"known: from the backup, the settings of 1 topic", "known: from the backup, ACLs (1 znode)", "guessed: that no epoch has reached 10004 and no producer id 1000001000",
		"guessed: " + uncleanElection + "=false", "warning: Every ZooKeeper client may", "warning: What was changed after the backup"} {
		if !strings.Contains(usual, want) {
			t.Errorf("%q is not in\n%s", want, usual)
		}
	}
	for _, test := range []struct {
		disks  []string
		backup znodes
		want   string
	}{
		{[]string{"1 t-0 0..5 e0@0", "2 t-0 0..4 e0@0"}, nil, "known: that 1 replica is behind"},
		{[]string{"1 t-0 0..15 e0@0 e1@10", "2 t-0 0..18 e0@0", "3 t-0 0..7 e0@0"}, nil, "may lack: t-0 on broker 2 (offsets 10 to 17);"},
		{[]string{"1 t-0 20..25 e1@20", "2 t-0 0..18 e0@0", "3 t-0 20..28 e0@20"}, nil, "may lack: t-0 on broker 2 (offsets 0 to 17), t-0 on broker 3 (offsets 20 to 27);"},
		{[]string{"1 t-0 0..5 e0@0", "2 t-0 0..4 e0@0"}, nil, "off a broker that was down: t-0 on broker 2"},
		{[]string{"1 t-0 0..5 e0@0", "2 t-0 2..5 e0@2"}, nil, "guessed: that retention has deleted the first records of these replicas: t-0 on broker 2 (offsets 0 to 1)"},
		{[]string{"1 t-0 0..500 e0@0", "2 t-0 0..40 e0@0"}, nil, "whose checksums cannot be compared, have the same records as their leaders at the same offsets: t-0 on broker 2"},
		{[]string{plain + " released"}, nil, "warning: The scans of brokers 1 and 2 are from an earlier release"},
		{[]string{"1,3 t-0 0..0"}, nil, "guessed: that no scan is missing, as --brokers says, although the broker ids have a gap"},
		{[]string{plain, "1 t-1 0..0"}, nil, "guessed: the replicas of topic t: each broker"},
		{[]string{"1 t-0 0..0"}, nil, "guessed: for 1 topic without an id"},
		{[]string{plain}, nil, "guessed: the order of replicas, and so the preferred leader, of 1 partition"},
		{[]string{plain}, nil, "guessed: settings that delete nothing"},
		{[]string{plain}, nil, "lost: the settings of 1 topic"},
		{[]string{plain}, nil, "lost: ACLs, SCRAM users, quotas"},
		{[]string{plain + " compacted"}, nil, "lost: the compaction of topic t"},
		{[]string{plain}, oldTopic("1", znodes{"/config/topics/t": config(uncleanElection, "TRUE")}), "lost: " + uncleanElection + "=true of topic t"},
		{[]string{"1 t-1 0..0"}, nil, "lost: the records of t-0, which are on no disk"},
		{[]string{plain, "1 u-0.a-delete delete"}, nil, "lost: replicas that had been deleted, whose folders the brokers will remove: u-0.a-delete on broker 1"},
		{[]string{plain, "1 u-0.empty-stray stray"}, nil, "lost: replicas that the brokers had set aside: u-0"},
		{[]string{plain, "1 t-0.a-future future"}, nil, "lost: unfinished moves between log directories: t-0"},
		{[]string{plain, "1 empty foreign"}, nil, "lost: folders that are not replicas: empty"},
		{[]string{"1,2 u-0 0..0"}, oldTopic("1", nil), "lost: topics of the backup that are on no disk, as after a deletion: t"},
		{[]string{"1 t-0 0..5 damaged"}, nil, "warning: These damaged replicas are the only ones, so they lead: t-0 on broker 1 (a bad batch)"},
		{[]string{plain}, nil, "warning: THE REBUILT CLUSTER HAS NO ACLS"},
		{[]string{plain}, oldTopic("1", znodes{"/config/users/u": config("a", "b")}), "warning: THE REBUILT CLUSTER HAS NO ACLS"},
	} {
		d := disksOf(test.disks...)
		if got := rebuilt(t, d, test.backup.backup(t)).String(); !strings.Contains(got, test.want) || strings.Contains(usual, test.want) {
			t.Errorf("%q must be in\n%s\nand not in\n%s", test.want, got, usual)
		}
	}
	d = must(combine(scansOf(plain, "1 u-0 0..0"), []string{"u"}))
	d.clusterID = ""
	got := must(Build(d, Options{})).String()
	for _, want := range []string{"lost: by --ignore, u-0 on broker 1", "lost: the cluster id", "guessed: that the cluster has only brokers 1 and 2"} {
		if !strings.Contains(got, want) || strings.Contains(usual, want) {
			t.Errorf("%q must be in\n%s\nand not in\n%s", want, got, usual)
		}
	}
}

func TestBackupParts(t *testing.T) {
	public := znodes{"/config/clients/c": config("producer_byte_rate", "1"), "/config/ips/10.0.0.1": config("connection_creation_rate", "1"), "/consumers/g/offsets/t/0": "5"}
	secret := znodes{"/kafka-acl/Topic/t": rule("a", "Allow"), "/kafka-acl-extended/prefixed/Topic/t": rule("a", "Deny"),
		"/config/users/u": config("SCRAM-SHA-256", "salt=x"), "/delegation_token/tokens/k": "{}"}
	mixed := znodes{"/config/brokers/1": config("num.io.threads", "9", "ssl.key.password", "x"), "/config/topics/t": config("cleanup.policy", "", "my.password", "x")}
	outdated := znodes{"/admin/reassign_partitions": `{"version":1,"partitions":[]}`, "/config/changes/config_change_0000000001": "{}"}
	all := oldTopic("1", nil)
	for _, part := range []znodes{public, secret, mixed, outdated} {
		maps.Copy(all, part)
	}
	d := disksOf("1,2 t-0 0..5 id=A")
	for _, folder := range []bool{true, false} {
		want := maps.Clone(public)
		want["/config/brokers/1"], want["/config/topics/t"] = config("num.io.threads", "9"), config("cleanup.policy", "delete", "retention.ms", "-1", "retention.bytes", "-1", uncleanElection, "false")
		if folder {
			maps.Copy(want, secret)
			want["/config/brokers/1"], want["/config/topics/t"] = mixed["/config/brokers/1"], config("cleanup.policy", "delete", "retention.ms", "-1", "retention.bytes", "-1", "my.password", "x", uncleanElection, "false")
		}
		r := rebuilt(t, d, must(OpenBackup(t.Context(), all.save(t, "", folder), d)))
		for _, part := range []znodes{public, secret, mixed, outdated} {
			for path := range part {
				if z, exists := r.Tree.Get(path); string(z.Data) != want[path] || exists != (want[path] != "") {
					t.Errorf("data folder %t: %s has %q (exists: %t), want %q", folder, path, z.Data, exists, want[path])
				}
			}
		}
		for _, line := range []string{"lost: the secrets in /config/brokers/1", "lost: the secrets in the settings of topic t", "snapshots leave them out", "HAS NO ACLS"} {
			if strings.Contains(r.String(), line) == folder {
				t.Errorf("data folder %t: wrong about %q in\n%s", folder, line, r)
			}
		}
	}
}

func TestWrongBackup(t *testing.T) {
	other := oldTopic("1", znodes{zkpaths.ClusterID: string(zkpaths.EncodeClusterID("other"))}).save(t, "", true)
	_, err := OpenBackup(t.Context(), other, disksOf("1"))
	wantError(t, err, "is of cluster other, but the scans")
	emptied := filepath.Join(t.TempDir(), "emptied")
	must(0, snapshot.Load(emptied, zkmeta.NewTree()))
	_, err = OpenBackup(t.Context(), emptied, disksOf("1"))
	wantError(t, err, "no Kafka cluster")
	wantError(t, err, "DATADIR,LOGDIR")
}

func TestInterruptedBuildWritesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out := Output{DataDir: t.TempDir()}
	if _, err := out.Write(ctx, rebuilt(t, disksOf("1 t-0 0..5"), nil), nil); !errors.Is(err, context.Canceled) || out.Check() != nil {
		t.Errorf("got %v, and then %v", err, out.Check())
	}
}

func TestChroot(t *testing.T) {
	d := disksOf("1,2 t-0 0..5 id=A")
	for _, test := range []struct{ ofBackup, flag, want string }{{"", "", "/"}, {"", "/a/b", "/a/b"}, {"/kafka", "", "/kafka"}, {"/kafka", "/", "/"}, {"/kafka", "/new", "/new"}} {
		b, dir := must(OpenBackup(t.Context(), oldTopic("1", nil).save(t, test.ofBackup, true), d)), t.TempDir()
		r, out := rebuilt(t, d, b), Output{DataDir: filepath.Join(dir, "data"), Snapshot: filepath.Join(dir, "file"), Chroot: test.flag}
		if got := must(out.Write(t.Context(), r, b)); got != test.want {
			t.Errorf("%+v: the chroot is %s", test, got)
		}
		for _, name := range []string{out.DataDir + "#" + test.want, out.Snapshot} {
			tree, _, err := snapshot.Open(name)
			if err != nil || payload(tree, "/config/topics/t") != payload(r.Tree, "/config/topics/t") {
				t.Errorf("%+v: %s lacks the topic (%v)", test, name, err)
			}
		}
	}
}

func TestOutputIsNew(t *testing.T) {
	logDir := t.TempDir()
	meta := filepath.Join(logDir, "meta.properties")
	must(0, os.WriteFile(meta, nil, 0o600))
	wantError(t, Output{DataDir: logDir}.Check(), "is not empty")
	wantError(t, Output{DataDir: meta}.Check(), "name a new folder")
	wantError(t, Output{Snapshot: meta}.Check(), "exists")
	wantError(t, Output{DataDir: filepath.Join(logDir, "a", "b")}.Check(), "would be in the log directory")
	wantError(t, Output{Snapshot: filepath.Join(logDir, "a")}.Check(), "would be in the log directory")
	if err := (Output{DataDir: t.TempDir()}).Check(); err != nil {
		t.Errorf("an empty folder: %v", err)
	}
}
