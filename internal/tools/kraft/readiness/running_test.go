package readiness

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// asking lets brokers 1, 2 and so on answer with the settings of the given files.
func asking(t *testing.T, o Options, texts ...string) Options {
	answers := new(brokermeta.Cluster)
	for i, f := range withFiles(t, texts...).Files {
		settings := map[string]brokermeta.Setting{keyBrokerID: {Value: fmt.Sprint(i + 1)}}
		for key, value := range f.Keys {
			if key == keySuperUsers {
				settings[key] = brokermeta.Setting{Hidden: true}
			} else if key != keyBrokerID {
				settings[key] = brokermeta.Setting{Value: value}
			}
		}
		answers.Brokers = append(answers.Brokers, brokermeta.Broker{ID: kafka.BrokerID(i + 1), Settings: brokermeta.Known(settings)})
	}
	o.Ask = func(context.Context, *zkmeta.Cluster, brokermeta.Parts) *brokermeta.Cluster { return answers }
	return o
}

func TestAnswersStandInForFiles(t *testing.T) {
	g, three := krafttest.Base().Tree, broker("default.replication.factor=3")
	r := expect(t, g, asking(t, withFiles(t, controller()), three, three, three), "error setting-differs")
	if expectText(t, r, "it is 3 in broker 1"); len(r.Files) != 1 || strings.Contains(fmt.Sprint(r.NotChecked), "no file of") {
		t.Errorf("%+v", r)
	}
	// A given file is what the broker is about to restart with.
	expect(t, g, asking(t, withFiles(t, broker(), controller()), broker(keyVersion+"=3.8")), "")

	secured := broker(keyAuthorizer+"=kafka.security.authorizer.AclAuthorizer", "super.users=User:a")
	o := asking(t, withFiles(t, controller(keyAuthorizer+"="+StandardAuthorizer, "super.users="+anonymous)), secured)
	expectOmission(t, expect(t, g, o, ""), "authorizer", "brokers do not reveal super.users")
}

func TestWithheldSettingsLeaveTheCheckIncomplete(t *testing.T) {
	denied := func(o Options) Options {
		o.Ask = func(context.Context, *zkmeta.Cluster, brokermeta.Parts) *brokermeta.Cluster {
			c := new(brokermeta.Cluster)
			for id := range kafka.BrokerID(3) {
				b := brokermeta.Broker{ID: id + 1}
				b.Settings.Err = brokermeta.ErrNotAuthorized
				c.Brokers = append(c.Brokers, b)
			}
			return c
		}
		return o
	}
	for name, c := range map[string]struct {
		options Options
		exit    report.Exit
		verdict string
	}{
		"no file":             {denied(Options{}), report.Incomplete, "not ready: no broker has described its settings"},
		"a controller's file": {denied(withFiles(t, controller())), report.Incomplete, "not ready: no broker has described its settings"},
		"a broker's file":     {denied(withFiles(t, broker())), report.OK, "ready: as far as checked"},
		"no broker is asked":  {Options{}, report.OK, "ready: as far as checked"},
	} {
		t.Run(name, func(t *testing.T) {
			r := check(t, krafttest.Base().Tree, c.options)
			if r.Exit != c.exit || r.Ready != (c.exit == report.OK) {
				t.Errorf("exit %s, ready %v", r.Exit, r.Ready)
			}
			expectVerdict(t, r, c.verdict)
		})
	}
}

func TestBrokersSayTheirMode(t *testing.T) {
	before := broker(keyMigration, keyControllerListeners)
	g := krafttest.Base()
	g.Set(zkpaths.Migration, krafttest.Unclaimed())
	expectVerdict(t, expect(t, g.Tree, asking(t, Options{}, broker(), before, broker()), ""), "restarted broker 2 in")

	synctest.Test(t, func(t *testing.T) {
		_, src := inDualWrite(1)
		r := expect(t, src, asking(t, Options{}, kraftBroker(), broker(), before), "error broker-out-of-step")
		if got := fmt.Sprint(r.Brokers); got != "[{1 kraft} {2 migration} {3 zookeeper}]" {
			t.Error(got)
		}
	})
}

// A broker in migration mode that has lost its session stays in its ISRs, since it still reaches the quorum.
func TestUnregisteredBrokerMayStillUseZooKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, src := inDualWrite(1, 2, 3)
		if r := check(t, src, asking(t, withFiles(t, finalController()), kraftBroker(), kraftBroker(), broker())); r.MayFinalize {
			t.Errorf("%v", r.Brokers)
		}
	})
}
