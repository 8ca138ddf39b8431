import pytest
from confluent_kafka import Consumer, Producer
from zkcontroller import Cluster, ClusterError


def send(servers: str) -> None:
    producer = Producer({"bootstrap.servers": servers})
    producer.produce("orders", b"tea", key=b"alice", headers=[("gift", b"yes")])
    assert producer.flush(60) == 0


@pytest.mark.kafka("orders:1:3")
def test_an_order_outlives_its_leader_but_not_a_reset(kafka: Cluster) -> None:
    send(kafka.bootstrap_servers_on("PLAINTEXT"))
    kafka.kill(kafka.replicas("orders", 0)[0])
    [order] = kafka.records("orders")
    assert (order.partition, order.offset, order.key, order.value) == (0, 0, b"alice", b"tea")
    assert order.headers == [("gift", b"yes")]
    assert kafka.lost_records(strict=True) == []
    kafka.reset()
    assert kafka.records("orders") == []
    assert len(kafka.isr("orders", 0)) == 3


@pytest.mark.kafka("orders:1:1")
def test_nothing_is_proved_without_a_leader(kafka: Cluster) -> None:
    send(kafka.bootstrap_servers)
    kafka.kill(kafka.replicas("orders", 0)[0])
    with pytest.raises(ClusterError):
        kafka.lost_records(strict=True)


@pytest.mark.kafka("orders:1:3", consumer_protocol=True)
def test_shipping_uses_the_consumer_protocol(kafka: Cluster) -> None:
    send(kafka.bootstrap_servers)
    settings = {"group.id": "shipping", "group.protocol": "consumer", "auto.offset.reset": "earliest"}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    order = consumer.poll(60)
    consumer.close()
    assert order is not None and order.value() == b"tea"
