"""Faults that are aimed, and refusals that no retry overcomes, with confluent-kafka."""

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from zkcontroller import ClusterError

pytestmark = pytest.mark.kafka("orders:2:1", brokers=1)


def client(kafka, kind, settings):
    return kind({"bootstrap.servers": kafka.bootstrap_servers, **settings})


def written(producer, partition):
    errors = []
    producer.produce("orders", b"v", partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return errors[0] is None


def test_partition_client_and_skip(kafka):
    app, other = (client(kafka, Producer, {"client.id": name}) for name in ("app", "other"))
    kafka.fail("Produce", "INVALID_RECORD", partition="orders-1", client_id="app", skip=1, name="second", overtake=True)
    assert kafka.faults()[0]["overtake"]
    assert [written(other, 1), written(app, 0), written(app, 1)] == [True, True, True]
    assert kafka.hits("second") == 0
    assert "orders-1" in kafka.missed_faults()[0]
    assert [written(app, 1), written(app, 1)] == [False, True]
    assert kafka.hits("second") == kafka.hits("Produce") == 1
    assert kafka.missed_faults() == []


def test_group(kafka):
    kafka.fail("OffsetCommit", "OFFSET_METADATA_TOO_LARGE", group="billing", times=None)
    offsets = [TopicPartition("orders", 0, 0)]
    client(kafka, Consumer, {"group.id": "other"}).commit(offsets=offsets, asynchronous=False)
    with pytest.raises(KafkaException, match="OFFSET_METADATA_TOO_LARGE"):
        client(kafka, Consumer, {"group.id": "billing"}).commit(offsets=offsets, asynchronous=False)


def test_wait_for_a_delay(kafka):
    kafka.delay("Produce", 600, transactional_id="checkout")
    with pytest.raises(ClusterError, match="waited 10ms for 1 hit"):
        kafka.wait_for_hits("Produce", timeout=0.01)
    producer = client(kafka, Producer, {"transactional.id": "checkout"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", b"v")
    kafka.wait_for_hits("Produce", timeout=60)
    assert len(producer) == 1
    kafka.clear_request_faults()
    producer.commit_transaction(60)


def test_partition_without_its_topic(kafka):
    with pytest.raises(TypeError, match="orders-0"):
        kafka.lose_answer("Produce", topic="orders", partition=1)


def test_new_group_protocol_is_explained(kafka):
    consumer = client(kafka, Consumer, {"group.id": "g", "group.protocol": "consumer", "client.id": "billing"})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).error().code() == KafkaError._FATAL
    (problem,) = (event.message for event in kafka.timeline() if event.event == "problem")
    assert '"billing"' in problem
    assert "group.protocol=classic" in problem
    assert "consumer_protocol=True" in problem


@pytest.mark.kafka("orders:2:3", consumer_protocol=True)
def test_new_group_protocol_survives_its_coordinator(kafka):
    assert written(client(kafka, Producer, {}), 0)
    consumer = client(kafka, Consumer, {"group.id": "g", "group.protocol": "consumer", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"v"
    kafka.wait_for_group("g", members=1)
    kafka.kill(kafka.coordinator("g"))
    consumer.commit(asynchronous=True)
    kafka.wait_for_commit("g", "orders", 0, 1)
    consumer.close()
