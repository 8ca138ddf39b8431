"""Held reassignments, with confluent-kafka."""

import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from zkcontroller import Cluster, ClusterError

PATIENCE = 120
LAG_TIME = 3

pytestmark = pytest.mark.kafka("orders:1:3", "invoices:4:3", brokers=4, args=["--lag-time", f"{LAG_TIME}s"])


def hold(kafka: Cluster) -> tuple[int, list[int]]:
    """Replace the leader of orders-0 with the spare broker. Return the old leader and the new replicas."""
    leader, *followers = kafka.replicas("orders", 0)
    (spare,) = set(kafka.brokers) - {leader, *followers}
    kafka.reassign("orders", 0, [spare, *followers], hold=True)
    return leader, [spare, *followers]


def new_consumer(kafka: Cluster, group: str) -> Consumer:
    return Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": group})


def test_transactional_service(kafka: Cluster) -> None:
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "billing"})
    producer.init_transactions(PATIENCE)
    member = new_consumer(kafka, "billing")
    written: list[bytes] = []

    def commit() -> None:
        written.append(str(len(written)).encode())
        producer.begin_transaction()
        producer.produce("orders", written[-1])
        for partition in range(4):
            producer.produce("invoices", written[-1], partition=partition)
        offsets = [TopicPartition("orders", 0, len(written))]
        producer.send_offsets_to_transaction(offsets, member.consumer_group_metadata(), PATIENCE)
        producer.commit_transaction(PATIENCE)

    def other_isrs() -> list[set[int]]:
        topics = ("invoices", "__consumer_offsets", "__transaction_state")
        return [set(kafka.isr(topic, partition)) for topic in topics for partition in range(4)]

    commit()
    before = other_isrs()
    leader, target = hold(kafka)
    commit()
    time.sleep(2 * LAG_TIME)  # by now, any paused follower would have left its ISR
    commit()
    assert other_isrs() == before
    assert target[0] not in kafka.isr("orders", 0)

    kafka.kill(leader)
    commit()
    assert target[0] not in kafka.isr("orders", 0)
    kafka.wait_for_reassignment("orders", 0, timeout=PATIENCE)
    assert kafka.replicas("orders", 0) == target
    member.close()

    kafka.move_leader("orders", 0, target[0])  # read the new replica's copy
    reader = new_consumer(kafka, "reader")
    reader.assign([TopicPartition("orders", 0, 0)])
    assert [record.value() for record in reader.consume(len(written), PATIENCE)] == written
    reader.close()
    assert [record.value for record in kafka.records("invoices")] == written * 4
    assert kafka.lost_records() == []


def test_heal_ends_the_hold(kafka: Cluster) -> None:
    _, target = hold(kafka)
    kafka.heal()
    kafka.wait_for_isr("orders", 0, target, timeout=PATIENCE)


def test_plan_without_a_new_replica(kafka: Cluster) -> None:
    replicas = kafka.replicas("orders", 0)
    with pytest.raises(ClusterError, match="adds no replica"):
        kafka.reassign("orders", 0, reversed(replicas), hold=True)
    assert kafka.replicas("orders", 0) == replicas
