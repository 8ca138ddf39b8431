"""The wait for a group that reads, with confluent-kafka's default of auto.offset.reset=latest."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Consumer, Producer

from zkcontroller import Cluster, ClusterError

PATIENCE = 120

pytestmark = pytest.mark.kafka("orders:1:3", consumer_protocol=True)


@pytest.mark.parametrize(("protocol", "members"), [("classic", None), ("consumer", 1)])
def test_next_record_arrives(kafka: Cluster, protocol: str, members: int | None) -> None:
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.list_topics("orders")
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "a/b", "group.protocol": protocol})
    # The client asks for the log's end only after this callback.
    consumer.subscribe(["orders"], on_assign=lambda *_: time.sleep(1))
    with ThreadPoolExecutor() as pool:
        polled = pool.submit(consumer.poll, PATIENCE)
        kafka.wait_until_reading("a/b", members, timeout=PATIENCE)
        producer.produce("orders", b"tea")
        assert producer.flush(PATIENCE) == 0
    assert polled.result().value() == b"tea"
    with pytest.raises(ClusterError, match="2 members"):
        kafka.wait_until_reading("a/b", 2, timeout=0)
    consumer.close()


def test_consumer_that_does_not_poll_is_named(kafka: Cluster) -> None:
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing", "client.id": "idle"})
    consumer.subscribe(["orders"])
    kafka.wait_for_group("billing", timeout=PATIENCE)
    with pytest.raises(ClusterError, match=r"waited 50ms .*idle.*orders-0"):
        kafka.wait_until_reading("billing", timeout=0.05)
    consumer.close()
