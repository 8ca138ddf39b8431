package bugs_test

import (
	"testing"

	"github.com/Shopify/sarama"
)

// https://github.com/IBM/sarama/issues/1430
//
// A record that fails during an outage uses up a sequence number. The broker then refuses every later record.
func TestIdempotentOutage(t *testing.T) {
	kafka := startCluster(t, "--topic", "orders:1:1")
	config := sarama.NewConfig()
	config.Version = sarama.V2_1_0_0
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	producer, err := sarama.NewSyncProducer(kafka.bootstrap(), config)
	check(t, err)
	defer producer.Close()
	send := func(value string) error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(value)})
		return err
	}
	check(t, send("before"))

	var partition struct{ Leader int }
	kafka.call("GET", "partitions/orders/0", "", &partition)
	kafka.fault("stop", partition.Leader)
	if send("during") == nil {
		t.Fatal("a record was written while its only replica was down")
	}
	kafka.fault("start", partition.Leader)

	if err := send("after"); err != nil {
		t.Fatalf("send after the outage: %v", err)
	}
}
