package zktest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestPortsAreThoseOfTheBootstrapServers(t *testing.T) {
	for name, options := range map[string][]zktest.Option{
		"plain":       {zktest.Fixture(), zktest.Topic("orders", 1, 3)},
		"with logins": suiteOptions(t, "listeners=SASL_PLAINTEXT://:9093,PLAINTEXT://:9092"),
	} {
		t.Run(name, func(t *testing.T) {
			port := testenv.FreePorts(t, 2)
			c := zktest.StartCluster(t, append(options, zktest.Ports(port+1, port, 0))...)
			check(t, c.Reset(t.Context()))
			want := []string{fmt.Sprint("127.0.0.1:", port+1), fmt.Sprint("127.0.0.1:", port)}
			if got := c.Bootstrap(); !slices.Equal(got[:2], want) {
				t.Fatalf("the brokers are at %v, want the first two at %v", got, want)
			}
			client := c.Client(t, "", kgo.SeedBrokers(want[0]))
			check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		})
	}
}

func TestPortsThatAreRefused(t *testing.T) {
	for want, options := range map[string][]zktest.Option{
		"Ports has 1 port for 3 brokers":  {zktest.Ports(9092)},
		"Ports has 0 ports for 3 brokers": {zktest.Ports()},
		"Ports: 9092 appears twice":       {zktest.Ports(9092, 0, 9092)},
		"Ports: 65536 is no port":         {zktest.Ports(65536), zktest.Brokers(1)},
		"InMemory opens no port":          {zktest.Ports(0, 0, 0), zktest.InMemory()},
		"with Secure":                     {zktest.Ports(0, 0, 0), zktest.Secure()},
	} {
		c, err := zktest.NewCluster(t.Context(), options...)
		if err == nil {
			check(t, c.Close())
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestWarningAboutListenersNamesPorts(t *testing.T) {
	log := &warningLog{TB: t}
	zktest.StartCluster(log, zktest.Fixture(), zktest.Set("listeners", "PLAINTEXT://localhost:9092"))
	want := "zktest: warning: 1 key is not used here and has no effect: listeners; to fix the brokers' ports, give the option Ports"
	if !slices.Equal(log.lines, []string{want}) {
		t.Errorf("the log has %q", log.lines)
	}
}
