package virtualtime

import (
	"testing"
	"testing/synctest"

	"github.com/segmentio/kafka-go"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestKafkaGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3))
		transport := &kafka.Transport{Dial: c.DialKafka}
		defer transport.CloseIdleConnections()
		writer := &kafka.Writer{Addr: kafka.TCP(c.Bootstrap()...), Topic: "orders", Transport: transport,
			RequiredAcks: kafka.RequireAll, MaxAttempts: 30}
		defer writer.Close()
		check(t, writer.WriteMessages(t.Context(), kafka.Message{}))
		check(t, c.Crash(t.Context(), c.Leader("orders", 0)))
		check(t, writer.WriteMessages(t.Context(), kafka.Message{})) // it retries until the session has expired
	})
}
