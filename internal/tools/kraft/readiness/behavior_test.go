package readiness

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// expectText looks for a text in the findings and their remedies.
func expectText(t *testing.T, r *Report, want string) {
	t.Helper()
	if got := fmt.Sprint(r.Findings); !strings.Contains(got, want) {
		t.Errorf("no %q in %s", want, got)
	}
}

func TestSettingsThatMoveToTheController(t *testing.T) {
	g := krafttest.Base().Tree
	for setting, want := range map[string]string{
		"default.replication.factor=3":              "error",
		"num.partitions=6":                          "error",
		"delete.topic.enable=false":                 "error",
		"unclean.leader.election.enable=true":       "error",
		"remote.log.storage.system.enable=true":     "error",
		"auto.leader.rebalance.enable=false":        "warning",
		"leader.imbalance.check.interval.seconds=5": "warning",
		"principal.builder.class=com.example.Own":   "warning",
	} {
		t.Run("K-046 "+setting, func(t *testing.T) {
			expectText(t, expect(t, g, withFiles(t, broker(setting), controller()), want+" setting-differs"), "set "+setting+" on every controller")
			expect(t, g, withFiles(t, broker(setting), controller(setting)), "")
			expect(t, g, withFiles(t, kraftBroker(), controller(setting)), "")
		})
	}
	const three = "default.replication.factor=3"
	expectText(t, expect(t, g, withFiles(t, broker(three), broker("broker.id=2"), controller(three)), "warning setting-differs"), "differ among themselves")
	expect(t, g, withFiles(t, broker("password.encoder.secret="+krafttest.Secret), controller()), "warning setting-differs")
	expect(t, g, withFiles(t, broker(keyTokenKey+"="+krafttest.Secret), controller()), "warning delegation-token-key")
	expect(t, g, withFiles(t, broker(keyCreatePolicy+"=a.B"), controller(keyCreatePolicy+"=a.B")), "")
	expectOmission(t, expect(t, g, withFiles(t, broker(three), controller("default.replication.factor=${env:N}")), ""), "setting-differs", "placeholder")

	o := withFiles(t, broker(three, "num.partitions=6"), controller())
	o.Ignore = patterns(t, "setting-differs@num.partitions")
	expectText(t, expect(t, g, o, "error setting-differs"), "it is 3 in 0.properties, but 1 in 1.properties")
}

func TestDynamicUncleanElections(t *testing.T) {
	g := krafttest.Base()
	krafttest.Config(g, zkpaths.BrokerConfigPath(1), keyUnclean, "true") // no controller reads this one
	expect(t, g.Tree, withFiles(t, broker(), controller()), "error setting-differs")
	g = krafttest.Base()
	krafttest.Config(g, zkpaths.ConfigBrokers+"/"+zkpaths.DefaultEntity, keyUnclean, "false") // it overrides both files
	expect(t, g.Tree, withFiles(t, broker(keyUnclean+"=true"), controller()), "")
	krafttest.Config(g, zkpaths.BrokerConfigPath(1), keyUnclean, "true") // and this overrides it, until the copy
	expect(t, g.Tree, withFiles(t, broker(), controller()), "error setting-differs")
}

func TestMovedSettingsHaveKafkasDefaults(t *testing.T) {
	for _, s := range MovedSettings {
		if key, ok := configkeys.OfKafka(s.Key); ok && key.Default != s.Default {
			t.Errorf("%s: the default is %q, not %q", s.Key, key.Default, s.Default)
		}
	}
}

// A migration restarts each broker twice.
func TestSettingThatKeepsBrokersFromStarting(t *testing.T) {
	g := krafttest.Base()
	krafttest.Config(g, zkpaths.TopicConfigPath("log"), "retention.ms", "7d")
	expectText(t, expect(t, g.Tree, Options{}, "error fatal-setting"), "zk set /config/topics/log")
}

func expectNoWrite(t *testing.T, r *Report) {
	t.Helper()
	if got := fmt.Sprint(r.Findings); strings.Contains(got, "zkcontroller zk set") {
		t.Errorf("a command writes the payload: %s", got)
	}
}

func TestRepairOfAConfigurationThatIsNotJSONHasDoctorsCaution(t *testing.T) {
	for _, path := range []string{"/config/topics/log", "/config/brokers/<default>"} {
		g := krafttest.Base()
		g.Set(path, []byte(`{"version":1,"config":{"retention.ms":"1000",}}`))
		r := expect(t, g.Tree, Options{}, "error config-malformed")
		if got := fmt.Sprint(r.Findings); !strings.Contains(got, `"zk set"; read all the znode's values first`) {
			t.Errorf("%s has no caution: %s", path, got)
		}
	}
}

func TestUnquotedSettingGetsDoctorsRepair(t *testing.T) {
	for path, finding := range map[string]string{
		"/config/topics/log": "config-malformed", "/config/brokers/<default>": "config-malformed",
		"/config/clients/app": "quota-malformed", "/config/users/ann": "quota-malformed",
	} {
		g := krafttest.Base()
		g.Set(path, []byte(`{"version":1,"config":{"a":1000}}`))
		reported := expect(t, g.Tree, Options{}, "error "+finding)

		var o Options
		o.Ignore = patterns(t, finding)
		for _, r := range []*Report{reported, expect(t, g.Tree, o, "error fatal-setting")} {
			expectText(t, r, "needs a valid value in quotes")
			expectNoWrite(t, r)
		}
	}
}

// After a loss of ZooKeeper's data, doctor has no repair to borrow.
func TestUnquotedSettingIsNotEmptiedWithoutDoctorsRepair(t *testing.T) {
	g := krafttest.Base()
	var o Options
	var err error
	if o.Since, err = zkmeta.Read(t.Context(), g.Tree); err != nil {
		t.Fatal(err)
	}
	g.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("new"))
	for _, topic := range o.Since.Topics {
		g.Delete(zkpaths.TopicPath(topic.Name))
	}
	g.Set(zkpaths.ConfigBrokers+"/"+zkpaths.DefaultEntity, []byte(`{"version":1,"config":{"log.retention.ms":-1}}`))
	r, err := Check(t.Context(), g.Tree, o)
	if err != nil {
		t.Fatal(err)
	}
	expectText(t, r, "data-lost")
	expectText(t, r, "ask doctor for the repair")
	expectNoWrite(t, r)
}
