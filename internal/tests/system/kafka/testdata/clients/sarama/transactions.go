package main

import (
	"errors"
	"time"

	"github.com/IBM/sarama"
)

func transactional(brokers []string) (sarama.SyncProducer, error) {
	c := config()
	c.Producer.Idempotent, c.Producer.Transaction.ID, c.Producer.RequiredAcks = true, topic, sarama.WaitForAll
	c.Producer.Partitioner, c.Net.MaxOpenRequests = sarama.NewManualPartitioner, 1
	return sarama.NewSyncProducer(brokers, c)
}

// transactions aborts one transaction and commits the next, whose record read_committed sees first.
func (p *program) transactions() error {
	c := config()
	c.Consumer.IsolationLevel = sarama.ReadCommitted
	consumer, err := sarama.NewConsumer(p.brokers, c)
	if err != nil {
		return err
	}
	defer consumer.Close()
	pc, err := consumer.ConsumePartition(topic, 0, sarama.OffsetNewest)
	if err != nil {
		return err
	}
	defer pc.Close()
	producer, err := transactional(p.brokers)
	if err != nil {
		return err
	}
	defer producer.Close()
	send := func(value string, end func() error) error {
		begun := producer.BeginTxn()
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
		return errors.Join(begun, err, end())
	}
	if err := errors.Join(send("aborted", producer.AbortTxn), send("committed", producer.CommitTxn)); err != nil {
		return err
	}
	select {
	case m := <-pc.Messages():
		return expect(string(m.Value) == "committed", string(m.Value))
	case <-time.After(patience):
		return errors.New("the committed record is not read")
	}
}
