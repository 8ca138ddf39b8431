package durability_test

import (
	"context"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/durability"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var copyRounds = durability.CopyFlags()

// skipUnlessCopying skips a round of Copy unless TEST_FULL or one of the -copy flags asks for it.
// Such a round needs the real clock: kgo holds mutexes while it waits for a coordinator, and a
// goroutine that waits for a mutex stops the clock of testing/synctest.
func skipUnlessCopying(t *testing.T) {
	t.Helper()
	asked := testenv.Full()
	flag.Visit(func(f *flag.Flag) { asked = asked || strings.HasPrefix(f.Name, "copy.") })
	if !asked {
		t.Skip("a round of copying takes 10 s or more; set TEST_FULL to run it")
	}
}

func startForCopying(t *testing.T, s durability.Setup) durability.Cluster {
	return startInProcess(t, s.Brokers, s.Release, func(o *cluster.ClusterOptions) {
		for i := range o.Brokers {
			b := &o.Brokers[i]
			b.Settings = durability.CopySettings()
			b.KeepRecords()
			if b.Broker.Logs.FetchBackoff = 100 * time.Millisecond; s.OnDisk {
				b.Broker.Logs.Dirs = []string{t.TempDir(), t.TempDir()}
			}
		}
	})
}

// Transactional copiers copy every record exactly once and in order, whatever the seed does to
// them and to the brokers of one process.
func TestExactlyOnce(t *testing.T) {
	skipUnlessCopying(t)
	t.Parallel()
	copyRounds.Play(t, startForCopying)
}

// The judge objects to a round whose readers are shown aborted records.
func TestAbortedRecordsAreNoticed(t *testing.T) {
	skipUnlessCopying(t)
	t.Parallel()
	c := startForCopying(t, durability.Setup{Brokers: 3, Release: "3.9"})
	report, err := durability.Copy(t.Context(), c, durability.ReadingUncommitted(durability.CopyOptions{Seed: 1, Bursts: 1}))
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"aborted: ", "twice: "} {
		if !slices.ContainsFunc(report.Complaints, func(c string) bool { return strings.HasPrefix(c, kind) }) {
			t.Errorf("no complaint begins with %q: %q", kind, report.Complaints)
		}
	}
}

func TestHangingTransactionIsNoticed(t *testing.T) {
	c := startInProcess(t, 3, "3.9", func(o *cluster.ClusterOptions) { o.SessionTimeout = longTimeout })
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...), kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := (&stage{}).await(ctx, "a complaint", func() (bool, error) { // a broker may not know of the topic yet
		err := durability.Hanging(ctx, admin, "t")
		return err != nil && strings.Contains(err.Error(), "t-0 is stable up to 0 of 1"), err
	}); err != nil {
		t.Error(err)
	}
}
