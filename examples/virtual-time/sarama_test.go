package virtualtime

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func init() { metrics.UseNilMetrics = true }

type dialer struct{ *zktest.Cluster }

func (d dialer) Dial(network, address string) (net.Conn, error) {
	return d.DialKafka(context.Background(), network, address)
}

func TestSarama(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3))
		config := sarama.NewConfig()
		config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, dialer{c}
		config.Producer.Return.Successes = true
		producer, err := sarama.NewSyncProducer(c.Bootstrap(), config)
		check(t, err)
		defer producer.Close()
		check(t, c.Kill(t.Context(), c.Leader("orders", 0)))
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "orders"})
		check(t, err)
	})
}
