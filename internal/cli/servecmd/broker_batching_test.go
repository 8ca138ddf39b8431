package servecmd

import (
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/isrnotify"
)

func TestBatchingTimesReachTheBrokers(t *testing.T) {
	kafkas := isrnotify.Options{CheckPeriod: isrnotify.DefaultCheckPeriod, Linger: isrnotify.DefaultLinger, MaxDelay: isrnotify.DefaultMaxDelay}
	short := isrnotify.Options{CheckPeriod: time.Millisecond, Linger: 2 * time.Millisecond, MaxDelay: 3 * time.Millisecond}
	for _, tc := range []struct {
		version string
		want    isrnotify.Options
		warns   bool
	}{{"2.6", kafkas, false}, {"2.6", short, false}, {"2.7", kafkas, false}, {"2.7", short, true}} {
		flags := map[string]config.Flag{"zookeeper.connect": {Value: "127.0.0.1:1"}}
		if tc.want == short {
			flags[configkeys.ISRChangeCheck] = config.Flag{Value: "1"}
			flags[configkeys.ISRChangeLinger] = config.Flag{Value: "2"}
			flags[configkeys.ISRChangeMaxDelay] = config.Flag{Value: "3"}
		}
		for _, b := range []brokerFlags{{idList: "1", profile: tc.version}, {}} {
			if b.idList == "" {
				flags["listeners"] = config.Flag{Value: "PLAINTEXT://127.0.0.1:0"}
				flags["inter.broker.protocol.version"] = config.Flag{Value: tc.version}
			}
			c, err := config.Load(config.Source{Flags: flags})
			if err != nil {
				t.Fatal(err)
			}
			log, logged := logtest.NewNullLogger()
			if b.idList != "" {
				if _, err := applyProfile(c, b.profile, true, log); err != nil {
					t.Fatal(err)
				}
			}
			o, err := b.options(brokerCommand(), c, log)
			if err != nil {
				t.Fatal(err)
			}
			if got := o.Brokers[0].Broker.Announcements; got != tc.want || (len(logged.AllEntries()) == 1) != tc.warns {
				t.Errorf("--ids %q with %+v: got %+v and %d warnings", b.idList, tc, got, len(logged.AllEntries()))
			}
		}
	}
}
