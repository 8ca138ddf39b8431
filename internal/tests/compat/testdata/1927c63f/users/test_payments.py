from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Consumer, Producer
from zkcontroller import Cluster


def connect(kafka: Cluster) -> Producer:
    return Producer({"bootstrap.servers": kafka.bootstrap_servers, "acks": "1"})


def pay(producer: Producer) -> None:
    producer.produce("payments", b"5")
    assert producer.flush(60) == 0


@pytest.mark.kafka("payments:1:3", ports=[0, 0, 0])
def test_a_group_that_reads_gets_the_next_payment(kafka: Cluster) -> None:
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "ledger"})
    consumer.subscribe(["payments"])
    with ThreadPoolExecutor() as pool:
        polled = pool.submit(consumer.poll, 60)
        kafka.wait_until_reading("ledger", members=1, timeout=60)
        pay(connect(kafka))
        payment = polled.result()
    consumer.close()
    assert payment is not None and payment.value() == b"5"


@pytest.mark.kafka("payments:1:3")
def test_a_leader_that_dies_at_a_write_loses_it(kafka: Cluster) -> None:
    kafka.kill_at("Produce", topic="payments")
    pay(connect(kafka))
    assert len(kafka.lost_records()) == 1


@pytest.mark.kafka("payments:1:3")
def test_a_leader_without_zookeeper_is_replaced(kafka: Cluster) -> None:
    old = kafka.leader("payments", 0)
    kafka.cut_zookeeper(old)
    assert kafka.leader("payments", 0) != old
    kafka.mend(old)
    assert kafka.faults() == []
