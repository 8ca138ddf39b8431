package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDevKeepsRecordsUnlessToldNotTo(t *testing.T) {
	for flag, want := range map[string]bool{"--records=true": true, "--records=false": false} {
		t.Run(flag, func(t *testing.T) {
			lines, end := runDev(t, flag, "--brokers", "1", "--topic", "t:1:1")
			defer end()
			bootstrap := nextMatch(t, lines, `^Brokers +(\S+)`)
			nextMatch(t, lines, "^Ready")
			client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := client.Ping(t.Context()); err != nil {
				t.Fatal(err)
			}
			err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr()
			if taken := err == nil; taken != want {
				t.Errorf("the record is taken: %v, want %v; error %v", taken, want, err)
			}
		})
	}
}
