import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from zkcontroller import Cluster, ClusterError


def send(kafka, value):
    """Returns the error of the delivery, or None."""
    producer, errors = Producer({"bootstrap.servers": kafka.bootstrap_servers}), []
    producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return errors[0]


@pytest.mark.kafka("orders:1:3:min.insync.replicas=2")
def test_orders_outlive_their_leader(kafka):
    assert send(kafka, b"tea") is None
    old = kafka.leader("orders", 0)
    kafka.kill(old)
    assert kafka.wait_for_leader("orders", 0, other_than=old) != old
    assert send(kafka, b"milk") is None
    kafka.start(old)
    kafka.wait_for_isr("orders", 0, kafka.brokers)

    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing"})
    consumer.assign([TopicPartition("orders", 0, 0)])
    assert [message.value() for message in consumer.consume(2, 60)] == [b"tea", b"milk"]
    consumer.close()


@pytest.mark.kafka(brokers=1, settings={"auto.create.topics.enable": False})
def test_refused_order_is_reported(kafka):
    kafka.create_topic("orders", 1, 1)
    kafka.fail("Produce", "MESSAGE_TOO_LARGE", topic="orders")
    assert send(kafka, b"tea").code() == KafkaError.MSG_SIZE_TOO_LARGE
    assert send(kafka, b"tea") is None


def test_own_cluster():
    with Cluster("orders", brokers=1) as kafka:
        assert kafka.isr("orders", 0) == [1]
        with pytest.raises(ClusterError):
            kafka.kill(7)
